// Keeps the rows and values that a migration from the cluster removes from a table.

import type { AppFile } from '../file/app-file.ts';
import type { Cell } from '../rows/cell.ts';
import { saveTable } from '../rows/conflicts.ts';
import { Table } from '../rows/table.ts';
import { saveWaiting, setAside } from '../rows/waiting.ts';
import { keyColumns } from './columns.ts';
import type { Revision } from './revision.ts';
import type { Tracked } from './tracked.ts';

/** A step of a migration. */
export interface Step {
  /** The revision that the table has now, if any. */
  readonly base: Revision | undefined;
  readonly target: Revision;
  /** Whether the operator has asked to replace the table by the cluster's. */
  readonly isForced: boolean;
}

/** Saves the rows or columns of a table that the migration to `target` removes. */
export function saveLosses(
  file: AppFile,
  tracked: Tracked,
  { base, target, isForced }: Step,
): void {
  const { object, columns } = tracked;
  const isWhole = isForced || target.sql === null;
  const table = object.name;
  const lost = columns.filter(({ id }) => target.columns.every((one) => one.id !== id));
  const reason = isForced
    ? 'replaced: the table was resumed with --keep cluster'
    : `dropped: another node dropped ${target.sql === null ? 'the table' : 'these columns'}`;
  if (base !== undefined && keyColumns(base.columns).length > 0) {
    const ids = isWhole ? null : lost.map(({ id }) => id);
    saveWaiting(file, new Table(file, tracked, base), { lost: ids, reason });
  }
  // A virtual table cannot be read without its module, or without the table that it indexes.
  if (object.kind === 'virtual') file.attempt(() => saveTable(file, { table, reason, part: null }));
  else if (isWhole) saveTable(file, { table, reason, part: null });
  else if (lost.length > 0) {
    const key = keyColumns(columns).filter((one) => !lost.includes(one));
    const [keyNames = [], names = []] = [key, lost].map((some) => some.map(({ name }) => name));
    saveTable(file, { table, reason, part: { key: keyNames, lost: names } });
  }
}

/** Returns a function that makes a row wait, or saves it if it was never replicated. */
export function misfitsOf(file: AppFile, table: Table): (cells: readonly Cell[]) => void {
  return (cells) => {
    const key = table.codec.keyOf(cells);
    const version = key === null ? null : table.version(key);
    if (key === null || version === null || version.isDeleted)
      table.report(cells, "refused: the row violates the table's new definition");
    else
      setAside(file, table, { ...table.rowOf(key, cells, version.time, null), hash: version.hash });
  };
}
