/** Table-valued functions with one result column; see https://www.sqlite.org/vtab.html#tabfunc2. */

import type { Value } from '../../base/pure/value.ts';
import type { Caller } from './caller.ts';
import { RESULT, SqliteError } from './errors.ts';
import type { Constraint, Cursor, Plan, TableModule } from './virtual-tables.ts';

/** A function that is used like a table. A result that is an integer is also the rowid. */
export interface TableFunction {
  readonly name: string;
  readonly column: string;
  readonly parameters: readonly string[];
  /** How many of the first parameters must be given. The others may be undefined. */
  readonly required: number;
  /** The cost of a call, in rows read. A high cost keeps the call out of a join's inner loops. */
  readonly cost: number;
  /** It fails with an `SqliteError`. The iterator must not fail. */
  readonly rows: (values: readonly (Value | undefined)[], caller: Caller) => Iterator<Value>;
}

/** What the query planner assumes. It is small, so that a join looks up each result in a table. */
const ROWS_EXPECTED = 10;

/** Returns the module that implements `own` on the connection that `caller` stands for. */
export function tableModuleOf(own: TableFunction, caller: Caller): TableModule {
  return {
    name: own.name,
    use: 'eponymous',
    connect: () => ({
      columns: `${own.column}, ${own.parameters.map((name) => `${name} HIDDEN`).join()}`,
      isDirectOnly: false,
      plan: (constraints) => planOf(own, constraints),
      search: (mask, given) => {
        const values = own.parameters.map((_, i) => ((mask >> i) & 1 ? given.shift() : undefined));
        return cursorOf(own.rows(values, caller), values);
      },
    }),
  };
}

/** Asks for the arguments in their order. The number of the plan has a bit for each of them. */
function planOf(own: TableFunction, constraints: readonly Constraint[]): Plan | null {
  const taken: Constraint[] = [];
  let mask = 0;
  for (const [place, parameter] of own.parameters.entries()) {
    const given = constraints.filter((one) => one.isEquality && one.column === place + 1);
    if (given.length === 0 && place < own.required)
      throw new SqliteError(RESULT.error, `${own.name}() needs the argument "${parameter}"`);
    if (given.length === 0) continue;
    const usable = given.find(({ isUsable }) => isUsable);
    if (usable === undefined) return null;
    taken.push(usable);
    mask |= 1 << place;
  }
  return { number: mask, taken, cost: own.cost, rows: ROWS_EXPECTED };
}

function cursorOf(rows: Iterator<Value>, values: readonly (Value | undefined)[]): Cursor {
  let value: Value = null;
  return {
    next: () => {
      const row = rows.next();
      if (row.done === true) return false;
      value = row.value;
      return true;
    },
    column: (column) => (column === 0 ? value : (values[column - 1] ?? null)),
    rowid: () => (typeof value === 'bigint' ? value : null),
  };
}
