/**
 * A statement of an application. Its counterpart in SQLite's heap is either in an execution, or in
 * the list of idle statements, or has been evicted and is prepared again at its next use.
 */

import { assert, must } from '../../base/pure/assert.ts';
import type { Value } from '../../base/pure/value.ts';
import type { Origin, Statement } from '../../sqlite/wasm/statement.ts';
import type { Resource } from './abandoned.ts';
import { IdlePlace } from './idle-statements.ts';
import type { Link } from './link.ts';
import type { ReadRow, RowFormat, Shape } from './rows.ts';

/** What `Query.next` returns after the last row. */
export const END: unique symbol = Symbol('end');

/** The codes of the counters that grow; see https://www.sqlite.org/c3ref/c_stmtstatus_counter.html. */
const COUNTERS = [1, 2, 3, 4, 5, 6, 7, 8];

/** The methods throw what the application must get. None may be called once `isFinalized`. */
export class Query implements Resource {
  /** The text up to the end of the statement. */
  readonly sql: string;
  readonly parameterNames: readonly (string | null)[];
  readonly isReadOnly: boolean;
  readonly hasColumns: boolean;
  /** Whether a call is running the statement. Only `expand` may be called then. */
  isStepping = false;
  /** Whether an execution has begun, and has not ended. */
  isOpen = false;
  readonly #link: Link;
  readonly #place = new IdlePlace(() => this.#evict());
  #generation: number;
  #statement: Statement | null = null;
  /** `#readRow` is valid for this shape, and until SQLite prepares the statement again. */
  #shape: Shape | null = null;
  #renewals = 0;
  #readRow: ReadRow = () => null;
  /** What must be added to the `COUNTERS` of `#statement`. */
  #counted: readonly number[] = [];

  /** Prepares the first statement of `sql`. Returns null if there is none. */
  static prepare(link: Link, sql: string): Query | null {
    return link.call(() => {
      const { statement, end } = link.prepare(sql, 0);
      return statement === null ? null : new Query(link, sql.slice(0, end), statement);
    });
  }

  constructor(link: Link, sql: string, statement: Statement) {
    this.#link = link;
    this.#generation = link.generation;
    this.sql = sql;
    this.parameterNames = statement.parameterNames;
    this.isReadOnly = statement.isReadOnly;
    this.hasColumns = statement.columnCount > 0;
    this.#adopt(statement);
  }

  get isFinalized(): boolean {
    return this.#generation !== this.#link.generation;
  }

  /** Runs the statement up to its first row. */
  run(values: readonly Value[]): void {
    const statement = this.#begin(values);
    try {
      this.#link.store.step(statement);
      this.#end(statement);
    } catch (error) {
      throw this.#fail(error);
    }
  }

  /** Returns the first row, or undefined. */
  get(values: readonly Value[], { shape, read }: RowFormat): unknown {
    const statement = this.#begin(values);
    try {
      const hasRow = this.#link.store.step(statement);
      const row = hasRow ? this.#reader(statement, shape)(statement, read) : undefined;
      this.#end(statement);
      return row;
    } catch (error) {
      throw this.#fail(error);
    }
  }

  all(values: readonly Value[], { shape, read }: RowFormat): unknown[] {
    const { store } = this.#link;
    const statement = this.#begin(values);
    try {
      const rows: unknown[] = [];
      if (store.step(statement)) {
        const readRow = this.#reader(statement, shape);
        do rows.push(readRow(statement, read));
        while (store.step(statement));
      }
      this.#end(statement);
      return rows;
    } catch (error) {
      throw this.#fail(error);
    }
  }

  /** Begins an execution whose rows `next` returns. The next execution ends it, or `stop`. */
  open(values: readonly Value[]): void {
    this.#begin(values);
    this.isStepping = false;
  }

  /** Returns the next row of the open execution. That ends with an error, or with `END`. */
  next({ shape, read }: RowFormat): unknown {
    const statement = must(this.#statement, () => 'An open query has no statement');
    this.#link.enter();
    this.isStepping = true;
    try {
      if (!this.#link.store.step(statement)) {
        this.#end(statement);
        return END;
      }
      this.#link.leave();
      this.isStepping = false;
      return this.#reader(statement, shape)(statement, read);
    } catch (error) {
      throw this.#fail(error);
    }
  }

  /** Ends the open execution, if there is one. That commits what it has written. */
  stop(): void {
    if (!this.isOpen) return;
    const statement = must(this.#statement, () => 'An open query has no statement');
    this.#link.enter();
    this.isStepping = true;
    try {
      this.#end(statement);
    } catch (error) {
      throw this.#fail(error);
    }
  }

  /**
   * Returns the SQL with values in place of the parameters, or null if that is too long. They are
   * those of the open execution, or else `values`.
   */
  expand(values: readonly Value[]): string | null {
    return this.#link.call(() => {
      const statement = this.#prepared();
      if (this.isOpen) return statement.expandedSql;
      statement.bind(values);
      const sql = statement.expandedSql;
      // This frees large values.
      statement.reset();
      return sql;
    });
  }

  origins(): Origin[] {
    return this.#link.call(() => this.#prepared().origins);
  }

  /** Reads a counter of `sqlite3_stmt_status`. */
  counter(code: number): number {
    const counted = this.#counted[COUNTERS.indexOf(code)] ?? 0;
    return counted + this.#link.call(() => this.#prepared().counter(code));
  }

  resetCounters(): void {
    const statement = this.#link.call(() => this.#prepared());
    this.#counted = COUNTERS.map((code) => -statement.counter(code));
  }

  finalize(): void {
    this.#link.call(() => this.release());
  }

  release(): void {
    this.#generation = -1;
    this.isStepping = true;
    try {
      if (this.isOpen && this.#statement !== null) this.#link.store.reset(this.#statement);
    } finally {
      this.isOpen = false;
      this.isStepping = false;
      this.#place.leave();
      this.#free();
    }
  }

  #begin(values: readonly Value[]): Statement {
    if (this.isOpen) this.stop();
    this.#link.enter();
    try {
      const statement = this.#prepared();
      this.#place.leave();
      this.isOpen = true;
      this.isStepping = true;
      statement.bind(values);
      return statement;
    } catch (error) {
      throw this.#fail(error);
    }
  }

  #end(statement: Statement): void {
    try {
      this.#link.store.reset(statement);
    } finally {
      this.isOpen = false;
      this.isStepping = false;
      this.#place.join();
    }
    this.#link.leave();
  }

  /** Ends the execution after `error`. If that fails to commit, its error matters more. */
  #fail(error: unknown): unknown {
    try {
      if (this.isOpen && this.#statement !== null) this.#end(this.#statement);
    } catch (later) {
      return this.#link.failure(later);
    }
    return this.#link.failure(error);
  }

  #reader(statement: Statement, shape: Shape): ReadRow {
    const { renewals } = statement;
    if (shape !== this.#shape || renewals !== this.#renewals) {
      this.#readRow = shape(statement);
      this.#shape = shape;
      this.#renewals = renewals;
    }
    return this.#readRow;
  }

  #prepared(): Statement {
    assert(!this.isFinalized, () => 'A finalized query was used');
    if (this.#statement !== null) return this.#statement;
    const { statement } = this.#link.prepare(this.sql, 0);
    return this.#adopt(must(statement, () => 'A query has lost its statement'));
  }

  #adopt(statement: Statement): Statement {
    this.#statement = statement;
    this.#shape = null;
    this.#link.queries.add(this);
    this.#place.bytes = statement.heapBytes;
    this.#place.join();
    return statement;
  }

  #evict(): void {
    const statement = must(this.#statement, () => 'An idle query has no statement');
    if (!this.#link.connection.isLost)
      this.#counted = COUNTERS.map(
        (code, at) => statement.counter(code) + (this.#counted[at] ?? 0),
      );
    this.#free();
  }

  #free(): void {
    this.#statement?.finalize();
    this.#statement = null;
    this.#link.queries.delete(this);
  }
}
