import { HranaError } from './error.ts';
import { idOf, type JsonObject, textOf } from './json.ts';

/**
 * Maximum number of SQL statements that a client may store. This is enough for libSQL's client,
 * which stores up to 30 per stream or 100 per connection.
 */
const TEXTS_MAX = 128;

/**
 * Maximum total length of stored SQL. Over HTTP, the stored SQL is encoded in a session token that
 * the client sends with every request, so the limit must be small.
 */
const LENGTH_MAX = 262_144;

/** SQL texts that a client has stored under ids of its own choice. */
export class StoredTexts {
  readonly #texts = new Map<number, string>();
  #length = 0;

  get entries(): readonly (readonly [id: number, sql: string])[] {
    return [...this.#texts];
  }

  /** Returns an independent copy. */
  copy(): StoredTexts {
    const copy = new StoredTexts();
    for (const [id, sql] of this.#texts) copy.store(id, sql);
    return copy;
  }

  /** Executes a `store_sql` or `close_sql` request. */
  change({ type, sql_id: id, sql }: JsonObject): void {
    if (type === 'store_sql') this.store(idOf(id, 'sql_id'), textOf(sql, 'sql'));
    else this.close(idOf(id, 'sql_id'));
  }

  /** Stores an SQL statement under `id`. @throws {HranaError} if the store is full */
  store(id: number, sql: string): void {
    this.close(id);
    if (this.#texts.size >= TEXTS_MAX || this.#length + sql.length > LENGTH_MAX) {
      const limit = `${TEXTS_MAX} SQL statements or ${LENGTH_MAX} characters`;
      throw new HranaError(
        'SQL_STORE_FULL',
        `Cannot store more than ${limit}; remove some with close_sql`,
      );
    }
    this.#texts.set(id, sql);
    this.#length += sql.length;
  }

  /** Removes the SQL statement stored under `id`, if there is one. */
  close(id: number): void {
    this.#length -= this.#texts.get(id)?.length ?? 0;
    this.#texts.delete(id);
  }

  /** Returns the SQL of a request: its `sql` field, or the text stored under its `sql_id`. */
  of({ sql, sql_id: id }: JsonObject): string {
    if (sql !== undefined && sql !== null) return textOf(sql, 'sql');
    const stored = this.#texts.get(idOf(id, 'sql_id'));
    if (stored !== undefined) return stored;
    throw new HranaError('SQL_STORE_NOT_FOUND', `No SQL is stored under sql_id ${String(id)}`);
  }
}
