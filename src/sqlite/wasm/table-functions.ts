/** Table-valued functions with one result column; see https://www.sqlite.org/vtab.html#tabfunc2. */

import { must } from '../../base/pure/assert.ts';
import type { Value } from '../../base/pure/value.ts';
import type { Caller } from './caller.ts';
import { RESULT, SqliteError } from './errors.ts';
import { giveResult, readArguments } from './function-values.ts';
import type { Callback, Instance } from './instance.ts';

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

interface Cursor {
  readonly values: readonly (Value | undefined)[];
  readonly rows: Iterator<Value>;
  row: IteratorResult<Value>;
  count: number;
}

const SIGNATURES = {
  connect: 'iiiiii:i',
  plan: 'ii:i',
  disconnect: 'i:i',
  open: 'ii:i',
  close: 'i:i',
  filter: 'iiiii:i',
  next: 'i:i',
  isAtEnd: 'i:i',
  column: 'iii:i',
  rowid: 'ii:i',
} as const;

type Method = keyof typeof SIGNATURES;

/** The size of `sqlite3_module`. */
const MODULE_BYTES = 100;

/** The layout of `sqlite3_vtab`, and of two fields that we add. */
const TABLE = { error: 8, db: 12, place: 16, bytes: 20 } as const;

/** Offsets in `sqlite3_index_info`. */
const PLAN = { count: 0, constraints: 4, usages: 16, number: 20, cost: 40, rows: 48 } as const;
const CONSTRAINT = { column: 0, operator: 4, isUsable: 5, bytes: 12 } as const;
const USAGE = { argument: 0, isOmitted: 4, bytes: 8 } as const;
const EQUALS = 2;

/** What the query planner assumes. It is small, so that a join looks up each result in a table. */
const ROWS_EXPECTED = 10;

/** Registers table-valued functions on connections, and handles SQLite's calls to them. */
export class TableFunctions {
  readonly #instance: Instance;
  readonly #functions: readonly TableFunction[];
  readonly #callerOf: (db: number) => Caller;
  readonly #names: readonly number[];
  readonly #module: number;
  /** By the address of the `sqlite3_vtab_cursor`. */
  readonly #cursors = new Map<number, Cursor>();

  constructor(
    instance: Instance,
    functions: readonly TableFunction[],
    callerOf: (db: number) => Caller,
  ) {
    this.#instance = instance;
    this.#functions = functions;
    this.#callerOf = callerOf;
    this.#names = functions.map(({ name }) => instance.allocateText(name));
    const methods = { ...this.#tableMethods(), ...this.#cursorMethods() };
    const to = instance.addCallbacks(SIGNATURES, methods, RESULT.error);
    this.#module = this.#zeros(MODULE_BYTES);
    // Without xCreate, the module cannot be used in CREATE VIRTUAL TABLE.
    const ofTable = [0, 0, to.connect, to.plan, to.disconnect, 0];
    const ofCursor = [to.open, to.close, to.filter, to.next, to.isAtEnd, to.column, to.rowid];
    instance.heap.int32.set([...ofTable, ...ofCursor], this.#module >> 2);
  }

  /** @throws {SqliteError} if out of memory */
  addTo(db: number): void {
    this.#names.forEach((name, place) => {
      const code = this.#instance.c.sqlite3_create_module(db, name, this.#module, place);
      if (code !== RESULT.ok) throw this.#instance.error(db, code);
    });
  }

  #tableMethods(): Record<'connect' | 'plan' | 'disconnect' | 'open', Callback> {
    const instance = this.#instance;
    const { heap } = instance;
    return {
      connect: (...[db = 0, place = 0, , , result = 0]) =>
        this.#attempt(0, () => {
          const { column, parameters } = this.#functionAt(place);
          const hidden = parameters.map((name) => `${name} HIDDEN`).join();
          const sql = instance.allocateText(`CREATE TABLE x(${column}, ${hidden})`);
          const code = instance.c.sqlite3_declare_vtab(db, sql);
          instance.c.free(sql);
          if (code !== RESULT.ok) return code;
          const table = this.#zeros(TABLE.bytes);
          heap.int32.set([db, place], (table + TABLE.db) >> 2);
          heap.int32[result >> 2] = table;
          return RESULT.ok;
        }),
      plan: (table = 0, plan = 0) => this.#attempt(table, () => this.#plan({ table, plan })),
      disconnect: (table = 0) => {
        instance.c.free(table);
        return RESULT.ok;
      },
      open: (table = 0, result = 0) =>
        this.#attempt(table, () => {
          const cursor = this.#zeros(4);
          heap.int32[result >> 2] = cursor;
          return RESULT.ok;
        }),
    };
  }

  #cursorMethods(): Record<Exclude<Method, 'connect' | 'plan' | 'disconnect' | 'open'>, Callback> {
    const instance = this.#instance;
    const { heap } = instance;
    const at = (address = 0): Cursor =>
      must(this.#cursors.get(address), () => `SQLite used unknown cursor ${address}`);
    return {
      close: (address = 0) => {
        this.#cursors.delete(address);
        instance.c.free(address);
        return RESULT.ok;
      },
      filter: (...[address = 0, mask = 0, , count = 0, pointers = 0]) => {
        const table = heap.word(address);
        return this.#attempt(table, () => {
          const own = this.#functionAt(heap.word(table + TABLE.place));
          const given = readArguments(instance, { count, values: pointers });
          const values = own.parameters.map((_, i) =>
            (mask >> i) & 1 ? given.shift() : undefined,
          );
          const rows = own.rows(values, this.#callerOf(heap.word(table + TABLE.db)));
          this.#cursors.set(address, { values, rows, row: rows.next(), count: 1 });
          return RESULT.ok;
        });
      },
      next: (address) => {
        const cursor = at(address);
        cursor.row = cursor.rows.next();
        cursor.count++;
        return RESULT.ok;
      },
      isAtEnd: (address) => (at(address).row.done === true ? 1 : 0),
      column: (address = 0, context = 0, column = 0) =>
        this.#attempt(heap.word(address), () => {
          const { row, values } = at(address);
          const value = column === 0 ? (row.value as Value) : (values[column - 1] ?? null);
          giveResult(instance, context, value);
          return RESULT.ok;
        }),
      rowid: (address, result = 0) => {
        const { row, count } = at(address);
        const rowid = typeof row.value === 'bigint' ? row.value : BigInt(count);
        heap.buffer.writeBigInt64LE(rowid, result);
        return RESULT.ok;
      },
    };
  }

  /** Asks for the arguments in their order. The number of the plan has a bit for each of them. */
  #plan({ table, plan }: { readonly table: number; readonly plan: number }): number {
    const { heap } = this.#instance;
    const { name, parameters, required, cost } = this.#functionAt(heap.word(table + TABLE.place));
    const constraints = Array.from({ length: heap.word(plan + PLAN.count) }, (_, place) => {
      const address = heap.word(plan + PLAN.constraints) + place * CONSTRAINT.bytes;
      const isEquality = heap.bytes[address + CONSTRAINT.operator] === EQUALS;
      return {
        parameter: isEquality ? heap.word(address + CONSTRAINT.column) - 1 : -1,
        isUsable: heap.bytes[address + CONSTRAINT.isUsable] !== 0,
        usage: heap.word(plan + PLAN.usages) + place * USAGE.bytes,
      };
    });
    let [mask, count] = [0, 0];
    for (const [place, parameter] of parameters.entries()) {
      const own = constraints.filter((one) => one.parameter === place);
      if (own.length === 0 && place < required)
        throw new SqliteError(RESULT.error, `${name}() needs the argument "${parameter}"`);
      if (own.length === 0) continue;
      const usable = own.find(({ isUsable }) => isUsable);
      // This code makes SQLite try another order of the join.
      if (usable === undefined) return RESULT.constraint;
      heap.int32[(usable.usage + USAGE.argument) >> 2] = ++count;
      heap.bytes[usable.usage + USAGE.isOmitted] = 1;
      mask |= 1 << place;
    }
    heap.int32[(plan + PLAN.number) >> 2] = mask;
    heap.float64[(plan + PLAN.cost) >> 3] = cost;
    heap.setInt64(plan + PLAN.rows, ROWS_EXPECTED);
    return RESULT.ok;
  }

  /** Returns the code of `act`, or of the error that it throws. `table` gets the message. */
  #attempt(table: number, act: () => number): number {
    try {
      return act();
    } catch (error) {
      if (!(error instanceof SqliteError)) throw error;
      const { c, heap } = this.#instance;
      const message = Buffer.from(`${error.message}\0`);
      const address = table === 0 ? 0 : c.sqlite3_malloc(message.length);
      if (address !== 0) {
        heap.bytes.set(message, address);
        heap.int32[(table + TABLE.error) >> 2] = address;
      }
      return error.code;
    }
  }

  #functionAt(place: number): TableFunction {
    return must(this.#functions[place], () => `SQLite called unknown table function ${place}`);
  }

  #zeros(bytes: number): number {
    const address = this.#instance.allocate(bytes);
    this.#instance.heap.bytes.fill(0, address, address + bytes);
    return address;
  }
}
