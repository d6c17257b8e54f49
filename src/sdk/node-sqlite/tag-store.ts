import type { Value } from '../../base/pure/value.ts';
import { showMethods } from '../driver/values.ts';
import { isInt32, mustBe } from './arguments.ts';
import { illegalConstructor, invalidType, invalidValue, outOfRange } from './errors.ts';
import { type Owner, Prepared } from './prepared.ts';
import type { StatementResultingChanges } from './types.ts';
import { toParameter } from './values.ts';

const CAPACITY_DEFAULT = 1000;

/** See `SQLTagStore` in types.ts. */
export class SQLTagStore {
  /** It follows its database through `close` and `open`. */
  readonly #ownerNow: () => Owner;
  readonly #database: object;
  readonly #capacity: number;
  /** By their SQL. The first has been unused longest. */
  readonly #statements = new Map<string, Prepared>();

  constructor(ownerNow: () => Owner, capacity: unknown = CAPACITY_DEFAULT) {
    if (typeof ownerNow !== 'function') throw illegalConstructor();
    this.#ownerNow = ownerNow;
    this.#database = ownerNow().database;
    const refusal = (): Error => mustBe('maxSize', 'a positive integer');
    if (typeof capacity !== 'number') throw refusal();
    if (!isInt32(capacity) || capacity <= 0) throw outOfRange(refusal().message);
    this.#capacity = capacity;
  }

  get capacity(): number {
    return this.#capacity;
  }

  get db(): object {
    return this.#database;
  }

  get size(): number {
    return this.#statements.size;
  }

  run(parts: unknown, ...given: unknown[]): StatementResultingChanges {
    return this.#prepare(parts, given.length).run(valuesOf(given));
  }

  get(parts: unknown, ...given: unknown[]): unknown {
    return this.#prepare(parts, given.length).get(valuesOf(given));
  }

  all(parts: unknown, ...given: unknown[]): unknown[] {
    return this.#prepare(parts, given.length).all(valuesOf(given));
  }

  iterate(parts: unknown, ...given: unknown[]): Iterator<unknown> {
    return this.#prepare(parts, given.length).iterate(valuesOf(given));
  }

  clear(): void {
    this.#statements.clear();
  }

  #prepare(parts: unknown, count: number): Prepared {
    const owner = this.#ownerNow();
    const sql = sqlOf(parts, count);
    const statements = this.#statements;
    let prepared = statements.get(sql);
    statements.delete(sql);
    if (prepared === undefined || prepared.query.isFinalized)
      prepared = new Prepared(owner, sql, owner.state.modes);
    statements.set(sql, prepared);
    const [oldest] = statements.size > this.#capacity ? statements.keys() : [];
    if (oldest !== undefined) statements.delete(oldest);
    if (prepared.query.parameterNames.length === count) return prepared;
    throw invalidValue('SQLite parameters must be bound using template literal placeholders.');
  }
}

showMethods(SQLTagStore.prototype);

function sqlOf(parts: unknown, count: number): string {
  if (!Array.isArray(parts))
    throw invalidType('First argument must be an array of strings (template literal).');
  let sql = '';
  for (const [at, part] of (parts as unknown[]).entries()) {
    if (typeof part !== 'string') throw invalidType('Template literal parts must be strings.');
    sql += at < count ? `${part}?` : part;
  }
  return sql;
}

function valuesOf(given: readonly unknown[]): Value[] {
  return given.map((value, at) => toParameter(value, at));
}
