/**
 * Says whether a state of the node and the archive lie on one past. Each entry names the digest of
 * the one before, so one log follows another exactly if it passes through that one's last digest.
 */

import type { GroupId } from '../../base/pure/ids.ts';
import { ABSORBED_MS } from '../../base/pure/readings.ts';
import { nullIf } from '../../base/system/failures.ts';
import { openGroupsIn } from '../../cluster/archive/catalog-changes.ts';
import { type Archived, keyOf, type Manifest } from '../../cluster/archive/manifest.ts';
import { type ComparedNode, lineagesIn } from '../../cluster/archive/newer.ts';
import type { Reader } from '../../cluster/archive/reader.ts';
import type { Survived } from '../../cluster/catalog/survived.ts';
import type { ConsistentState, LogPoint } from '../../cluster/databases/recovery-plan.ts';
import { digestIn, digestInBlock } from '../../database/history/log-blocks.ts';
import type { HistoryStore } from '../../database/history/store.ts';
import { FIRST_DIGEST } from '../../database/state/entry.ts';
import type { Index } from '../../replication/raft/entry.ts';

/**
 * With `uncommitted`, the node's log has gone another way only after the last entry that the node
 * knew to be committed, as that of a deposed leader does. `two` includes the case of no proof.
 */
export type Pasts = 'one' | 'uncommitted' | 'two';

interface ArchivedLog {
  readonly key: string;
  readonly archived: Archived;
}

/** Compares the log of a database, or of a volume's metadata. @throws {QuorliteError} `disk` */
export async function pastsOf(
  reader: Reader,
  { survived, hasState }: ComparedNode,
  { states: [{ group }], end, committed }: ConsistentState,
): Promise<Pasts> {
  // An earlier recovery has made the group, without what the archive has.
  if (group > survived.newestId) return 'two';
  const key = keyOf(survived.cluster, group);
  const archived = reader.manifest.databases[key];
  const archivedEnd = archived?.spans.at(-1)?.end;
  if (archived === undefined || archivedEnd === undefined) return 'one';
  if (archivedEnd.digest === end.digest || hasState(group, archivedEnd)) return 'one';
  const passes = (point: LogPoint): Promise<boolean | null> =>
    passesThrough(reader, { key, archived }, point).catch(nullIf('corrupt'));
  const passesEnd = await passes(end);
  if (passesEnd === true) return 'one';
  // The logs must be seen to differ. A first start without history no longer has the node's.
  const differs = archivedEnd.index < end.index ? hasState(group, end) : passesEnd === false;
  if (!differs || committed.index >= end.index) return 'two';
  return (await passes(committed)) === true ? 'uncommitted' : 'two';
}

/** Whether the node has gone on since an earlier recovery, which did without the archive. */
export function hasGoneOn({ logs }: Survived, { states, end }: ConsistentState): boolean {
  return end.index > (logs[states[0].group]?.index ?? Infinity);
}

/**
 * Whether the node has written to a group after the archive had its successor. Only the times can
 * show that once the group has left the archive. `lineage` is the archive's.
 */
export function hasOutlivedGroup(
  manifest: Manifest,
  survived: Survived,
  { lineage, own }: { readonly lineage: GroupId; readonly own: ConsistentState },
): boolean {
  const [{ group }] = own.states;
  if ((manifest.databases[keyOf(survived.cluster, group)]?.spans.length ?? 0) > 0) return false;
  const groups = lineagesIn(manifest, survived).get(lineage) ?? [];
  return groups.some(({ id, sinceMs }) => id > group && sinceMs + ABSORBED_MS < own.clockMs);
}

/**
 * Whether the node has ended a group, such as by a load, whose log differs from the archive's. Only
 * its history still has that log. @throws {QuorliteError} `disk`
 */
export async function hasEndedOtherLog(
  reader: Reader,
  { cluster, logs, newestId }: Survived,
  history: Pick<HistoryStore, 'entries'>,
): Promise<boolean> {
  const hasEnded = (group: GroupId): boolean => group <= newestId && !(group in logs);
  for (const group of openGroupsIn(reader.manifest, cluster).filter(hasEnded)) {
    const key = keyOf(cluster, group);
    const archived = reader.manifest.databases[key];
    const end = archived?.spans.at(-1)?.end;
    if (archived === undefined || end === undefined) continue;
    const blocks = [...history.entries(group, -1)];
    const ownLast = blocks.reduce((last, { to }) => Math.max(last, to.index), 0);
    const index = Math.min(end.index, ownLast);
    const own = digestIn(blocks, index);
    if (own === null) continue;
    const other = await digestInArchive(reader, { key, archived }, index).catch(nullIf('corrupt'));
    if (other !== null && other !== own) return true;
  }
  return false;
}

async function passesThrough(
  reader: Reader,
  log: ArchivedLog,
  { index, digest }: LogPoint,
): Promise<boolean> {
  const { spans } = log.archived;
  const isKnown = spans.some(({ point, end }) => point.digest === digest || end.digest === digest);
  if (isKnown || digest === FIRST_DIGEST) return true;
  return (await digestInArchive(reader, log, index)) === digest;
}

/** Returns null if no span has that state. */
async function digestInArchive(
  reader: Reader,
  { key, archived: { spans } }: ArchivedLog,
  index: Index,
): Promise<string | null> {
  const span = spans.findLast(({ point, end }) => point.index <= index && index <= end.index);
  if (span === undefined) return null;
  if (index === span.end.index) return span.end.digest;
  for await (const block of reader.blocks(key, span, index)) {
    const found = digestInBlock(block, index);
    if (found !== null) return found;
  }
  return null;
}
