/** Gets the pages of the states that the plan of a recovery takes from the node. */

import { QuorliteError } from '../../base/pure/errors.ts';
import { nullIf } from '../../base/system/failures.ts';
import { groupOf, keyOf } from '../../cluster/archive/manifest.ts';
import type { GroupState } from '../../cluster/databases/recovery-plan.ts';
import { copiesPathIn } from '../../cluster/databases/recovery.ts';
import { makePages, rebuildIn, withSource } from '../../cluster/history/local-history.ts';
import { LATEST } from '../../database/history/moment.ts';
import { checkpointOf } from '../../database/history/recorder.ts';
import { stateOf } from '../../database/state/metadata.ts';
import { ancestryOf } from '../../database/state/runs.ts';
import type { StatePlace } from '../../sqlite/pages/state-directory.ts';
import type { RebuiltPages } from '../../volume/past/moment.ts';
import type { RecoveryParts } from './replace.ts';
import { copyPathIn, loadCopy } from './state-copies.ts';

/** Returns the place of a copy that stays until the recovery has ended. */
export function placeOfCopy({ node, clock }: RecoveryParts, key: number | string): StatePlace {
  const { disk, storage } = node.opened;
  return { disk, clock, path: copyPathIn(copiesPathIn(storage.directory.path), key) };
}

/** @throws {QuorliteError} `not-kept`, `corrupt`, `disk-full` */
export async function ownPagesOf(
  parts: RecoveryParts,
  state: GroupState & { readonly isCurrent: boolean },
): Promise<RebuiltPages> {
  if (!state.isCurrent)
    return await loadCopy(placeOfCopy(parts, state.group), (bytes) => makePages(parts, bytes));
  const { databases, retired } = parts.agent.catalog;
  const record = databases.get(state.group) ?? retired.get(state.group);
  if (record === undefined) throw new QuorliteError('not-kept', 'its database was replaced');
  // The command has saved each database at the end of its log, so that state needs no history.
  return await withSource(parts, record, async (source) => {
    const end = checkpointOf(source.saved);
    const ancestry = ancestryOf(stateOf(source.saved.mark).start);
    const rebuilt = await rebuildIn(parts, { ...source, end }, { ...LATEST, index: end.index });
    return { ...rebuilt, point: { ...rebuilt.point, ancestry } };
  });
}

/** Returns the node's state of an archived group from before the jump of its log, or null. */
export async function survivingState(
  parts: RecoveryParts,
  key: string,
): Promise<RebuiltPages | null> {
  const { survived, jumps } = parts.recovery;
  const { databases, retired } = parts.agent.catalog;
  const id = groupOf(key);
  const record = databases.get(id) ?? retired.get(id);
  const index = jumps[id]?.[0];
  if (record === undefined || index === undefined) return null;
  if (survived === null || key !== keyOf(survived.cluster, id)) return null;
  const rebuilding = withSource(parts, record, (source) =>
    rebuildIn(parts, source, { ...LATEST, index }),
  );
  return await rebuilding.catch(nullIf('not-kept', 'corrupt'));
}
