/** Finds the archive's last whole moment of a volume, and compares it with the node's. */

import { must } from '../../base/pure/assert.ts';
import { CleanupStack } from '../../base/pure/cleanup-stack.ts';
import { nullIf } from '../../base/system/failures.ts';
import type { Keyed } from '../../cluster/archive/holders.ts';
import { groupOf, keyOf } from '../../cluster/archive/manifest.ts';
import { lacksState } from '../../cluster/archive/newer.ts';
import { damageOf } from '../../cluster/archive/reader.ts';
import { reportRestoreLoss } from '../../cluster/archive/restore-losses.ts';
import { metadataDatabaseOf } from '../../cluster/catalog/names.ts';
import type { Survived } from '../../cluster/catalog/survived.ts';
import { LATEST } from '../../database/history/moment.ts';
import { type ArchivedMoment, momentFromArchive } from '../../volume/past/from-archive.ts';
import type { VolumeMoment } from '../../volume/past/moment.ts';
import type { RecoveryParts } from './replace.ts';
import type { SurvivingMoment, SurvivingVolume } from './surviving-volume.ts';
import type { ComparedArchive } from './take-archive.ts';

/** What the node has of a volume. */
interface OwnVolume {
  readonly own: SurvivingMoment;
  readonly surviving: SurvivingVolume;
  readonly survived: Survived;
}

/** Returns the archive's last whole moment, and reports what damage has cost. */
export async function archivedMoment(
  parts: RecoveryParts,
  archive: ComparedArchive,
  volume: string,
): Promise<ArchivedMoment | null> {
  const found = await momentFromArchive(archive, { volume, moment: LATEST, only: [] })
    .catch(nullIf('not-kept', 'unknown-database'))
    .catch(damageOf);
  const loss = `The volume ${volume} lacks later changes of the archive`;
  if (typeof found === 'string') await reportRestoreLoss(parts, `${loss}, because ${found}`);
  if (typeof found === 'string' || found === null) return null;
  using unused = new CleanupStack();
  unused.use(found);
  if (found.isDamaged) await reportRestoreLoss(parts, `${loss}, because ${found.lack}`);
  // The search may have gone back to a dropped volume of the same name.
  const { lineage: wanted } =
    parts.agent.named.get(metadataDatabaseOf(volume))?.record ??
    must(
      archive.newer.findLast((one) => one.volume === volume),
      () => `Nobody has ${volume}`,
    );
  if (groupOf(found.metadata.group.lineage) !== wanted) return null;
  unused.move();
  return found;
}

/** Whether the archive's moment follows the node's. */
export function isLater(
  { metadata, files, clockMs }: VolumeMoment<Keyed>,
  { own, surviving, survived }: OwnVolume,
): boolean {
  const id = groupOf(metadata.group.key);
  if (metadata.group.key !== keyOf(survived.cluster, id)) return false;
  if (id !== own.metadata.group.id) return id > own.metadata.group.id;
  let hasLaterCommit = false;
  for (const [token, { group, index }] of files) {
    const file = own.files.get(token);
    const fileId = groupOf(group.key);
    if (file === undefined || file.group.id > fileId) continue;
    const end = group.spans.at(-1)?.end;
    const state = { index, clockMs: end?.index === index ? end.clockMs : 0 };
    if (index > file.index || lacksState(survived, fileId, state) || fileId > file.group.id)
      return true;
    hasLaterCommit ||= surviving.contentIndexOf(file) > index;
  }
  // Not every entry of the metadata changes a file. But a deposed leader's commit may be old.
  if (hasLaterCommit && own.clockMs >= clockMs) return false;
  return (
    metadata.point.index > own.metadata.point.index || lacksState(survived, id, metadata.point)
  );
}
