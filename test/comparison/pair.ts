import { compare, type Difference } from './compare.ts';
import { type ApiClient, type ApiRequest, dataRequest } from './request.ts';

/** Lists the schema objects that the generated requests can change. */
const OBJECTS = `
  SELECT type, name, sql FROM sqlite_master WHERE name NOT LIKE 'sqlite%' ORDER BY 2`;

/**
 * For each table, generates a SELECT that returns all its rows. Values are formatted as SQL
 * literals with `quote()`, so that their types are visible. REAL values are returned as they are,
 * because their literals differ between SQLite versions.
 */
const DUMPS = `
  SELECT format('SELECT %s FROM %s ORDER BY 1', group_concat(replace(
    'CASE typeof("*") WHEN ''real'' THEN "*" ELSE quote("*") END', '*', c.name)), m.name)
  FROM sqlite_master m JOIN pragma_table_info(m.name) c
  WHERE m.type = 'table' AND m.name NOT LIKE 'sqlite%' GROUP BY m.name ORDER BY m.name`;

/**
 * Statements that give quorlite and rqlite the same last rowid and change count. This is needed
 * because a statement that changes no rows can report the values left by an earlier one.
 */
const SAME_NUMBERS = [
  'CREATE TABLE IF NOT EXISTS first(id INTEGER PRIMARY KEY)',
  'REPLACE INTO first VALUES (1)',
];

/** The rows of a result. */
type Rows = readonly (readonly string[])[];

/** A quorlite node and an rqlite node that receive the same requests. */
export class Pair {
  readonly #ours: ApiClient;
  readonly #theirs: ApiClient;

  constructor(ours: ApiClient, theirs: ApiClient) {
    this.#ours = ours;
    this.#theirs = theirs;
  }

  /**
   * Sends a request to the quorlite node and to the rqlite node. Returns the differences between
   * their responses and between their database contents.
   */
  async ask(request: ApiRequest): Promise<readonly Difference[]> {
    const [ours, theirs] = await Promise.all([this.#ours.ask(request), this.#theirs.ask(request)]);
    const answers = { ours, theirs };
    const found = compare(request, answers);
    if (request.method !== 'POST' || request.target.startsWith('/db/query')) return found;
    const [our, their] = await Promise.all([contentOf(this.#ours), contentOf(this.#theirs)]);
    if (our === their) return found;
    return [...found, { request, answers, at: CONTENT, ours: our, theirs: their, statement: null }];
  }

  /** Empties both databases. */
  async clear(): Promise<void> {
    await Promise.all([this.#ours, this.#theirs].map(clear));
  }
}

/** The value of `Difference.at` when the database contents differ. */
export const CONTENT = 'content';

async function clear(client: ApiClient): Promise<void> {
  // Roll back first, because rqlite keeps a transaction open if the client did not end it.
  await send(client, '/db/execute', ['ROLLBACK', ...SAME_NUMBERS]);
  const [objects = []] = await send(client, '/db/query', [OBJECTS]);
  const drops = objects
    .toSorted(([left = ''], [right = '']) => (left < right ? 1 : -1))
    .map(([type = '', name = '']) => `DROP ${type} IF EXISTS ${name}`);
  if (drops.length > 0) await send(client, '/db/execute', drops);
}

async function contentOf(client: ApiClient): Promise<string> {
  const [dumps = []] = await send(client, '/db/query', [DUMPS]);
  return JSON.stringify(await send(client, '/db/query', [OBJECTS, ...dumps.flat()]));
}

async function send(
  client: ApiClient,
  target: string,
  texts: readonly string[],
): Promise<readonly Rows[]> {
  const statements = texts.map((sql) => ({ sql, parameters: [] }));
  const { body } = await client.ask(dataRequest(target, statements));
  const { results } = JSON.parse(body) as { readonly results: readonly { values?: Rows }[] };
  return results.map(({ values = [] }) => values);
}
