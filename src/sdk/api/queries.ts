import type { CallOptions, QueryOptions } from './options.ts';
import type { AnyRow, Result } from './result.ts';
import { Sql, sql, type TemplateValue } from './sql.ts';
import type { Bindings } from './value.ts';

/** The parsed arguments of a call to `execute`, `query` or `get`. */
export interface QueryCall {
  readonly how: 'execute' | 'query';
  readonly statement: Sql;
  readonly options: QueryOptions;
}

/** Runs the statement that was passed to `execute`, `query` or `get`. Rejects on any error. */
export type RunQuery = (how: QueryCall['how'], given: QueryArguments) => Promise<Result>;

/** Arguments of a query method: a tagged template, an `sql` value, or SQL text with parameters. */
export type QueryArguments<Options = QueryOptions> =
  | readonly [strings: TemplateStringsArray, ...values: readonly TemplateValue[]]
  | readonly [statement: Sql, options?: Options]
  | readonly [text: string, parameters?: Bindings, options?: Options];

/**
 * The query methods shared by databases and transactions. A function that takes a `Queries` works
 * with both.
 *
 * In a template, each `${…}` is bound as a parameter, which prevents SQL injection.
 */
export class Queries {
  readonly #run: RunQuery;

  constructor(run: RunQuery) {
    this.#run = run;
  }

  /**
   * Runs a statement that writes.
   *
   * @throws {StatementError} if SQLite rejects the statement; nothing was changed
   * @throws {QuorliteError} `unknown-outcome` if the leader was lost before it responded
   *
   * @example
   * const { lastInsertRowid } = await db.execute`INSERT INTO city (name) VALUES (${'Oslo'})`;
   * await db.execute('UPDATE city SET population = ? WHERE id = ?', [709_000, lastInsertRowid]);
   */
  execute<Row = AnyRow>(...given: QueryArguments<CallOptions>): Promise<Result<Row>> {
    return this.#run('execute', given) as Promise<Result<Row>>;
  }

  /**
   * Runs a statement and returns its rows. The statement may also write, as in `INSERT …
   * RETURNING`. It is then replicated like any other write.
   *
   * @throws {StatementError} if SQLite rejects the statement
   *
   * @example
   * interface City {
   *   id: number;
   *   name: string;
   * }
   * const cities = await db.query<City>`SELECT id, name FROM city WHERE name > ${'M'}`;
   * const all = await db.query<City>('SELECT id, name FROM city', [], { level: 'linearizable' });
   */
  async query<Row = AnyRow>(...given: QueryArguments): Promise<Row[]> {
    const { rows } = await this.#run('query', given);
    return rows as Row[];
  }

  /**
   * Returns the first row, or undefined if there are no rows.
   *
   * @throws {StatementError} when SQLite refuses the statement
   *
   * @example
   * const city = await db.get<{ name: string }>`SELECT name FROM city WHERE id = ${1}`;
   */
  async get<Row = AnyRow>(...given: QueryArguments): Promise<Row | undefined> {
    const { rows } = await this.#run('query', given);
    return rows[0] as Row | undefined;
  }
}

/**
 * Converts the arguments of a query method to a statement and its options.
 *
 * @throws {QuorliteError} `invalid-request` when a value cannot be stored
 */
export function parseQueryCall(how: QueryCall['how'], given: QueryArguments): QueryCall {
  const [first] = given;
  if (typeof first === 'string') {
    const [, bindings, options = {}] = given as [string, Bindings?, QueryOptions?];
    return { how, statement: new Sql(first, bindings), options };
  }
  if (first instanceof Sql) {
    const [, options = {}] = given as [Sql, QueryOptions?];
    return { how, statement: first, options };
  }
  const [strings, ...values] = given as [TemplateStringsArray, ...TemplateValue[]];
  return { how, statement: sql(strings, ...values), options: {} };
}
