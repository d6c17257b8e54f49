// Removes the records of deleted rows once every member has seen them.
//
// It takes two reports from each node. First it reports the time up to which the cluster has all
// its writes. A node that has read these reports, and then all shards to their end, reports the
// earliest of them as seen. A file that missed a deletion all the same, such as a restored backup,
// finds that it has seen less than was pruned, and asks the shards which of its old rows still
// exist.

import type { Change } from '../../cluster/catalog/ask.ts';
import { ROWS } from './cluster/layout.ts';
import type { Settings } from './cluster/settings.ts';
import type { Store } from './cluster/store.ts';
import { VERSIONS } from './file/layout.ts';
import type { FileReplica } from './replica.ts';
import { REASONS, ROW_MIB_MAX } from './rows/conflicts.ts';
import { type Key, sizeOf } from './rows/row.ts';
import type { Table } from './rows/table.ts';
import { IS_PRUNABLE } from './rows/tombstone.ts';
import { nextTime } from './rows/version.ts';

/** Younger records stay, for requests that arrive late and for copies of the file that join. */
export const KEPT_MS = 86_400_000;

/** The number of keys in one request or transaction. */
const KEYS_MAX = 1000;

/** What pruning works on. */
export interface PruningParts {
  readonly replica: FileReplica;
  readonly store: Store;
  readonly settings: Settings;
  /** The number of shards. */
  readonly count: number;
}

/**
 * Returns the earliest time that the members have reported. A member that cannot be reached and
 * has reported none counts as 0. Members without a sidecar are left out.
 */
export async function earliest(what: 'sent' | 'seen', parts: PruningParts): Promise<number> {
  const { store, settings } = parts;
  const times = (await store.members())
    .filter(({ id, version }) => settings.reported('seen', id) !== null || version === '')
    .map(({ id }) => settings.reported(what, id) ?? 0);
  return times.length === 0 ? 0 : Math.min(...times);
}

/** Removes the old records of deleted rows from the shards. Yields after each batch. */
export async function* pruneShards({ store, settings, count }: PruningParts): AsyncGenerator<void> {
  const select = `SELECT object, key, time FROM ${ROWS}
    WHERE (object, key) > (?, ?) AND data IS NULL AND ${IS_PRUNABLE} AND time < ?
    LIMIT ${KEYS_MAX}`;
  const remove = `DELETE FROM ${ROWS} WHERE object = ? AND key = ? AND time <= ?`;
  for (let shard = 0; shard < count; shard++) {
    for (let last: Change = [remove, 0n, 0n]; ; yield) {
      const values = await store.read(shard, [
        select,
        ...last.slice(1, 3),
        nextTime(0n, settings.pruned),
      ]);
      if (values.length === 0) break;
      const changes = Array.from({ length: values.length / 3 }, (_, at): Change => [
        remove,
        ...values.slice(3 * at, 3 * at + 3),
      ]);
      // If shards were added, an earlier version of the row is still in another one. Remove it
      // first.
      for (let step = 1; step <= count; step++)
        await store.commit((shard + step) % count, [changes]);
      last = changes.at(-1) ?? last;
    }
  }
}

/** Removes the old records of deleted rows from the file. Yields after each batch. */
export async function* pruneFile({ replica, settings }: PruningParts): AsyncGenerator<void> {
  const { file } = replica;
  const isOld = `deleted AND ${IS_PRUNABLE} AND time < ${nextTime(0n, settings.pruned)}`;
  const select = `SELECT slot, key FROM ${VERSIONS} WHERE (slot, key) > (?, ?)
    AND ${isOld} LIMIT ${KEYS_MAX}`;
  for (let after: readonly Key[] | undefined = [0n, 0n]; after !== undefined; yield) {
    const keys: Key[][] = file.all<Key[]>(select, ...after);
    const sql = `DELETE FROM ${VERSIONS} WHERE slot = ? AND key = ? AND ${isOld}`;
    if (keys.length > 0) await file.write(() => keys.forEach((key) => file.run(sql, ...key)));
    after = keys.at(-1);
  }
}

/**
 * Deletes and saves the old rows of a table that the cluster no longer has. Yields after each
 * batch. Returns false if it must start again, because the file has old rows that it has not sent.
 */
export async function* sweep(parts: PruningParts, table: Table): AsyncGenerator<void, boolean> {
  const { replica, store, settings, count } = parts;
  const { file, outbox } = replica;
  const select = `SELECT key FROM ${VERSIONS}
    WHERE slot = ? AND key > ? AND NOT deleted AND time < ?
    ORDER BY key LIMIT ${KEYS_MAX}`;
  const { pruned } = settings;
  for (let after: Key | number = -Infinity; ; yield) {
    if (outbox.backlog.rows > 0) return false;
    const keys: Key[] = file
      .all<[Key]>(select, table.tracked.slot, after, nextTime(0n, pruned))
      .flat();
    if (keys.length === 0) return true;
    const times = keys.map((key) => table.version(key)?.time);
    const ask = `SELECT column1 FROM (VALUES ${keys.map((_, at) => `(${at}, ?)`).join()})
      WHERE EXISTS (SELECT 1 FROM ${ROWS}
    WHERE object = ${table.revision.object} AND key = column2)`;
    const known = new Set<number>();
    for (let shard = 0; shard < count; shard++)
      for (const at of await store.read(shard, [ask, ...keys])) known.add(Number(at));
    const isDone = await replica.merge(() => {
      for (const [at, key] of keys.entries())
        if (!known.has(at) && table.version(key)?.time === times[at]) forgetRow(parts, table, key);
    });
    if (!isDone || replica.tables.get(table.revision.object) !== table) return false;
    after = keys.at(-1) ?? after;
  }
}

function forgetRow({ replica: { file } }: PruningParts, table: Table, key: Key): void {
  const cells = table.read(key);
  // The cluster never had a row that is too large.
  if (cells === null || sizeOf(table.rowOf(key, cells, 0n, null)) > (ROW_MIB_MAX - 1) * 2 ** 20)
    return;
  table.report(cells, REASONS.pruned);
  table.delete(key);
  file.run(`DELETE FROM ${VERSIONS} WHERE slot = ? AND key = ?`, table.tracked.slot, key);
}
