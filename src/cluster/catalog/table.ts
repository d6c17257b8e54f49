import { QuorliteError } from '../../base/pure/errors.ts';
import type { GroupId } from '../../base/pure/ids.ts';
import { hexadecimal, type Random } from '../../base/pure/prng.ts';
import type { ReplicatedDatabase } from '../../database/requests/replicated-database.ts';
import { NO_BOUNDS } from '../../database/requests/request.ts';
import type { RequestKey } from '../../sqlite/request/request-key.ts';
import { isFailureOfNode, readTyped } from '../../sqlite/result/typed-reader.ts';
import { type Change, workOf } from './ask.ts';
import { type NameRow, rowsAbout } from './name-rows.ts';
import { CatalogReader, rowsOf } from './reader.ts';
import type { Catalog, Row } from './records.ts';
import { TOUCHED } from './touched.ts';
import { schemaOf } from './transitions.ts';
import { USERS_TABLE } from './users-table.ts';

/** Timeout for reading the local copy of the catalog. */
export const READ_MS = 30_000;

/** The result of the last statement of a catalog change. */
export interface Changed {
  readonly rowsAffected: number;
  readonly rows: readonly Row[];
}

type NextKey = Pick<RequestKey, 'client' | 'number'>;

/** Reads and changes the catalog, which is itself a replicated database. */
export class CatalogTable {
  readonly #catalog: ReplicatedDatabase;
  readonly #random: Random;
  readonly #reader: CatalogReader;
  readonly #settings: string;
  /** Every node keeps the last reply of each client, so one that has its reply is used again. */
  readonly #unusedKeys: NextKey[] = [];
  #newest: { readonly index: number; readonly catalog: Catalog } | null = null;

  /** `settings` are those of `main` in an empty catalog. */
  constructor(catalog: ReplicatedDatabase, random: Random, settings: object = {}) {
    this.#settings = JSON.stringify(settings);
    this.#catalog = catalog;
    this.#random = random;
    const local = { ...NO_BOUNDS, level: 'none', timeoutMs: READ_MS, forward: false } as const;
    this.#reader = new CatalogReader(
      async (work) => (await catalog.query({ ...local, work })).body,
      this.#settings,
    );
  }

  /**
   * The index of the last catalog log entry applied on this node. A read that starts now sees at
   * least the changes up to this index.
   */
  get index(): number {
    return this.#catalog.status().appliedIndex;
  }

  /** The index of the state that a read sees now. A snapshot raises it before `index`. */
  get changedIndex(): number {
    return this.#catalog.status().changedIndex;
  }

  /** Reads the local copy of the catalog, if it has changed. One call may run at a time. */
  async read(): Promise<Catalog> {
    const index = this.changedIndex;
    if (this.#newest?.index !== index) this.#newest = { index, catalog: await this.#reader.read() };
    return this.#newest.catalog;
  }

  /** Whether the latest read has found a table. */
  has(table: string): boolean {
    return this.#reader.has(table);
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

  /**
   * Executes statements in one transaction, at most once even if the request is retried.
   *
   * @throws {QuorliteError} `sql` only if SQLite has refused a statement, as for a constraint
   */
  async change(changes: readonly Change[], timeoutMs: number): Promise<Changed> {
    const { client, number } = this.#unusedKeys.pop() ?? this.#firstKey();
    const { body } = await this.#catalog.execute({
      work: workOf([...this.#missingSchema(), ...changes], true),
      timeoutMs,
      forward: true,
      key: { client, number, received: number, since: this.index, digest: '' },
    });
    this.#unusedKeys.push({ client, number: number + 1 });
    const result = readTyped(body, false).at(-1);
    if (result?.kind === 'done') return { rowsAffected: result.rowsAffected, rows: rowsOf(result) };
    const reason = result?.message ?? 'no result';
    const code = result !== undefined && isFailureOfNode(result) ? 'unavailable' : 'sql';
    throw new QuorliteError(code, `Cannot change the system catalog: ${reason}`);
  }

  #firstKey(): NextKey {
    return { client: hexadecimal(this.#random, 32), number: 1 };
  }

  #missingSchema(): readonly Change[] {
    const reader = this.#reader;
    if (reader.has('touched')) return [];
    const touched = reader.has('operations') ? [USERS_TABLE, ...TOUCHED] : [];
    return [...(reader.has('names') ? [] : schemaOf(this.#settings)), ...touched];
  }
}
