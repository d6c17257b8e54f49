/**
 * Says whether a state of the node and the archive lie on one past. Their runs show that. Without
 * runs, one log follows another if it is seen to pass through that one's last digest.
 *
 * One past is proven, and never assumed: a side's state is given up without a question only if the
 * other side's log is seen to pass through it. Group numbers, log indexes and times prove nothing,
 * because a cluster whose disks were set back uses them again.
 */

import type { GroupId } from '../../base/pure/ids.ts';
import { nullIf } from '../../base/system/failures.ts';
import { ancestryInArchive, type Archived, keyOf } from '../../cluster/archive/manifest.ts';
import { type ComparedNode, lastPointOf } from '../../cluster/archive/newer.ts';
import { type ArchivedLog, digestInArchive } from '../../cluster/archive/older/digests.ts';
import type { Reader } from '../../cluster/archive/reader.ts';
import type { Survived } from '../../cluster/catalog/survived.ts';
import type {
  ConsistentState,
  GroupState,
  LogPoint,
} from '../../cluster/databases/recovery-plan.ts';
import { FIRST_DIGEST } from '../../database/state/entry.ts';
import { contains } from '../../database/state/runs.ts';

/**
 * `two` includes the case of no proof. It also includes a node whose last entries were never
 * committed, because a node cannot tell those from acknowledged ones whose commit it has missed.
 */
export type Pasts = 'one' | 'two';

/**
 * Compares the log of a database, or of a volume's metadata. `offered` is the group of the
 * archive's last state, or else the node's own. @throws {QuorliteError} `disk`
 */
export async function pastsOf(
  reader: Reader,
  node: ComparedNode,
  { own, offered }: { readonly own: ConsistentState; readonly offered: GroupId },
): Promise<Pasts> {
  const { survived, hasState } = node;
  const { end } = own;
  const [{ group }] = own.states;
  // An earlier recovery has made the group, without what the archive has.
  if (group > survived.newestId) return 'two';
  const { databases } = reader.manifest;
  const key = keyOf(survived.cluster, group);
  const archived = databases[key];
  const archivedEnd = lastPointOf(archived);
  const last = databases[keyOf(survived.cluster, offered)];
  const isInUse = (survived.logs[group]?.name ?? null) !== null;
  const missedEnd = isInUse && archived !== undefined && archived.endedMs !== null;
  // A recovery of another node may have continued the state in a new group.
  if (last !== undefined && listsRun(last, end)) return 'one';
  if (archived === undefined || archivedEnd === undefined) {
    // The node's group may have replaced the archive's, which its history must show.
    const replacedEnd = lastPointOf(last);
    const isProven = offered < group && replacedEnd !== undefined && hasState(offered, replacedEnd);
    return isProven ? 'one' : 'two';
  }
  if (archivedEnd.digest === end.digest) return 'one';
  // If the archive lacks the end of that log, its past may have ended without the node's entries.
  if (hasState(group, archivedEnd)) return missedEnd && archived.ending !== 'whole' ? 'two' : 'one';
  const passesEnd = await passesThrough(reader, { key, archived }, end).catch(nullIf('corrupt'));
  if (passesEnd === true) return 'one';
  return 'two';
}

/** Whether the node has gone on since an earlier recovery, which did without the archive. */
export function hasGoneOn({ logs }: Survived, { states, end }: ConsistentState): boolean {
  return end.index > (logs[states[0].group]?.index ?? Infinity);
}

/**
 * Whether the `offered` states have the commits that follow the positions in a volume's metadata.
 * Those leave the metadata as it is, so `pastsOf` does not see them. @throws {QuorliteError} `disk`
 */
export async function hasAllCommits(
  reader: Reader,
  { cluster }: Survived,
  { own, offered }: { readonly own: ConsistentState; readonly offered: readonly GroupState[] },
): Promise<boolean> {
  for (const { group, unstoredCommit: commit } of own.states) {
    if (commit === undefined) continue;
    // The archive's last complete moment may end before a commit that its log has.
    if (offered.some((state) => state.group === group && state.index < commit.index)) return false;
    if (!(await hasPoint(reader, keyOf(cluster, group), commit))) return false;
  }
  return true;
}

/** Compares the logs of a volume that is left out. @throws {QuorliteError} `disk` */
export async function pastsOfRemains(
  reader: Reader,
  { cluster }: Survived,
  remains: readonly (GroupState & LogPoint)[],
): Promise<Pasts> {
  for (const end of remains)
    if (!(await hasPoint(reader, keyOf(cluster, end.group), end))) return 'two';
  return 'one';
}

async function hasPoint(reader: Reader, key: string, point: LogPoint): Promise<boolean> {
  const { databases } = reader.manifest;
  // A successor has the database under another number.
  if (Object.values(databases).some((row) => listsRun(row, point))) return true;
  const archived = databases[key];
  if (archived === undefined) return false;
  return (await passesThrough(reader, { key, archived }, point).catch(nullIf('corrupt'))) === true;
}

async function passesThrough(reader: Reader, log: ArchivedLog, state: LogPoint): Promise<boolean> {
  if (listsRun(log.archived, state)) return true;
  const { index, digest } = state;
  const { spans } = log.archived;
  const isKnown = spans.some(({ point, end }) => point.digest === digest || end.digest === digest);
  if (isKnown || digest === FIRST_DIGEST) return true;
  return (await digestInArchive(reader, log, index)) === digest;
}

function listsRun(archived: Archived, { run }: LogPoint): boolean {
  return run !== undefined && contains(ancestryInArchive(archived), [run]);
}
