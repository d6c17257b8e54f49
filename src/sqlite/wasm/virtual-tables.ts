/** Read-only virtual tables in JavaScript; see https://www.sqlite.org/vtab.html. */

import type { Value } from '../../base/pure/value.ts';
import { RESULT, SqliteError } from './errors.ts';
import { giveResult, readArguments } from './function-values.ts';
import type { Callback, Instance } from './instance.ts';
import { Numbered } from './numbered.ts';

/** A kind of table. It, its tables and their cursors fail with an `SqliteError`. */
export interface TableModule {
  readonly name: string;
  /** Whether the module is itself a table, is used in CREATE VIRTUAL TABLE, or both. */
  readonly use: 'eponymous' | 'created' | 'both';
  /** `words` are the names of the module, the schema and the table, and then its arguments. */
  readonly connect: (words: readonly string[]) => VirtualTable;
}

/** One table of a module. */
export interface VirtualTable {
  /** The column definitions, as in CREATE TABLE. */
  readonly columns: string;
  /** If true, views and triggers cannot use the table. */
  readonly isDirectOnly: boolean;
  /** Returns null to make SQLite try another order of the join. */
  readonly plan: (constraints: readonly Constraint[]) => Plan | null;
  /** Starts a search. `values` are those of `Plan.taken`. */
  readonly search: (plan: number, values: Value[]) => Cursor;
}

/** A condition of a query on one column. */
export interface Constraint {
  readonly column: number;
  readonly isEquality: boolean;
  /** False if the value is not yet known at this place in the join. */
  readonly isUsable: boolean;
}

/** How a table would answer a query. */
export interface Plan {
  /** Any 32-bit integer, for `search`. */
  readonly number: number;
  /** The constraints that the table applies itself. */
  readonly taken: readonly Constraint[];
  readonly cost: number;
  readonly rows: number;
}

/** The rows of a search. It starts before the first. */
export interface Cursor {
  /** Returns false at the end. */
  readonly next: () => boolean;
  readonly column: (column: number) => Value;
  /** Default: the number of the row, from 1. */
  readonly rowid?: () => bigint | null;
  readonly close?: () => void;
}

/** The state of a `sqlite3_vtab_cursor`, which may serve many searches. */
interface Position {
  cursor: Cursor;
  hasRow: boolean;
  count: number;
}

const SIGNATURES = {
  create: 'iiiiii:i',
  connect: 'iiiiii:i',
  plan: 'ii:i',
  disconnect: 'i:i',
  forget: 'i:',
  open: 'ii:i',
  close: 'i:i',
  filter: 'iiiii:i',
  next: 'i:i',
  isAtEnd: 'i:i',
  column: 'iii:i',
  rowid: 'ii:i',
} as const;

type TableMethod = 'create' | 'connect' | 'plan' | 'disconnect' | 'forget';
type CursorMethod = Exclude<keyof typeof SIGNATURES, TableMethod>;

/** The size of `sqlite3_module`. */
const MODULE_BYTES = 100;

/** The layouts of `sqlite3_vtab` and `sqlite3_vtab_cursor`, with a number that we add to each. */
const TABLE = { error: 8, number: 12, bytes: 16 } as const;
const CURSOR = { number: 4, bytes: 8 } as const;

/** Offsets in `sqlite3_index_info`. */
const PLAN = { count: 0, constraints: 4, usages: 16, number: 20, cost: 40, rows: 48 } as const;
const CONSTRAINT = { column: 0, operator: 4, isUsable: 5, bytes: 12 } as const;
const USAGE = { argument: 0, isOmitted: 4, bytes: 8 } as const;
const OPERATOR = { equals: 2, limit: 73, offset: 74 } as const;

/** SQLITE_VTAB_DIRECTONLY. */
const DIRECT_ONLY = 3;

const NO_ROWS: Cursor = { next: () => false, column: () => null };

/** Registers modules on connections, and handles SQLite's calls to them. */
export class VirtualTables {
  readonly #instance: Instance;
  readonly #structs: Readonly<Record<TableModule['use'], number>>;
  readonly #forget: number;
  readonly #modules = new Numbered<TableModule>();
  readonly #tables = new Numbered<VirtualTable>();
  readonly #positions = new Numbered<Position>();

  constructor(instance: Instance) {
    this.#instance = instance;
    const methods = { ...this.#tableMethods(), ...this.#cursorMethods() };
    const to = instance.addCallbacks(SIGNATURES, methods, RESULT.error);
    const struct = (create: number): number => {
      const address = this.#zeros(MODULE_BYTES);
      const ofTable = [0, create, to.connect, to.plan, to.disconnect, to.disconnect];
      const ofCursor = [to.open, to.close, to.filter, to.next, to.isAtEnd, to.column, to.rowid];
      instance.heap.int32.set([...ofTable, ...ofCursor], address >> 2);
      return address;
    };
    // SQLite tells the three uses apart by xCreate.
    this.#structs = { eponymous: struct(0), created: struct(to.create), both: struct(to.connect) };
    this.#forget = to.forget;
  }

  /**
   * Registers `module` on the connection `db`, until that closes or replaces it.
   *
   * @throws {SqliteError} if out of memory
   */
  define(db: number, module: TableModule): void {
    const { c } = this.#instance;
    const struct = this.#structs[module.use];
    const code = this.#instance.withText(module.name, (name) =>
      c.sqlite3_create_module_v2(db, name, struct, this.#modules.add(module), this.#forget),
    );
    if (code !== RESULT.ok) throw this.#instance.error(db, code);
  }

  #tableMethods(): Record<TableMethod, Callback> {
    const instance = this.#instance;
    const { heap } = instance;
    const connect: Callback = (...[db = 0, module = 0, count = 0, texts = 0, result = 0, error]) =>
      this.#attempt(error ?? 0, () => {
        const words = Array.from({ length: count }, (_, at) =>
          heap.cString(heap.word(texts + 4 * at)),
        );
        const table = this.#modules.get(module).connect(words);
        const code = instance.withText(`CREATE TABLE x(${table.columns})`, (sql) =>
          instance.c.sqlite3_declare_vtab(db, sql),
        );
        if (code !== RESULT.ok) throw instance.error(db, code);
        if (table.isDirectOnly) instance.c.sqlite3__wasm_vtab_config(db, DIRECT_ONLY, 0);
        const address = this.#zeros(TABLE.bytes);
        heap.int32[(address + TABLE.number) >> 2] = this.#tables.add(table);
        heap.int32[result >> 2] = address;
        return RESULT.ok;
      });
    return {
      create: connect,
      connect,
      plan: (table = 0, plan = 0) =>
        this.#attempt(table + TABLE.error, () => this.#plan(this.#tableAt(table), plan)),
      disconnect: (table = 0) => {
        this.#tables.delete(heap.word(table + TABLE.number));
        instance.c.free(table);
        return RESULT.ok;
      },
      forget: (module = 0) => {
        this.#modules.delete(module);
        return 0;
      },
    };
  }

  #cursorMethods(): Record<CursorMethod, Callback> {
    const instance = this.#instance;
    const { heap } = instance;
    const at = (address = 0): Position => this.#positions.get(heap.word(address + CURSOR.number));
    const attempt = (address: number, act: (position: Position) => void): number =>
      this.#attempt(heap.word(address) + TABLE.error, () => {
        act(at(address));
        return RESULT.ok;
      });
    return {
      open: (table = 0, result = 0) =>
        this.#attempt(table + TABLE.error, () => {
          const address = this.#zeros(CURSOR.bytes);
          const position = { cursor: NO_ROWS, hasRow: false, count: 0 };
          heap.int32[(address + CURSOR.number) >> 2] = this.#positions.add(position);
          heap.int32[result >> 2] = address;
          return RESULT.ok;
        }),
      close: (address = 0) => {
        const code = attempt(address, endSearch);
        this.#positions.delete(heap.word(address + CURSOR.number));
        instance.c.free(address);
        return code;
      },
      filter: (...[address = 0, plan = 0, , count = 0, values = 0]) =>
        attempt(address, (position) => {
          endSearch(position);
          const given = readArguments(instance, { count, values });
          position.cursor = this.#tableAt(heap.word(address)).search(plan, given);
          advance(position);
        }),
      next: (address = 0) => attempt(address, advance),
      isAtEnd: (address) => (at(address).hasRow ? 0 : 1),
      column: (address = 0, context = 0, column = 0) =>
        attempt(address, ({ cursor }) => giveResult(instance, context, cursor.column(column))),
      rowid: (address, result = 0) => {
        const { cursor, count } = at(address);
        heap.buffer.writeBigInt64LE(cursor.rowid?.() ?? BigInt(count), result);
        return RESULT.ok;
      },
    };
  }

  /** Fills in the `sqlite3_index_info` at `address`. */
  #plan(table: VirtualTable, address: number): number {
    const { heap } = this.#instance;
    const usages = new Map<Constraint, number>();
    for (let place = 0; place < heap.word(address + PLAN.count); place++) {
      const at = heap.word(address + PLAN.constraints) + place * CONSTRAINT.bytes;
      const operator = heap.bytes[at + CONSTRAINT.operator];
      if (operator === OPERATOR.limit || operator === OPERATOR.offset) continue;
      const constraint = {
        column: heap.word(at + CONSTRAINT.column),
        isEquality: operator === OPERATOR.equals,
        isUsable: heap.bytes[at + CONSTRAINT.isUsable] !== 0,
      };
      usages.set(constraint, heap.word(address + PLAN.usages) + place * USAGE.bytes);
    }
    const plan = table.plan([...usages.keys()]);
    if (plan === null) return RESULT.constraint;
    for (const [constraint, usage] of usages) {
      const argument = plan.taken.indexOf(constraint) + 1;
      heap.int32[(usage + USAGE.argument) >> 2] = argument;
      heap.bytes[usage + USAGE.isOmitted] = argument === 0 ? 0 : 1;
    }
    heap.int32[(address + PLAN.number) >> 2] = plan.number;
    heap.float64[(address + PLAN.cost) >> 3] = plan.cost;
    heap.setInt64(address + PLAN.rows, plan.rows);
    return RESULT.ok;
  }

  /** Returns the code of `act`, or of its error. The pointer at `message` then gets the text. */
  #attempt(message: number, act: () => number): number {
    try {
      return act();
    } catch (error) {
      if (!(error instanceof SqliteError)) throw error;
      const { c, heap } = this.#instance;
      const text = Buffer.from(`${error.message}\0`);
      const address = c.sqlite3_malloc(text.length);
      if (address !== 0) heap.bytes.set(text, address);
      c.sqlite3_free(heap.word(message));
      heap.int32[message >> 2] = address;
      return error.code;
    }
  }

  #tableAt(address: number): VirtualTable {
    return this.#tables.get(this.#instance.heap.word(address + TABLE.number));
  }

  #zeros(bytes: number): number {
    const address = this.#instance.allocate(bytes);
    this.#instance.heap.bytes.fill(0, address, address + bytes);
    return address;
  }
}

function advance(position: Position): void {
  position.hasRow = position.cursor.next();
  position.count++;
}

function endSearch(position: Position): void {
  const { cursor } = position;
  position.cursor = NO_ROWS;
  position.hasRow = false;
  position.count = 0;
  cursor.close?.();
}
