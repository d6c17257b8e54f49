import type { Value } from '../../base/pure/value.ts';
import { showMethods } from '../driver/values.ts';
import { flag, text } from './arguments.ts';
import { coded, illegalConstructor, invalidValue } from './errors.ts';
import { Parameters } from './parameters.ts';
import { Prepared } from './prepared.ts';
import type { Modes } from './state.ts';
import type { StatementColumnMetadata, StatementResultingChanges } from './types.ts';

/** See https://www.sqlite.org/c3ref/c_stmtstatus_counter.html. */
const COUNTERS = new Map([
  ['fullscanStep', 1],
  ['sort', 2],
  ['autoindex', 3],
  ['vmStep', 4],
  ['reprepare', 5],
  ['run', 6],
  ['filterMiss', 7],
  ['filterHit', 8],
  ['memused', 99],
]);

/** See `StatementSync` in types.ts. */
export class StatementSync {
  readonly #prepared: Prepared;
  readonly #parameters: Parameters;

  constructor(prepared: Prepared) {
    if (!(prepared instanceof Prepared)) throw illegalConstructor();
    this.#prepared = prepared;
    this.#parameters = new Parameters(prepared.query.parameterNames);
  }

  get sourceSQL(): string {
    // SQLite ends the text at a NUL character.
    return this.#alive().query.sql.replace(/\0.*/s, '');
  }

  get expandedSQL(): string {
    const sql = this.#alive().expandedSql;
    if (sql !== null) return sql;
    throw coded(new Error('Expanded SQL text would exceed configured limits'), 'ERR_SQLITE_ERROR');
  }

  run(...given: unknown[]): StatementResultingChanges {
    return this.#prepared.run(this.#valuesOf(given));
  }

  get(...given: unknown[]): unknown {
    return this.#prepared.get(this.#valuesOf(given));
  }

  all(...given: unknown[]): unknown[] {
    return this.#prepared.all(this.#valuesOf(given));
  }

  iterate(...given: unknown[]): Iterator<unknown> {
    return this.#prepared.iterate(this.#valuesOf(given));
  }

  columns(): StatementColumnMetadata[] {
    const origins = this.#alive().query.origins();
    return origins.map(({ column, database, name, table, type }) => {
      return { __proto__: null, column, database, name, table, type };
    });
  }

  stat(counter: unknown): number {
    const { query } = this.#alive();
    const code = COUNTERS.get(text(counter, 'counter'));
    if (code !== undefined) return query.counter(code);
    throw invalidValue('The "counter" argument is not a valid statistic name.');
  }

  resetStats(): void {
    this.#alive().query.resetCounters();
  }

  setAllowBareNamedParameters(isOn: unknown): void {
    this.#set('allowBareNamedParameters', isOn, 'allowBareNamedParameters');
  }

  setAllowUnknownNamedParameters(isOn: unknown): void {
    this.#set('allowUnknownNamedParameters', isOn, 'enabled');
  }

  setReadBigInts(isOn: unknown): void {
    this.#set('readBigInts', isOn, 'readBigInts');
  }

  setReturnArrays(isOn: unknown): void {
    this.#set('returnArrays', isOn, 'returnArrays');
  }

  close(): void {
    const { query } = this.#alive();
    if (query.isOpen) this.#prepared.requireIdle();
    query.finalize();
  }

  [Symbol.dispose](): void {
    if (!this.#prepared.query.isFinalized) this.close();
  }

  #valuesOf(given: readonly unknown[]): Value[] {
    return this.#parameters.match(given, this.#alive().modes);
  }

  #set(mode: keyof Modes, value: unknown, argument: string): void {
    this.#alive().setMode(mode, flag(value, argument));
  }

  #alive(): Prepared {
    this.#prepared.requireAlive();
    return this.#prepared;
  }
}

showMethods(StatementSync.prototype);
