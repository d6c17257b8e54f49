import { QuorliteError } from '../base/errors.ts';
import { hexadecimal, type Random } from '../base/prng.ts';
import type { Work } from '../command/command.ts';
import { type DatabaseSettings, DEFAULT_SETTINGS } from '../command/database-settings.ts';
import type { Database } from '../db/database.ts';
import { NO_BOUNDS } from '../db/request.ts';
import { type Member, PLAIN_ROLE } from '../raft/config.ts';
import { readTyped, type TypedResult } from '../result/typed-reader.ts';
import { type Change, workOf } from './ask.ts';
import { MAIN } from './names.ts';

/** To read what this node has, which needs nobody else. */
export const READ_MS = 30_000;

/** What the catalog says of a database. */
export interface DatabaseRecord {
  /** Its group's number. It is never given to another one. */
  readonly id: number;
  /** Null while it is being made. */
  readonly name: string | null;
  /** Who founds the group; empty when one node does, or has done that. */
  readonly founders: readonly Member[];
  /** While it is being made: the incarnation of the node that does, and whom it will replace. */
  readonly maker: string | null;
  readonly replaces: number | null;
  readonly settings: DatabaseSettings;
  /** When that was last begun, milliseconds since 1970; null: it is not known. */
  readonly optimizedMs: number | null;
  readonly vacuumedMs: number | null;
}

/** The databases as of one entry of the catalog. */
export interface Records {
  readonly databases: readonly DatabaseRecord[];
  /** No database had a larger number until now. */
  readonly newestId: number;
}

/** What a change of the catalog did; of its last statement. */
export interface Changed {
  readonly rowsAffected: number;
  readonly lastInsertRowid: number;
}

/** What is there as long as nobody has made another one. */
export const ONLY: DatabaseRecord = {
  id: 1,
  name: MAIN,
  founders: [],
  maker: null,
  replaces: null,
  settings: DEFAULT_SETTINGS,
  optimizedMs: null,
  vacuumedMs: null,
};

/** As long as nobody has changed it, the catalog is empty. */
const MAIN_ONLY: Records = {
  databases: [ONLY],
  newestId: 1,
};

const SCHEMA = [
  `CREATE TABLE IF NOT EXISTS databases (
     id INTEGER PRIMARY KEY AUTOINCREMENT,
     name TEXT UNIQUE,
     founders TEXT NOT NULL DEFAULT '[]',
     maker TEXT,
     replaces INTEGER,
     settings TEXT NOT NULL DEFAULT '{}',
     optimized INTEGER NOT NULL DEFAULT (unixepoch() * 1000),
     vacuumed INTEGER NOT NULL DEFAULT (unixepoch() * 1000)
   ) STRICT`,
  'CREATE TABLE IF NOT EXISTS departures (id INTEGER PRIMARY KEY, incarnation TEXT NOT NULL)',
  `INSERT INTO databases(id, name) SELECT 1, '${MAIN}' WHERE NOT EXISTS (SELECT 1 FROM databases)`,
];

const COLUMNS = 9;
const READ = `SELECT id, name, founders, maker, replaces, settings, optimized, vacuumed,
                (SELECT seq FROM sqlite_sequence WHERE name = 'databases')
              FROM databases ORDER BY name`;

type Row = [
  id: number,
  name: string | null,
  founders: string,
  maker: string | null,
  replaces: number | null,
  settings: string,
  optimizedMs: number,
  vacuumedMs: number,
  newestId: number,
];

/** The settings that a new database begins with: those of the database ?1, or the defaults. */
export const SETTINGS = `ifnull(
  (SELECT json_remove(settings, '$.chain.restartEpoch') FROM databases WHERE id = ?1), '{}')`;

/** The same without sinks: their receivers expect the changes of one database. */
export const FORKED_SETTINGS: string = `json_remove(${SETTINGS}, '$.sinks')`;

/** What to ask the catalog for `recordsIn`. */
export const READ_RECORDS: Work = workOf([[READ]], true);

/** Reads and changes the table of databases in the catalog, which is a database like any other. */
export class CatalogTable {
  readonly #catalog: Database;
  readonly #random: Random;

  constructor(catalog: Database, random: Random) {
    this.#catalog = catalog;
    this.#random = random;
  }

  /** The last entry that a read from now on will see. */
  get index(): number {
    return this.#catalog.status().appliedIndex;
  }

  /** What this node has now. */
  async read(): Promise<Records> {
    const { body } = await this.#catalog.query({
      ...NO_BOUNDS,
      level: 'none',
      work: READ_RECORDS,
      timeoutMs: READ_MS,
      forward: false,
    });
    return recordsIn(body);
  }

  /** The rows of a query with two columns, as this node has them now; none without its table. */
  async readPairs(sql: string): Promise<ReadonlyMap<string, string>> {
    const { body } = await this.#catalog.query({
      ...NO_BOUNDS,
      level: 'none',
      work: workOf([[sql]], true),
      timeoutMs: READ_MS,
      forward: false,
    });
    const [result] = readTyped(body, false);
    const pairs = new Map<string, string>();
    if (result?.kind !== 'done') {
      if (result?.message.includes('no such table') === true) return pairs;
      throw new QuorliteError(
        'corrupt',
        `Cannot read the catalog: ${result?.message ?? 'no result'}`,
      );
    }
    const { values } = result;
    for (let at = 0; at < values.length; at += 2)
      pairs.set(String(values[at]), String(values[at + 1]));
    return pairs;
  }

  /** Makes durable what this node has: it begins with that when it starts without the others. */
  async persist(): Promise<void> {
    await this.#catalog.compact();
  }

  /** Resolves when this node has everything that was committed by now. */
  caughtUp(timeoutMs: number): Promise<void> {
    return this.#catalog.caughtUp(timeoutMs);
  }

  /**
   * Executes statements together, once, however often they have to be sent.
   *
   * @throws {QuorliteError} `name-taken`
   */
  async change(changes: readonly Change[], timeoutMs: number): Promise<Changed> {
    const statements = [...SCHEMA.map((sql): Change => [sql]), ...changes];
    const { body } = await this.#catalog.execute({
      work: workOf(statements, true),
      timeoutMs,
      forward: true,
      key: {
        client: hexadecimal(this.#random, 32),
        number: 1,
        received: 0,
        since: this.index,
        digest: '',
      },
    });
    const result = readTyped(body, false).at(-1);
    if (result?.kind !== 'done') throw errorOf(result);
    return {
      rowsAffected: result.rowsAffected,
      lastInsertRowid: Number(result.lastInsertRowid),
    };
  }
}

/** Reads what the catalog answers to `READ_RECORDS`. */
export function recordsIn(body: Uint8Array): Records {
  const [result] = readTyped(body, false);
  if (result?.kind === 'done') return recordsOf(result.values);
  const reason = result?.message ?? 'no result';
  if (reason.includes('no such table')) return MAIN_ONLY;
  throw new QuorliteError('corrupt', `Cannot read the catalog: ${reason}`);
}

function recordsOf(values: readonly unknown[]): Records {
  const databases: DatabaseRecord[] = [];
  for (let at = 0; at < values.length; at += COLUMNS) {
    const row = values.slice(at, at + COLUMNS) as Row;
    const [id, name, founders, maker, replaces, settings, optimizedMs, vacuumedMs] = row;
    databases.push({
      id,
      name,
      // Older nodes know no roles.
      founders: (JSON.parse(founders) as Member[]).map((one) => ({ ...PLAIN_ROLE, ...one })),
      maker,
      replaces,
      // A newer node may know more of them.
      settings: settingsOf(JSON.parse(settings) as Partial<DatabaseSettings>),
      optimizedMs,
      vacuumedMs,
    });
  }
  return { databases, newestId: Number(values[COLUMNS - 1] ?? 1) };
}

/** A database with sinks keeps its changes. */
function settingsOf(given: Partial<DatabaseSettings>): DatabaseSettings {
  const settings = { ...DEFAULT_SETTINGS, ...given };
  const changes = settings.changes || Object.keys(settings.sinks).length > 0;
  return { ...settings, changes };
}

function errorOf(result: TypedResult | undefined): QuorliteError {
  if (result?.kind === 'error' && result.code === 'SQLITE_CONSTRAINT_UNIQUE')
    return new QuorliteError('name-taken', 'another database has this name already');
  const reason = result?.kind === 'error' ? result.message : 'no result';
  return new QuorliteError('sql', `Cannot change the catalog: ${reason}`);
}
