// Keeps the keys that SQLite generates on different nodes apart.
//
// With AUTOINCREMENT, SQLite takes the next key after the table's counter and its largest key, so a
// node cannot have a fixed range. Instead, keys are divided into blocks, which belong to the lanes
// in turn. Each node has one lane. Every transaction of the sidecar that sends or receives rows
// also moves the counter into the node's next block above all keys of the table.
//
// A table that is rebuilt, or new, has no valid counter until the sidecar has seen it. Its keys
// then follow its largest one. So the keys after each row that a node sends, and the first block of
// every table, belong to no node.

import { tokensIn } from '../../../sqlite/text/names.ts';
import { quoted } from '../../../sqlite/text/quote.ts';
import type { AppFile } from '../file/app-file.ts';
import { keyColumns } from '../schema/columns.ts';
import type { Tracked } from '../schema/tracked.ts';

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
export function moveCounter(file: AppFile, { object, columns }: Tracked, lane: number): void {
  const [key] = keyColumns(columns);
  if (key === undefined) return;
  const { name } = object;
  const select = `SELECT (SELECT max(${quoted(key.name)}) FROM ${quoted(name)}),
    (SELECT CAST(seq AS INTEGER) FROM sqlite_sequence WHERE name = ?)`;
  const [[largest = null, counter = null] = []] = file.all<(bigint | null)[]>(select, name);
  const next = counterFor(lane, largest, counter ?? 0n);
  if (counter === null) file.run('INSERT INTO sqlite_sequence VALUES (?, ?)', name, next);
  else if (next !== counter)
    file.run('UPDATE sqlite_sequence SET seq = ? WHERE name = ?', next, name);
}

/** Whether a table is declared with AUTOINCREMENT. */
export function hasCounter({ object: { kind, sql } }: Tracked): boolean {
  return kind === 'table' && tokensIn(sql ?? '').some(({ text }) => /^autoincrement$/i.test(text));
}
