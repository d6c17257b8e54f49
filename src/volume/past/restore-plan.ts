/** Turns a client's request for a restore into the plan that the catalog stores. */

import { must } from '../../base/pure/assert.ts';
import { QuorliteError } from '../../base/pure/errors.ts';
import { holdingOf, volumesHeldWith } from '../../cluster/catalog/holdings.ts';
import { metadataDatabaseOf } from '../../cluster/catalog/names.ts';
import type { Parts } from '../../cluster/control/parts.ts';
import { checkVolume } from '../tables/databases.ts';
import { parseAskedMoment } from './asked-moment.ts';
import type { VolumeTarget } from './from-history.ts';
import { readUndoable, type RestoredVolumes, type RestorePlan } from './restore-rows.ts';

/** A client's request. */
export interface VolumeRestoreRequest {
  /** A request with the token of an earlier one only waits for that. */
  readonly token: string;
  readonly volumes: readonly string[];
  /** A time or a log index. Null undoes the last restore of any of the volumes. */
  readonly at: string | null;
  readonly isForced: boolean;
}

/** The catalog must be current. @throws {QuorliteError} `unknown-database`; `invalid-request` */
export async function planRestore(
  parts: Parts,
  { volumes, at, isForced }: VolumeRestoreRequest,
): Promise<RestorePlan> {
  const { agent, table } = parts;
  for (const volume of volumes) checkVolume(agent, volume);
  const restores = await readUndoable(table);
  const lastOf = (names: readonly string[]): RestoredVolumes | undefined =>
    restores.find((restored) => restored.volumes.some(({ volume }) => names.includes(volume)));
  const last = lastOf(volumes);
  const attached = volumes.filter((volume) => holdingOf(agent.catalog, volume).isAttached);
  const targets = at === null ? targetsOfUndo(volumes, last) : targetsAt(parts, volumes, at);
  const names = targets.map(({ volume }) => volume);
  const lacking = volumes.filter((volume) => !names.includes(volume));
  // A client that was given no name asks for all volumes of `quorlite run`, and means any of them.
  if (lacking.length > 0 && attached.length > 0)
    throw new QuorliteError(
      'invalid-request',
      `Cannot undo: the last restore of ${names.join(', ')} did not include ` +
        `${lacking.join(', ')}. Undo each restore by itself`,
    );
  const restoredWith = last?.volumes.map(({ volume }) => volume) ?? [];
  // The client advises an undo of these, which must not take back a later restore or undo.
  const undoable = restoredWith.filter((volume) => lastOf([volume]) === last);
  const heldWith = names.flatMap((volume) => volumesHeldWith(agent.catalog, volume));
  const related = at === null ? undoable : [...restoredWith, ...heldWith];
  const leftOut = [...new Set(related)].filter(
    (volume) => !names.includes(volume) && agent.named.has(metadataDatabaseOf(volume)),
  );
  const plan = { targets, isForced, leftOut };
  if (attached.length < volumes.length) return plan;
  return { ...plan, attached: must(attached[0], () => 'A restore has no volume') };
}

function targetsAt({ clock }: Parts, volumes: readonly string[], at: string): VolumeTarget[] {
  const asked = parseAskedMoment(at, clock.calendar());
  if (asked.kind === 'index' && volumes.length > 1) {
    const text = 'Cannot restore several volumes to a log index: each has its own log';
    throw new QuorliteError('invalid-request', `${text}. Name one volume`);
  }
  return volumes.map((volume) => ({ ...asked, volume }));
}

function targetsOfUndo(
  volumes: readonly string[],
  last: RestoredVolumes | undefined,
): VolumeTarget[] {
  if (last === undefined)
    throw new QuorliteError(
      'invalid-request',
      `Cannot undo: this cluster has no record of a restore of ${volumes.join(', ')}. ` +
        'To go back to a time, give --at',
    );
  const restored = last.volumes.filter(({ volume }) => volumes.includes(volume));
  const obstacles = restored.flatMap((one) => obstacleTo(one) ?? []);
  if (obstacles.length > 0) {
    const hasOthers = obstacles.length < restored.length;
    const remedy = hasOthers ? 'Name only the other volumes, or give --at' : 'Give --at instead';
    throw new QuorliteError('invalid-request', `Cannot undo: ${obstacles.join('; ')}. ${remedy}`);
  }
  return restored.map(({ volume, replaced, kept = [] }) => ({
    kind: 'undo',
    volume,
    folder: replaced,
    kept,
  }));
}

/** Says why a volume's restore cannot be undone, or returns null. */
function obstacleTo(restored: RestoredVolumes['volumes'][number]): string | null {
  const { volume, isLost, isSuperseded } = restored;
  if (isSuperseded === true)
    return `a recovery has taken ${volume} from the archive, which keeps no record of restores`;
  return isLost === true ? `a recovery has taken the restore of ${volume} back already` : null;
}
