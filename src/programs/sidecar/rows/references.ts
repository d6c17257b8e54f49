// Keeps a row from referring to another row than the one that its writer saw.
//
// Two nodes can generate one key for different rows, and only one of these keeps it. So a row's
// lineage names the insert of each *parent* with such a key. A row whose parent has lost its key is
// removed and saved, in the transaction in which a node first has both it and the winner.

import { BUILT_IN } from '../../../base/pure/built-in.ts';
import { foldName } from '../../../base/pure/text.ts';
import type { AppFile } from '../file/app-file.ts';
import { keyColumns } from '../schema/columns.ts';
import type { Cell } from './cell.ts';
import { compareDots, type Dot, hasSeen, type Lineage, type Parent, stampOf } from './lineage.ts';
import type { Key } from './row.ts';
import { lineageOf, type Reference, type Table } from './table.ts';

/** Finds the declared foreign keys to tables for which `isAtRisk` holds, and notes them there. */
export function link(
  file: AppFile,
  tables: readonly Table[],
  isAtRisk: (table: Table) => boolean,
): void {
  const parents = new Map(tables.filter(isAtRisk).map((one) => [foldName(one.revision.name), one]));
  const sql = `SELECT "table", "from", "to" FROM ${BUILT_IN}.pragma_foreign_key_list(?)
    GROUP BY id HAVING count(*) = 1`;
  for (const table of tables) [table.parents, table.children] = [[], []];
  for (const child of parents.size === 0 ? [] : tables) {
    const { name, columns } = child.revision;
    for (const [table, from, to] of file.all<[string, string, string | null]>(sql, name)) {
      const parent = parents.get(foldName(table));
      const at = columns.findIndex((column) => foldName(column.name) === foldName(from));
      const key = foldName(keyColumns(parent?.revision.columns ?? [])[0]?.name ?? '');
      if (parent === undefined || at < 0 || foldName(to ?? key) !== key) continue;
      const reference = { child, parent, at, id: columns[at]?.id ?? 0 };
      child.parents.push(reference);
      parent.children.push(reference);
    }
  }
}

/** Returns the parents of a row that is written now. Those in `before` stay if their keys do. */
export function parentsOf(
  table: Table,
  cells: readonly Cell[],
  before: Lineage['parents'],
): Lineage['parents'] {
  const parents = new Map<number, Parent>();
  for (const { parent, at, id } of table.parents) {
    const [key, known] = [cells[at], before.get(id)];
    if (typeof key !== 'bigint') continue;
    const found = known?.key === key ? known : parentAt(parent, key);
    if (found !== null) parents.set(id, found);
  }
  return parents;
}

/** Yields the rows that refer to a key. */
export function* childrenOf(table: Table, key: Key): Generator<readonly [Reference, Key]> {
  for (const reference of table.children)
    for (const child of reference.child.keysWith(reference.at, key)) yield [reference, child];
}

/** Whether a row still refers to the row that had `key` until the time `untilTime`. */
export function isReferredTo(table: Table, key: Key, untilTime: bigint): boolean {
  for (const [{ child, id }, childKey] of childrenOf(table, key)) {
    const version = child.version(childKey);
    if (version === null || version.isDeleted) continue;
    const parent = lineageOf(version).parents.get(id);
    if (parent === undefined || (parent.key === key && parent.time <= untilTime)) return true;
  }
  return false;
}

/**
 * Returns the references of a row whose parents have lost their keys. `equal` has the winners
 * that have the same values as the loser had, and so count as the same row.
 */
export function lostParents(
  table: Table,
  cells: readonly Cell[],
  lineage: Lineage,
): { readonly isLost: boolean; readonly equal: Lineage['parents'] } {
  const equal = new Map<number, Parent>();
  for (const { parent, at, id } of table.parents) {
    const known = lineage.parents.get(id);
    const version = known !== undefined && known.key === cells[at] && parent.version(known.key);
    if (!version || version.lineage === null) continue;
    const present = lineageOf(version);
    // A node that frees and reuses a key knows its own rows that refer to it, as with one file.
    const isOwn = stampOf(lineage, id).writer === present.reuse?.writer;
    if (!displaces(isOwn ? { ...present, reuse: null } : present, known)) continue;
    const winner = parentAt(parent, known.key);
    if (winner?.hash !== known.hash) return { isLost: true, equal };
    equal.set(id, winner);
  }
  return { isLost: false, equal };
}

/** Whether a row has taken the key of an earlier one, and is not only its replacement. */
export function displaces({ birth, reuse }: Lineage, earlier: Dot): boolean {
  const isReused = reuse !== null && earlier.time < reuse.time;
  return compareDots(birth, earlier) > 0 && (isReused || !hasSeen(birth, earlier));
}

function parentAt(table: Table, key: bigint): Parent | null {
  const version = table.version(key);
  if (version === null || version.isDeleted || version.lineage === null) return null;
  const { time, writer } = lineageOf(version).birth;
  return { key, time, writer, hash: version.hash };
}
