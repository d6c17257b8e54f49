import type { Value } from '../../base/pure/value.ts';
import { RESULT, SqliteError } from './errors.ts';
import { giveError, giveResult, readArguments } from './function-values.ts';
import type { Callback, Instance } from './instance.ts';
import { Numbered } from './numbered.ts';

/** The declaration of an SQL function; see https://www.sqlite.org/c3ref/create_function.html. */
export interface FunctionDeclaration {
  readonly name: string;
  /** The type of function. A window function is an aggregate that can also undo adding a row. */
  readonly kind: 'scalar' | 'aggregate' | 'window';
  /** The number of arguments, or -1 for any number. */
  readonly arity: number;
  /** Whether equal arguments always produce equal results, which allows use in an index. */
  readonly isDeterministic: boolean;
  /** If true, views, triggers and other schema objects cannot use the function. */
  readonly isDirectOnly: boolean;
}

/** The running state of an aggregate function for one group of rows. */
export interface Aggregation {
  readonly step: (values: readonly Value[]) => void;
  /** Removes the oldest row from the window. */
  readonly inverse: (values: readonly Value[]) => void;
  readonly value: () => Value;
  /** Gives the last value of the group, in place of `value`. */
  readonly end?: () => Value;
}

/**
 * A user-defined SQL function. If it throws an `SqliteError`, the statement fails with that error.
 * If it throws anything else, the statement fails with a generic error, and the original exception
 * is available as `Sqlite.failure`.
 */
export interface SqlFunction extends FunctionDeclaration {
  /** Calls a scalar function. An integer result must fit in 64 bits. */
  readonly call: (values: readonly Value[]) => Value;
  /** Creates the state of an aggregate function for a new group of rows. */
  readonly begin: () => Aggregation;
}

const UTF8 = 1;
const DETERMINISTIC = 0x800;
const DIRECT_ONLY = 0x80000;

/**
 * The error that SQLite receives if a user-defined function throws anything but an `SqliteError`.
 * The original exception is available as `Instance.failure`.
 */
const FAILURE = new SqliteError(RESULT.error, 'a user-defined SQL function failed');

/**
 * A placeholder that does nothing. SQLite asks an aggregate function for its final value even after
 * the function has thrown an error. This placeholder receives that call instead.
 */
const FAILED: Aggregation = { step: () => {}, inverse: () => {}, value: () => null };

const SIGNATURES = {
  call: 'iii:',
  step: 'iii:',
  inverse: 'iii:',
  value: 'i:',
  end: 'i:',
  forget: 'i:',
} as const;

/** Registers user-defined SQL functions on connections, and handles SQLite's calls to them. */
export class SqlFunctions {
  readonly #instance: Instance;
  /** The functions that every connection gets. */
  readonly #common: readonly SqlFunction[];
  /** The registered functions. On each call, SQLite identifies the function by its key here. */
  readonly #functions = new Numbered<SqlFunction>();
  readonly #pointers: Record<keyof typeof SIGNATURES, number>;
  /**
   * The aggregations in progress, one per group of rows. The key is a serial number, starting at 1,
   * which is stored in SQLite's aggregate context.
   */
  readonly #groups = new Map<number, Aggregation>();
  #groupsBegun = 0;

  constructor(instance: Instance, functions: readonly SqlFunction[]) {
    this.#instance = instance;
    this.#common = functions;
    this.#pointers = instance.addCallbacks(SIGNATURES, this.#callbacks(), 0);
  }

  /**
   * Registers all functions on the connection `db`.
   *
   * @throws {SqliteError} if SQLite rejects a function, for example because its name is too long
   */
  addTo(db: number): void {
    for (const declaration of this.#common) this.define(db, declaration);
  }

  /**
   * Registers one function on the connection `db`, until that closes or replaces it.
   *
   * @throws {SqliteError} if SQLite rejects the function
   */
  define(db: number, declaration: SqlFunction): void {
    const { c } = this.#instance;
    const { call, step, inverse, value, end, forget } = this.#pointers;
    const { name, kind, arity, isDeterministic, isDirectOnly } = declaration;
    const flags = UTF8 | (isDeterministic ? DETERMINISTIC : 0) | (isDirectOnly ? DIRECT_ONLY : 0);
    const text = this.#instance.allocateText(name);
    const common = [db, text, arity, flags, this.#functions.add(declaration)] as const;
    const [xValue, xInverse] = kind === 'window' ? [value, inverse] : [0, 0];
    const code =
      kind === 'scalar'
        ? c.sqlite3_create_function_v2(...common, call, 0, 0, forget)
        : c.sqlite3_create_window_function(...common, step, end, xValue, xInverse, forget);
    c.free(text);
    if (code !== RESULT.ok) throw this.#instance.error(db, code);
  }

  #callbacks(): Record<keyof typeof SIGNATURES, Callback> {
    const read = (count: number, values: number): Value[] =>
      readArguments(this.#instance, { count, values });
    return {
      call: (context = 0, count = 0, values = 0) =>
        this.#answer(context, () => this.#functionOf(context).call(read(count, values))),
      step: (context = 0, count = 0, values = 0) =>
        this.#aggregate(context, (group) => {
          group.step(read(count, values));
          return null;
        }),
      inverse: (context = 0, count = 0, values = 0) =>
        this.#aggregate(context, (group) => {
          group.inverse(read(count, values));
          return null;
        }),
      value: (context = 0) => this.#aggregate(context, (group) => group.value()),
      end: (context = 0) => {
        this.#aggregate(context, (group) =>
          group.end === undefined ? group.value() : group.end(),
        );
        this.#groups.delete(this.#numberOf(context));
        return 0;
      },
      forget: (number = 0) => {
        this.#functions.delete(number);
        return 0;
      },
    };
  }

  #aggregate(context: number, act: (group: Aggregation) => Value): number {
    return this.#answer(context, () => {
      const number = this.#numberOf(context);
      try {
        return act(this.#groups.get(number) ?? FAILED);
      } catch (error) {
        this.#groups.set(number, FAILED);
        throw error;
      }
    });
  }

  /**
   * Returns the key in `#groups` for the group of rows that SQLite is now aggregating. The first
   * call for a group also creates its `Aggregation`.
   */
  #numberOf(context: number): number {
    const { c, heap } = this.#instance;
    const address = c.sqlite3_aggregate_context(context, 4);
    if (address === 0) throw new SqliteError(RESULT.nomem, 'out of memory');
    const known = heap.word(address);
    if (known !== 0) return known;
    // The number must be nonzero and fit in 32 bits.
    const number = (this.#groupsBegun++ % 0x7fff_ffff) + 1;
    heap.int32[address >> 2] = number;
    this.#groups.set(number, this.#functionOf(context).begin());
    return number;
  }

  #functionOf(context: number): SqlFunction {
    return this.#functions.get(this.#instance.c.sqlite3_user_data(context));
  }

  /** Passes the result of `compute`, or its error, to SQLite. */
  #answer(context: number, compute: () => Value): number {
    try {
      giveResult(this.#instance, context, compute());
    } catch (error) {
      const known = error instanceof SqliteError;
      giveError(this.#instance, context, known ? error : FAILURE);
      if (!known) throw error;
    }
    return 0;
  }
}
