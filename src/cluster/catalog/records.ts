import { QuorliteError } from '../../base/pure/errors.ts';
import { hexadecimal, type Random } from '../../base/pure/prng.ts';
import type { ReplicatedDatabase } from '../../database/requests/replicated-database.ts';
import { NO_BOUNDS } from '../../database/requests/request.ts';
import type { Member } from '../../replication/raft/config.ts';
import type { Work } from '../../sqlite/request/command.ts';
import { type DatabaseSettings, DEFAULT_SETTINGS } from '../../sqlite/request/database-settings.ts';
import { readTyped, type TypedResult } from '../../sqlite/result/typed-reader.ts';
import { type Change, workOf } from './ask.ts';
import { MAIN } from './names.ts';

/** Timeout for reading the local copy of the catalog. */
export const READ_MS = 30_000;

/** The catalog's record of a database. */
export interface DatabaseRecord {
  /** The id of the database's replication group. Ids are never reused. */
  readonly id: number;
  /** The database name, or null while the database is being created. */
  readonly name: string | null;
  /** The initial members of the replication group. Empty if one node creates the group alone. */
  readonly founders: readonly Member[];
  /**
   * Identifies the node that is creating the database, by the id of that node's data directory. The
   * value is null once the database has been created, and '' if the creation was aborted.
   */
  readonly maker: string | null;
  /** The id of an existing database to replace once this one has been created; null if none. */
  readonly replaces: number | null;
  readonly settings: DatabaseSettings;
  /** When the last automatic `PRAGMA optimize` started, in Unix milliseconds; null if unknown. */
  readonly optimizedMs: number | null;
  /** When the last automatic vacuum started, in Unix milliseconds; null if unknown. */
  readonly vacuumedMs: number | null;
}

/** The list of databases in the catalog at one point in time. */
export interface Records {
  readonly databases: readonly DatabaseRecord[];
  /** The highest database id assigned so far. */
  readonly newestId: number;
}

/** The result of the last statement of a catalog change. */
export interface Changed {
  readonly rowsAffected: number;
  readonly lastInsertRowid: number;
  /** The values of the rows that the statement returned, flattened in row order. */
  readonly values: readonly unknown[];
}

/** The catalog record of `main`, which is the only database of a new cluster. */
export const INITIAL_DATABASE: DatabaseRecord = {
  id: 1,
  name: MAIN,
  founders: [],
  maker: null,
  replaces: null,
  settings: DEFAULT_SETTINGS,
  optimizedMs: null,
  vacuumedMs: null,
};

/** The list of databases to assume while the catalog is still empty: only `main` exists. */
const MAIN_ONLY: Records = {
  databases: [INITIAL_DATABASE],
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

/**
 * An SQL expression for the settings of a new database. It copies the settings of the database
 * whose id is the parameter ?1. If there is no such database, it yields '{}' (all defaults).
 */
export const SETTINGS = `ifnull(
  (SELECT json_remove(settings, '$.chain.restartEpoch') FROM databases WHERE id = ?1), '{}')`;

/**
 * SQL for the settings of a forked database. The sinks (destinations for changed rows) are not
 * copied, because their receivers expect changes from only one database.
 */
export const FORKED_SETTINGS: string = `json_remove(${SETTINGS}, '$.sinks')`;

/** The query that lists all databases in the catalog. Parse its result with `recordsIn`. */
export const READ_RECORDS: Work = workOf([[READ]], true);

/**
 * Reads and changes the list of the cluster's databases. The list is a table in the catalog, which
 * is itself a replicated database.
 */
export class CatalogTable {
  readonly #catalog: ReplicatedDatabase;
  readonly #random: Random;

  constructor(catalog: ReplicatedDatabase, random: Random) {
    this.#catalog = catalog;
    this.#random = random;
  }

  /**
   * The index of the last catalog log entry applied on this node. A read that starts now sees at
   * least the changes up to this index.
   */
  get index(): number {
    return this.#catalog.status().appliedIndex;
  }

  /** Reads the database records from the local copy of the catalog. */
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

  /**
   * Runs a two-column query on the local catalog, and returns a map from the first column to the
   * second. The map is empty if the queried table does not exist.
   */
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
        `Cannot read the system catalog: ${result?.message ?? 'no result'}`,
      );
    }
    const { values } = result;
    for (let at = 0; at < values.length; at += 2)
      pairs.set(String(values[at]), String(values[at + 1]));
    return pairs;
  }

  /**
   * Saves the local catalog to disk with a checkpoint. After a restart, this node can then read the
   * catalog even if no other node is reachable. Returns false on failure, for example if the disk
   * is full or another checkpoint is running.
   */
  async persist(): Promise<boolean> {
    const { changedIndex } = this.#catalog.status();
    return (await this.#catalog.checkpoint()) >= changedIndex;
  }

  /** Resolves when this node has applied all catalog changes committed before the call. */
  caughtUp(timeoutMs: number): Promise<void> {
    return this.#catalog.caughtUp(timeoutMs);
  }

  /**
   * Executes statements in one transaction, at most once even if the request is retried.
   *
   * @throws {QuorliteError} `name-taken` if the change would give two databases the same name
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
      values: result.values,
    };
  }
}

/** Parses the result of `READ_RECORDS`, the query that lists all databases in the catalog. */
export function recordsIn(body: Uint8Array): Records {
  const [result] = readTyped(body, false);
  if (result?.kind === 'done') return recordsOf(result.values);
  const reason = result?.message ?? 'no result';
  if (reason.includes('no such table')) return MAIN_ONLY;
  throw new QuorliteError('corrupt', `Cannot read the system catalog: ${reason}`);
}

function recordsOf(values: readonly unknown[]): Records {
  const databases: DatabaseRecord[] = [];
  for (let at = 0; at < values.length; at += COLUMNS) {
    const row = values.slice(at, at + COLUMNS) as Row;
    const [id, name, founders, maker, replaces, settings, optimizedMs, vacuumedMs] = row;
    databases.push({
      id,
      name,
      founders: JSON.parse(founders) as Member[],
      maker,
      replaces,
      // Do not validate the settings: a newer quorlite may have stored some that are unknown here.
      settings: settingsOf(JSON.parse(settings) as Partial<DatabaseSettings>),
      optimizedMs,
      vacuumedMs,
    });
  }
  return { databases, newestId: Number(values[COLUMNS - 1] ?? 1) };
}

/**
 * Fills in the default settings. If any sinks (destinations for changed rows) are configured, also
 * turns on `changes`, the setting that records changed rows.
 */
export function settingsOf(given: Partial<DatabaseSettings>): DatabaseSettings {
  const settings = { ...DEFAULT_SETTINGS, ...given };
  const changes = settings.changes || Object.keys(settings.sinks).length > 0;
  return { ...settings, changes };
}

function errorOf(result: TypedResult | undefined): QuorliteError {
  if (result?.kind === 'error' && result.code === 'SQLITE_CONSTRAINT_UNIQUE')
    return new QuorliteError('name-taken', 'another database already has this name');
  const reason = result?.kind === 'error' ? result.message : 'no result';
  return new QuorliteError('sql', `Cannot change the system catalog: ${reason}`);
}
