/**
 * The changes of the catalog that choose the active copy of an application. Each checks its own
 * conditions, so it does no harm if it is repeated or delayed.
 */

import type { GroupId, NodeId } from '../../base/pure/ids.ts';
import type { Change } from '../catalog/ask.ts';

const TABLES: readonly Change[] = [
  ['CREATE TABLE IF NOT EXISTS active_copy (term INTEGER NOT NULL, node TEXT) STRICT'],
  ['INSERT INTO active_copy SELECT 0, NULL WHERE NOT EXISTS (SELECT 1 FROM active_copy)'],
  ['CREATE TABLE IF NOT EXISTS fenced (lineage INTEGER PRIMARY KEY) STRICT'],
];

/**
 * Begins `term` on `node`, unless another node has the previous term or a later one has begun. Each
 * fenced database gets a new header. Returns a row if it has succeeded.
 */
export function claim(term: number, node: NodeId): Change[] {
  const isFree = 'term = ?1 - 1 AND ifnull(node, ?2) = ?2';
  const headers = `UPDATE databases SET revision = revision + 1
    WHERE ifnull(generation, id) IN fenced AND EXISTS (SELECT 1 FROM active_copy WHERE ${isFree})`;
  const begin = `UPDATE active_copy SET term = ?1, node = ?2 WHERE ${isFree} RETURNING term`;
  return [...TABLES, [headers, BigInt(term), node], [begin, BigInt(term), node]];
}

/** Lets other nodes begin the next term, unless one has begun. */
export function vacate(term: number): Change[] {
  return [['UPDATE active_copy SET node = NULL WHERE term = ?', BigInt(term)]];
}

/** Makes the headers of a database, and of all that replace it, name the current term. */
export function fence(lineage: GroupId): Change[] {
  const headers = `UPDATE databases SET revision = revision + 1
    WHERE ifnull(generation, id) = ?1 AND ?1 NOT IN fenced`;
  return [
    [headers, BigInt(lineage)],
    ['INSERT OR IGNORE INTO fenced VALUES (?)', BigInt(lineage)],
  ];
}
