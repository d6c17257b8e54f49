import { isDeepStrictEqual } from 'node:util';

import { QuorliteError } from '../../base/pure/errors.ts';
import type { GroupId } from '../../base/pure/ids.ts';
import { hexadecimal, type Random } from '../../base/pure/prng.ts';
import type { ReplicatedDatabase } from '../../database/requests/replicated-database.ts';
import { NO_BOUNDS } from '../../database/requests/request.ts';
import type { Work } from '../../sqlite/request/command.ts';
import { readTyped, type TypedResult } from '../../sqlite/result/typed-reader.ts';
import { type Change, workOf } from './ask.ts';
import { type NameRow, rowsAbout } from './name-rows.ts';
import { type Catalog, catalogOf, QUERIES, type Row } from './records.ts';
import { schemaOf } from './transitions.ts';

/** Timeout for reading the local copy of the catalog. */
export const READ_MS = 30_000;

const TABLES = "SELECT name FROM sqlite_schema WHERE type = 'table'";

/** The result of the last statement of a catalog change. */
export interface Changed {
  readonly rowsAffected: number;
  readonly rows: readonly Row[];
}

type TableName = keyof typeof QUERIES;

/** Reads the whole catalog in one transaction. */
export class CatalogReader {
  readonly #query: (work: Work) => Promise<Uint8Array>;
  /** The tables that the previous read found. Each is created when it is first needed. */
  #tables: readonly TableName[] = [];

  constructor(query: (work: Work) => Promise<Uint8Array>) {
    this.#query = query;
  }

  /** `main` has the stored `settings` until the catalog's first change. */
  async read(settings: string = '{}'): Promise<Catalog> {
    for (;;) {
      const asked = this.#tables;
      const [found = [], ...rows] = await this.select([
        [TABLES],
        ...asked.map((name): Change => [QUERIES[name]]),
      ]);
      const all = Object.keys(QUERIES) as TableName[];
      this.#tables = all.filter((name) => found.some((row) => row['name'] === name));
      if (isDeepStrictEqual(asked, this.#tables))
        return catalogOf(Object.fromEntries(asked.map((name, at) => [name, rows[at]])), settings);
    }
  }

  /** Whether the previous read has found a table. */
  has(table: TableName): boolean {
    return this.#tables.includes(table);
  }

  /** Returns the rows of each query. A table that does not exist has none. */
  async select(queries: readonly Change[]): Promise<readonly (readonly Row[])[]> {
    return readTyped(await this.#query(workOf(queries, true)), false).map((result) => {
      if (result.kind === 'done') return rowsOf(result);
      if (result.message.includes('no such table')) return [];
      throw new QuorliteError('corrupt', `Cannot read the system catalog: ${result.message}`);
    });
  }
}

/** Reads and changes the catalog, which is itself a replicated database. */
export class CatalogTable {
  readonly #catalog: ReplicatedDatabase;
  readonly #random: Random;
  readonly #reader: CatalogReader;
  readonly #settings: string;

  /** `settings` are those of `main` in an empty catalog. */
  constructor(catalog: ReplicatedDatabase, random: Random, settings: object = {}) {
    this.#settings = JSON.stringify(settings);
    this.#catalog = catalog;
    this.#random = random;
    const local = { ...NO_BOUNDS, level: 'none', timeoutMs: READ_MS, forward: false } as const;
    this.#reader = new CatalogReader(
      async (work) => (await catalog.query({ ...local, work })).body,
    );
  }

  /**
   * The index of the last catalog log entry applied on this node. A read that starts now sees at
   * least the changes up to this index.
   */
  get index(): number {
    return this.#catalog.status().appliedIndex;
  }

  /** Reads the local copy of the catalog. */
  read(): Promise<Catalog> {
    return this.#reader.read(this.#settings);
  }

  /** Runs a query on the local catalog. It has no rows if its table does not exist. */
  async select(...query: Change): Promise<readonly Row[]> {
    const [rows = []] = await this.#reader.select([query]);
    return rows;
  }

  /**
   * Runs a two-column query on the local catalog, and returns a map from the first column to the
   * second. The map is empty if the queried table does not exist.
   */
  async readPairs(...query: Change): Promise<ReadonlyMap<string, string>> {
    const rows = await this.select(...query);
    return new Map(rows.map((row) => Object.values(row).map(String) as [string, string]));
  }

  /** Returns the rows in `names` of the groups that have had `name`, and of `groups`. */
  async readNames(name: string | null, groups: readonly GroupId[]): Promise<readonly NameRow[]> {
    const [rows = []] = await this.#reader.select([rowsAbout(name, groups)]);
    return rows as unknown as readonly NameRow[];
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

  /** Executes statements in one transaction, at most once even if the request is retried. */
  async change(changes: readonly Change[], timeoutMs: number): Promise<Changed> {
    const client = hexadecimal(this.#random, 32);
    const schema = this.#reader.has('names') ? [] : schemaOf(this.#settings);
    const { body } = await this.#catalog.execute({
      work: workOf([...schema, ...changes], true),
      timeoutMs,
      forward: true,
      key: { client, number: 1, received: 0, since: this.index, digest: '' },
    });
    const result = readTyped(body, false).at(-1);
    if (result?.kind === 'done') return { rowsAffected: result.rowsAffected, rows: rowsOf(result) };
    const reason = result?.message ?? 'no result';
    throw new QuorliteError('sql', `Cannot change the system catalog: ${reason}`);
  }
}

function rowsOf({ columns, values }: Extract<TypedResult, { kind: 'done' }>): Row[] {
  const rows: Row[] = [];
  for (let at = 0; at < values.length;) {
    const row: Record<string, unknown> = {};
    for (const column of columns) row[column] = values[at++];
    rows.push(row);
  }
  return rows;
}
