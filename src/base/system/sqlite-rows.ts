import type { SQLInputValue, SQLOutputValue, StatementSync } from 'node:sqlite';

/** Keeps each statement from the garbage collector for as long as its iterator lives. */
const statements = new WeakMap<object, StatementSync>();

/** Like `statement.iterate`. Node 22.15 would finalize an otherwise unused statement midway. */
export function iterateRows(
  statement: StatementSync,
  values: readonly SQLInputValue[],
): Iterable<Record<string, SQLOutputValue>> {
  const rows = statement.iterate(...values);
  statements.set(rows, statement);
  return rows;
}
