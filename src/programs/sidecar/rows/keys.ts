// Keeps the keys that SQLite generates on different nodes apart.
//
// With AUTOINCREMENT, SQLite takes the next key after the table's counter and its largest key, so a
// node cannot have a fixed range. Instead, keys are divided into blocks, which belong to the lanes
// in turn. Each node has one lane. Every transaction of the sidecar that sends or receives rows
// also moves the counter into the node's next block above all keys of the table.
//
// A table that is rebuilt, or new, has no valid counter until the sidecar has seen it. Its keys
// then follow its largest one. So the keys after each row that a node sends, and the first block of
// every table, belong to no node. A node that writes alone sends without a transaction (ahead.ts),
// and so cannot leave keys free.

import { tokensIn } from '../../../sqlite/text/names.ts';
import { quoted } from '../../../sqlite/text/quote.ts';
import type { AppFile } from '../file/app-file.ts';
import { keyColumns } from '../schema/columns.ts';
import type { Revision } from '../schema/revision.ts';
import type { Tracked } from '../schema/tracked.ts';

/** What the counters need of a `Table`. */
interface Counted {
  readonly tracked: Tracked;
  readonly revision: Pick<Revision, 'object' | 'name'>;
  readonly hasCounter: boolean;
}

/** The number of nodes that can have keys of their own. */
export const LANES = 16;

const BLOCK = 65_536n;

/** The number of keys that stay free after a table's largest key. */
const GAP = 1024n;

/** Above this key, counters are left alone, so that they cannot overflow. */
const KEY_MAX = 2n ** 63n - 2n ** 32n;

/**
 * Lanes in the order in which nodes take them. The first nodes are far apart, and so have more
 * room.
 */
export const LANE_ORDER: readonly number[] = [0, 8, 4, 12, 2, 10, 6, 14, 1, 9, 5, 13, 3, 11, 7, 15];

/** Returns the counter that a table of the node with `lane` must have. */
export function counterFor(lane: number, largest: bigint | null, counter: bigint): bigint {
  const top = largest !== null && largest + GAP > counter ? largest + GAP : counter;
  const block = top / BLOCK;
  const ahead = (BigInt(lane + LANES) - (block % BigInt(LANES))) % BigInt(LANES);
  if (top > KEY_MAX) return counter;
  if (ahead === 0n && block > 0n && top % BLOCK < BLOCK / 2n) return top;
  return (block + (ahead === 0n ? BigInt(LANES) : ahead)) * BLOCK;
}

/** Moves the counter of a table that has one. Needs the write lock. */
export function moveCounter(file: AppFile, tracked: Tracked, lane: number): void {
  const [largest, counter] = readKeys(file, tracked);
  setCounter(file, tracked, { counter, next: counterFor(lane, largest, counter ?? 0n) });
}

/** Whether a table's counter is where `moveCounter` would leave it, if it kept no keys free. */
export function hasRoom(file: AppFile, tracked: Tracked, lane: number): boolean {
  const counter = readKeys(file, tracked)[1] ?? 0n;
  return counterFor(lane, null, counter) === counter;
}

/** Makes a table's counter at least `least`. Needs the write lock. */
export function raiseCounter(file: AppFile, { tracked }: Counted, least: bigint): void {
  const [, counter] = readKeys(file, tracked);
  if (least > (counter ?? 0n)) setCounter(file, tracked, { counter, next: least });
}

/** Returns the counters of those tables that have one, by the table's id. */
export function readCounters(file: AppFile, tables: Iterable<Counted>): Map<number, bigint> {
  const counted = [...tables].filter((table) => table.hasCounter);
  if (counted.length === 0) return new Map();
  const sql = 'SELECT name, CAST(seq AS INTEGER) FROM sqlite_sequence';
  const byName = new Map(file.all<[string, bigint]>(sql));
  return new Map(counted.map(({ revision }) => [revision.object, byName.get(revision.name) ?? 0n]));
}

/** Whether a table is declared with AUTOINCREMENT. */
export function hasCounter({ object: { kind, sql } }: Pick<Tracked, 'object'>): boolean {
  return kind === 'table' && tokensIn(sql ?? '').some(({ text }) => /^autoincrement$/i.test(text));
}

/** Returns the largest key of a table, and its counter. */
function readKeys(file: AppFile, { object, columns }: Tracked): [bigint | null, bigint | null] {
  const { name } = object;
  const key = quoted(keyColumns(columns)[0]?.name ?? '_rowid_');
  const select = `SELECT (SELECT max(${key}) FROM ${quoted(name)}),
    (SELECT CAST(seq AS INTEGER) FROM sqlite_sequence WHERE name = ?)`;
  return file.all<[bigint | null, bigint | null]>(select, name)[0] ?? [null, null];
}

function setCounter(
  file: AppFile,
  { object: { name } }: Tracked,
  { counter, next }: { readonly counter: bigint | null; readonly next: bigint },
): void {
  if (counter === null) file.run('INSERT INTO sqlite_sequence VALUES (?, ?)', name, next);
  else if (next !== counter)
    file.run('UPDATE sqlite_sequence SET seq = ? WHERE name = ?', next, name);
}
