import { QuorliteError } from '../../../base/pure/errors.ts';
import type { BatchStatement, Quorlite } from '../../../sdk/api/quorlite.ts';
import { StatementError } from '../../../sdk/api/statement-error.ts';
import { type Consistency, isStrong } from '../key-value.ts';
import {
  type Committed,
  type Failure,
  type Item,
  OPERATIONS,
  PAGE,
  type Sets,
  VALUE_BYTES_MAX,
} from '../operations.ts';

const FORMAT = 1;
const NUMBERS = { integers: 'number' } as const;

/**
 * The schema of a chain's database. Inserting into the view `craq_abort` raises an error with the
 * inserted reason, which lets a SQL statement abort the transaction conditionally.
 */
const SCHEMA = [
  'CREATE TABLE IF NOT EXISTS craq_chains (format INTEGER PRIMARY KEY, count INTEGER NOT NULL)',
  `INSERT INTO craq_chains SELECT ${FORMAT}, 0 WHERE NOT EXISTS (SELECT 1 FROM craq_chains)`,
  `CREATE TABLE IF NOT EXISTS craq_objects
     (key TEXT PRIMARY KEY NOT NULL, version INTEGER NOT NULL, value BLOB)`,
  'CREATE VIEW IF NOT EXISTS craq_abort AS SELECT NULL AS reason',
  `CREATE TRIGGER IF NOT EXISTS craq_on_abort INSTEAD OF INSERT ON craq_abort
     BEGIN SELECT RAISE(ABORT, 'craq:' || new.reason); END`,
];

const FENCE = `INSERT INTO craq_abort SELECT 'moved' FROM craq_chains
  WHERE count NOT BETWEEN 1 AND ?`;
const COMPARE = `INSERT INTO craq_abort SELECT 'conflict'
  WHERE ifnull((SELECT version FROM craq_objects WHERE key = ?), 0) != ?`;
const CHECK = `INSERT INTO craq_abort SELECT iif(typeof(value) = 'text', value, 'too-large')
  FROM craq_objects
  WHERE key = ? AND (typeof(value) = 'text' OR length(value) > ${VALUE_BYTES_MAX})`;
const READ = `SELECT count, ?1 AS key, ifnull(version, 0) AS version, value
  FROM craq_chains LEFT JOIN craq_objects ON key = ?1`;
const LIST = `SELECT count, key, version, value FROM craq_chains LEFT JOIN craq_objects ON key IN (
  SELECT key FROM (
    SELECT key, sum(size) OVER (ORDER BY key) - size AS start FROM (
      SELECT key, ifnull(length(value), 0) AS size FROM craq_objects
      WHERE key > ? ORDER BY key LIMIT ${PAGE.items}))
  WHERE start < ${PAGE.bytes}) ORDER BY key`;

/** Options of a read: its consistency, and how many replication chains the client thinks exist. */
export interface View extends Consistency {
  /** The number of chains. */
  readonly count: number;
}

/**
 * Accesses the table that holds one chain's objects. A request fails with the code `moved` if the
 * client's count of chains is out of date, or if this chain is new and still receiving its keys.
 */
export class ChainTable {
  readonly #db: Quorlite;

  constructor(db: Quorlite) {
    this.#db = db;
  }

  async create(): Promise<void> {
    await this.#db.batch(SCHEMA);
  }

  /**
   * Returns the number of chains across which the keys are distributed. Each chain stores its own
   * copy of this number. Returns 0 if this chain is new and still receiving its keys.
   */
  async count(): Promise<number> {
    const options = { ...NUMBERS, level: 'linearizable' } as const;
    const row = await this.#db.get('SELECT format, count FROM craq_chains', [], options);
    if (row?.['format'] === FORMAT) return Number(row['count']);
    throw new QuorliteError(
      'wrong-version',
      'Cannot use the key-value tables: they were written by a newer version of quorlite',
    );
  }

  async raiseCount(count: number): Promise<void> {
    await this.#db.execute('UPDATE craq_chains SET count = max(count, ?)', [count]);
  }

  async transact({ compare, write, read }: Sets, count: number): Promise<Committed | Failure> {
    const statements: BatchStatement[] = [[FENCE, [count]]];
    for (const { key, version } of compare) statements.push([COMPARE, [key, version]]);
    for (const { kind, key, value } of write) {
      statements.push([upsert(OPERATIONS[kind].sql), [key, value]], [CHECK, [key]]);
    }
    for (const key of read) statements.push([READ, [key]]);
    try {
      const results = await this.#db.batch(statements, NUMBERS);
      const rows = results.flatMap((result) => result.rows as unknown as Item[]);
      const versions = rows.splice(0, write.length).map(({ version }) => version);
      return { versions, items: rows.map(itemOf) };
    } catch (error) {
      const [, reason] =
        (error instanceof StatementError ? /craq:([\w-]+)/.exec(error.message) : null) ?? [];
      if (reason === undefined) throw error;
      if (reason === 'moved') throw moved();
      return reason as Failure;
    }
  }

  async read(key: string, view: View): Promise<Item> {
    return (await this.#query(READ, key, view))[0] as Item;
  }

  page(after: string, view: View): Promise<Item[]> {
    return this.#query(LIST, after, view);
  }

  /**
   * Inserts objects that are moving here from another chain. Existing keys are left alone, so that
   * a delayed call cannot overwrite a newer version.
   */
  async adopt(items: readonly Item[]): Promise<void> {
    const text = 'INSERT OR IGNORE INTO craq_objects VALUES (?, ?, ?)';
    await this.#db.batch(items.map(({ key, version, value }) => [text, [key, version, value]]));
  }

  /** Deletes objects that have been copied to another chain. */
  async drop(items: readonly Item[]): Promise<void> {
    await this.#db.batch(items.map(({ key }) => ['DELETE FROM craq_objects WHERE key = ?', [key]]));
  }

  async #query(text: string, key: string, view: View): Promise<Item[]> {
    const level = isStrong(view) ? 'linearizable' : 'none';
    const rows = await this.#db
      .query(text, [key], { ...view, ...NUMBERS, level })
      .catch((error: unknown) => {
        // A lagging node may not have created the tables yet, so retry as a linearizable read.
        if (level !== 'none' || !(error instanceof StatementError)) throw error;
        return this.#db.query(text, [key], { ...NUMBERS, level: 'linearizable' });
      });
    const count = Number(rows[0]?.['count']);
    if (!(count >= 1 && count <= view.count)) throw moved();
    return (rows.filter((row) => row['key'] !== null) as unknown as Item[]).map(itemOf);
  }
}

function upsert(value: string): string {
  return `INSERT INTO craq_objects SELECT ?1, 1, ${value}
    FROM (SELECT (SELECT value FROM craq_objects WHERE key = ?1) AS old, ?2 AS given) WHERE true
    ON CONFLICT DO UPDATE SET version = version + 1, value = excluded.value RETURNING version`;
}

function itemOf({ key, version, value }: Item): Item {
  return { key, version, value: value && Buffer.from(value) };
}

function moved(): QuorliteError {
  return new QuorliteError(
    'moved',
    'Cannot access keys while they are being moved to a new replication chain. ' +
      'If the openKeyValue() call that began the move was interrupted, repeat that call',
  );
}
