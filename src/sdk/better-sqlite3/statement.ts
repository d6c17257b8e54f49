import type { Value } from '../../base/pure/value.ts';
import { END, Query } from '../driver/query.ts';
import { ARRAYS, OBJECTS, type RowFormat, setOwn, type Shape } from '../driver/rows.ts';
import { showMethods } from '../driver/values.ts';
import { switchOf } from './arguments.ts';
import { expandedSql } from './expanded-sql.ts';
import { copyOf, Parameters } from './parameters.ts';
import { State } from './state.ts';
import type { ColumnDefinition, RunResult } from './types.ts';
import { READ_BIGINTS, READ_NUMBERS } from './values.ts';

/** As in the original. Each open iterator keeps a statement in SQLite's heap. */
const ITERATORS_MAX = 65_535;

/** What may follow a statement: white space, semicolons and comments. */
const NOTHING = /[\t-\r ;]+|--[^\n]*|\/\*.*?(?:\*\/|$)/gsy;

/** What a statement is prepared from. A `pragma` counts as one that returns rows. */
export interface Source {
  readonly database: object;
  readonly sql: string;
  readonly use: 'any' | 'pragma' | 'explain';
}

/** See `PreparedStatement` in types.ts. */
export class Statement {
  readonly reader: boolean;
  readonly readonly: boolean;
  readonly source: string;
  readonly database: object;
  readonly #state: State;
  readonly #query: Query;
  readonly #parameters: Parameters;
  #format: RowFormat;
  /** The values that `bind` has set. */
  #bound: readonly Value[] | null;
  #isIterated = false;

  constructor(state: State, source: Source) {
    if (!(state instanceof State))
      throw new TypeError('Statements can only be constructed by the db.prepare() method');
    if (source.use === 'pragma') state.requireWritable();
    else state.requireReadable();
    const query = prepareOne(state, source.sql);
    this.reader = query.hasColumns || source.use === 'pragma';
    this.readonly = query.isReadOnly;
    this.source = source.sql;
    this.database = source.database;
    this.#state = state;
    this.#query = query;
    this.#parameters = new Parameters(query.parameterNames);
    this.#format = { shape: OBJECTS, read: state.hasBigints ? READ_BIGINTS : READ_NUMBERS };
    this.#bound = source.use === 'explain' ? [] : null;
  }

  get busy(): boolean {
    return this.#isIterated && this.#state.link.isOpen;
  }

  run(...given: unknown[]): RunResult {
    const state = this.#state;
    const { connection } = state.link;
    state.requireReadable();
    this.#requireUnused();
    state.requireWritable();
    const values = this.#valuesOf(given);
    if (state.logger !== null) state.log(expandedSql(this.#query, values));
    const before = connection.isLost ? 0 : connection.totalChanges;
    this.#query.run(values);
    const hasBigints = this.#format.read === READ_BIGINTS;
    return {
      // SQLite keeps the count of an earlier statement if this one is no INSERT, UPDATE or DELETE.
      changes: connection.totalChanges === before ? 0 : connection.changes,
      lastInsertRowid: hasBigints ? connection.lastInsertRowid : connection.lastInsertNumber,
    };
  }

  get(...given: unknown[]): unknown {
    const values = this.#valuesToRead(given);
    if (this.#state.logger !== null) this.#state.log(expandedSql(this.#query, values));
    return this.#query.get(values, this.#format);
  }

  all(...given: unknown[]): unknown[] {
    const values = this.#valuesToRead(given);
    if (this.#state.logger !== null) this.#state.log(expandedSql(this.#query, values));
    return this.#query.all(values, this.#format);
  }

  iterate(...given: unknown[]): IterableIterator<unknown> {
    const state = this.#state;
    const query = this.#query;
    const values = this.#valuesToRead(given);
    if (state.iterators === ITERATORS_MAX)
      throw new RangeError('Too many active database iterators');
    const logged = state.logger === null ? null : expandedSql(query, values);
    query.open(values);
    this.#isIterated = true;
    state.iterators++;
    const onEnd = (): void => {
      this.#isIterated = false;
      state.iterators--;
    };
    return new StatementIterator(this, { state, query, format: this.#format, logged, onEnd });
  }

  bind(...given: unknown[]): this {
    if (this.#bound !== null)
      throw new TypeError('The bind() method can only be invoked once per statement object');
    this.#state.requireReadable();
    this.#requireUnused();
    this.#bound = copyOf(this.#parameters.match(given));
    return this;
  }

  pluck(...given: unknown[]): this {
    return this.#setShape('pluck', FIRST_VALUES, given);
  }

  expand(...given: unknown[]): this {
    return this.#setShape('expand', BY_TABLE, given);
  }

  raw(...given: unknown[]): this {
    return this.#setShape('raw', ARRAYS, given);
  }

  safeIntegers(...given: unknown[]): this {
    this.#state.requireNoCallback();
    this.#requireUnused();
    const read = switchOf(given) ? READ_BIGINTS : READ_NUMBERS;
    this.#format = { shape: this.#format.shape, read };
    return this;
  }

  columns(): ColumnDefinition[] {
    this.#requireRows('columns');
    this.#state.requireReadable();
    return this.#query
      .origins()
      .map(({ name, column, table, database, type }) => ({ name, column, table, database, type }));
  }

  toString(): string {
    if (this.#bound === null || this.#query.isFinalized) return this.source;
    return expandedSql(this.#query, this.#bound);
  }

  #valuesToRead(given: readonly unknown[]): readonly Value[] {
    if (!this.reader) throw new TypeError('This statement does not return data. Use run() instead');
    this.#state.requireReadable();
    this.#requireUnused();
    return this.#valuesOf(given);
  }

  #valuesOf(given: readonly unknown[]): readonly Value[] {
    if (this.#bound === null) {
      const values = this.#parameters.match(given);
      // A getter among the arguments may have closed the connection, or begun an iteration.
      if (values !== given) {
        this.#state.requireReadable();
        this.#requireUnused();
      }
      return values;
    }
    if (given.length > 0) throw new TypeError('This statement already has bound parameters');
    return this.#bound;
  }

  #setShape(method: string, shape: Shape, given: readonly unknown[]): this {
    this.#requireRows(method);
    this.#state.requireNoCallback();
    this.#requireUnused();
    const { read } = this.#format;
    if (switchOf(given)) this.#format = { shape, read };
    else if (this.#format.shape === shape) this.#format = { shape: OBJECTS, read };
    return this;
  }

  #requireRows(method: string): void {
    if (!this.reader)
      throw new TypeError(`The ${method}() method is only for statements that return data`);
  }

  #requireUnused(): void {
    if (this.#isIterated) throw new TypeError('This statement is busy executing a query');
  }
}

interface Iteration {
  readonly state: State;
  readonly query: Query;
  readonly format: RowFormat;
  /** What the logger gets before the first row. */
  logged: string | null;
  readonly onEnd: () => void;
}

class StatementIterator implements IterableIterator<unknown> {
  readonly statement: Statement;
  readonly #iteration: Iteration;
  #hasEnded = false;

  constructor(statement: Statement, iteration: Iteration) {
    if (!(statement instanceof Statement)) throw new TypeError('Disabled constructor');
    this.statement = statement;
    this.#iteration = iteration;
  }

  next(): IteratorResult<unknown> {
    const { state, query, format, logged } = this.#iteration;
    state.requireNoCallback();
    if (this.#hasEnded) return this.return();
    try {
      this.#iteration.logged = null;
      if (logged !== null) state.log(logged);
      const value = query.next(format);
      return value === END ? this.return() : { value, done: false };
    } catch (error) {
      this.return();
      throw error;
    }
  }

  return(): IteratorResult<unknown> {
    const { state, query, onEnd } = this.#iteration;
    state.requireNoCallback();
    if (!this.#hasEnded) {
      this.#hasEnded = true;
      onEnd();
      query.stop();
    }
    return { value: undefined, done: true };
  }

  [Symbol.iterator](): this {
    return this;
  }
}

showMethods(Statement.prototype);
showMethods(StatementIterator.prototype);

const FIRST_VALUES: Shape = () => (statement, read) => read(statement, 0);

/** Expressions are under `$`. */
const BY_TABLE: Shape =
  ({ columns }) =>
  (statement, read) => {
    const row: Record<string, object> = {};
    columns.forEach(({ name, table }, at) => {
      const key = table ?? '$';
      if (!Object.hasOwn(row, key)) setOwn(row, key, {});
      setOwn(row[key] as object, name, read(statement, at));
    });
    return row;
  };

function prepareOne({ link }: State, sql: string): Query {
  const query = Query.prepare(link, sql);
  if (query === null) throw new RangeError('The supplied SQL string contains no statements');
  if (query.sql.length === sql.length) return query;
  // SQLite ends the text at a NUL character.
  const [rest = ''] = sql.slice(query.sql.length).split('\0', 1);
  if (rest.replaceAll(NOTHING, '') === '') return query;
  query.finalize();
  throw new RangeError('The supplied SQL string contains more than one statement');
}
