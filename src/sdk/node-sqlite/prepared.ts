/** Runs a query, for a statement or a tag store. */

import type { Value } from '../../base/pure/value.ts';
import { releaseWith, type Resource } from '../driver/abandoned.ts';
import { END, Query } from '../driver/query.ts';
import { ARRAYS, BARE_OBJECTS, type RowFormat } from '../driver/rows.ts';
import { showMethods } from '../driver/values.ts';
import { invalidState, invalidValue } from './errors.ts';
import { beginTrace, endTrace, type Modes, type State } from './state.ts';
import type { StatementResultingChanges } from './types.ts';
import { IS_NODE_26, numberOf, READ_BIGINTS, READ_NUMBERS } from './values.ts';

/** A connection. Whatever refers to `database` keeps it from being closed as garbage. */
export interface Owner {
  readonly database: object;
  readonly state: State;
}

/** A query, and how it takes parameters and returns rows. */
export class Prepared {
  readonly query: Query;
  readonly state: State;
  modes: Readonly<Modes>;
  format: RowFormat;
  /** How many executions have begun. An iterator belongs to one. */
  executions = 0;
  readonly #database: object;
  /** Those of the latest execution. */
  #values: readonly Value[] = [];
  #isWatched = false;

  /** Prepares the first statement of `sql`, and ignores the rest. */
  constructor({ database, state }: Owner, sql: string, modes: Readonly<Modes>) {
    state.requireUsable();
    const query = Query.prepare(state.link, sql);
    if (query === null) throw invalidValue('The SQL query contains no statements.');
    this.query = query;
    this.state = state;
    this.modes = modes;
    this.format = formatOf(modes);
    this.#database = database;
  }

  /** Null if it is too long. */
  get expandedSql(): string | null {
    return this.query.expand(this.#values);
  }

  setMode(name: keyof Modes, isOn: boolean): void {
    this.modes = { ...this.modes, [name]: isOn };
    this.format = formatOf(this.modes);
  }

  requireAlive(): void {
    if (this.query.isFinalized) throw invalidState('statement has been finalized');
  }

  /** A callback may run any statement but the one that has called it. */
  requireIdle(): void {
    this.requireAlive();
    this.state.requireUsable();
    if (this.query.isStepping) throw invalidState('statement is already being executed');
  }

  run(values: readonly Value[]): StatementResultingChanges {
    const beganMs = this.#begin(values);
    this.query.run(values);
    const { connection } = this.state.link;
    const { changes } = connection;
    const result = this.modes.readBigInts
      ? { changes: BigInt(changes), lastInsertRowid: connection.lastInsertRowid }
      : { changes, lastInsertRowid: connection.lastInsertNumber };
    if (IS_NODE_26 && !this.modes.readBigInts && !Number.isSafeInteger(result.lastInsertRowid))
      numberOf(connection.lastInsertRowid);
    this.trace(beganMs);
    return result;
  }

  get(values: readonly Value[]): unknown {
    const beganMs = this.#begin(values);
    const row = this.query.get(values, this.format);
    this.trace(beganMs);
    return row;
  }

  all(values: readonly Value[]): unknown[] {
    const beganMs = this.#begin(values);
    const rows = this.query.all(values, this.format);
    this.trace(beganMs);
    return rows;
  }

  iterate(values: readonly Value[]): Iterator<unknown> {
    const beganMs = this.#begin(values);
    this.query.open(values);
    // An iterator that is dropped halfway keeps its read transaction, and is never evicted.
    if (!this.#isWatched) releaseWith(this, finalizerOf(this.query));
    this.#isWatched = true;
    return new StatementSyncIterator(this, beganMs);
  }

  /** Reports the end of the execution that began at `beganMs`, unless that is null. */
  trace(beganMs: number | null): void {
    if (beganMs !== null) endTrace(this.#database, this.expandedSql ?? this.query.sql, beganMs);
  }

  #begin(values: readonly Value[]): number | null {
    this.requireIdle();
    this.executions++;
    this.#values = values;
    return beginTrace();
  }
}

class StatementSyncIterator implements Iterator<unknown> {
  readonly #prepared: Prepared;
  readonly #execution: number;
  readonly #beganMs: number | null;
  #hasEnded = false;

  constructor(prepared: Prepared, beganMs: number | null) {
    this.#prepared = prepared;
    this.#execution = prepared.executions;
    this.#beganMs = beganMs;
  }

  next(): IteratorResult<unknown> {
    const prepared = this.#prepared;
    prepared.requireAlive();
    if (this.#hasEnded) return resultOf(true, null);
    prepared.requireIdle();
    if (this.#execution !== prepared.executions) throw invalidState('iterator was invalidated');
    try {
      const row = prepared.query.next(prepared.format);
      if (row !== END) return resultOf(false, row);
    } finally {
      this.#hasEnded = !prepared.query.isOpen;
    }
    prepared.trace(this.#beganMs);
    return resultOf(true, null);
  }

  return(): IteratorResult<unknown> {
    const prepared = this.#prepared;
    prepared.requireAlive();
    const isOpen = !this.#hasEnded && this.#execution === prepared.executions;
    if (isOpen) prepared.requireIdle();
    this.#hasEnded = true;
    if (isOpen) {
      prepared.query.stop();
      prepared.trace(this.#beganMs);
    }
    return resultOf(true, null);
  }
}

// `Iterator.prototype` makes it iterable, and gives it `map`, `toArray` and the others.
const ITERATOR = Object.getPrototypeOf(Object.getPrototypeOf([].values())) as object;
Object.setPrototypeOf(StatementSyncIterator.prototype, ITERATOR);
showMethods(StatementSyncIterator.prototype);

function finalizerOf(query: Query): Resource {
  return { release: () => query.finalize() };
}

function resultOf(done: boolean, value: unknown): IteratorResult<unknown> {
  return { __proto__: null, done, value } as IteratorResult<unknown>;
}

function formatOf({ returnArrays, readBigInts }: Readonly<Modes>): RowFormat {
  return {
    shape: returnArrays ? ARRAYS : BARE_OBJECTS,
    read: readBigInts ? READ_BIGINTS : READ_NUMBERS,
  };
}
