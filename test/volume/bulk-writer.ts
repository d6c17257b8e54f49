/** A client that makes large commits on a `SmallSite`, and knows the answer to each. */

import assert from 'node:assert/strict';

import { CONSEQUENCES, knownCode } from '../../src/base/pure/error-table.ts';
import { type Answered, isAcknowledged, send, write } from '../fault/sql.ts';
import { HOLDER, MIB, type SmallSite } from './small-site.ts';

/** A SQLite file on the volume, or a database that gets requests. */
export type Route = 'volume' | 'sql';

/** What a client learns. A `refused` commit must have had no effect. */
export type Told = 'done' | 'refused' | 'unknown';

const TABLES = ['CREATE TABLE done (id, rows)', 'CREATE TABLE bulk (id, data)'];

/** The number of rows that the last commit has left in `bulk`. */
const LAST_ROWS = 'coalesce((SELECT rows FROM done ORDER BY rowid DESC LIMIT 1), 0)';

/** Gives a `Content` as JSON. */
export const CONTENT: string = `SELECT json_object('ids', json_group_array(id),
  'isWhole', (SELECT count(*) FROM bulk) = ${LAST_ROWS}) FROM done`;

/** The ids of all commits, and whether `bulk` has exactly the rows of the last one. */
export interface Content {
  readonly ids: readonly number[];
  readonly isWhole: number;
}

/** A row of 4000 bytes takes one page. */
export const ROWS_PER_MIB: number = MIB / 4096;

const WRITE_MS = 30_000;
const READ_MS = 2000;
const LOCK_MS = 2000;

/** A snapshot of 100 MiB can take a minute if the node has little memory and shares a core. */
const CATCH_UP_MS = 120_000;

/** Returns what a node's answer promises. */
export function toldBy(answer: Answered): Told {
  if (isAcknowledged(answer)) return 'done';
  // The error of a statement rolls its transaction back.
  if (answer.status === 200 && answer.code === '') return 'refused';
  const code = knownCode(answer.code);
  return code !== null && CONSEQUENCES[code].effect === 'none' ? 'refused' : 'unknown';
}

/** Returns a statement that adds rows to `bulk` which do not compress. */
export function fillOf(mebibytes: number): string {
  return `WITH n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n LIMIT ${mebibytes * ROWS_PER_MIB})
    INSERT INTO bulk SELECT i, randomblob(4000) FROM n`;
}

/** Each commit adds its id to `done`, and replaces the rows of `bulk`. */
export class BulkWriter {
  /** The name under which the nodes serve the data. */
  readonly database: string;
  readonly #site: SmallSite;
  readonly #route: Route;
  readonly #told: Told[] = [];

  constructor(site: SmallSite, route: Route) {
    this.database = route === 'volume' ? 'app' : 'main';
    this.#site = site;
    this.#route = route;
  }

  /** Creates the tables, and waits until all nodes have them. */
  static async start(site: SmallSite, route: Route): Promise<BulkWriter> {
    const writer = new BulkWriter(site, route);
    if (route === 'volume') assert.equal(await writer.run('PRAGMA journal_mode = WAL'), 'done');
    assert.equal(await writer.#send(TABLES, HOLDER), 'done');
    for (const at of site.hosts) await writer.awaitCopy(at);
    if (route === 'sql') await writer.lead();
    return writer;
  }

  /** The ids of the commits that were acknowledged so far. */
  get acknowledged(): number[] {
    return this.#told.flatMap((told, id) => (told === 'done' ? [id] : []));
  }

  /** Makes `HOLDER` the leader of `main`. The other nodes lack the memory for a large request. */
  async lead(): Promise<void> {
    const url = `${this.#site.machines.url(HOLDER)}/leader?wait`;
    await this.#site.poll('the transfer', {
      ask: () => send(url, JSON.stringify({ id: `m${HOLDER}` }), WRITE_MS),
      fits: ({ status, text }) => status === 200 || text.includes('is the leader already'),
    });
  }

  /** Commits rows that do not compress. A request goes to the machine `via`. */
  commit(mebibytes: number, via: number = HOLDER): Promise<Told> {
    const rows = String(mebibytes * ROWS_PER_MIB);
    return this.#record(rows, ['DELETE FROM bulk', fillOf(mebibytes)], via);
  }

  /** Commits only an id. */
  note(via: number): Promise<Told> {
    return this.#record(LAST_ROWS, [], via);
  }

  /** Runs a statement without an id. If it changes `bulk`, `isOn` can no longer be used. */
  async run(sql: string, via: number = HOLDER): Promise<Told> {
    if (this.#route === 'volume') return await this.#runSqlite(sql);
    const url = `${this.#site.machines.url(via)}/db/execute`;
    return toldBy(await send(url, JSON.stringify([sql]), WRITE_MS));
  }

  /** Waits until a node's own copy has each acknowledged commit. */
  async awaitCopy(at: number): Promise<void> {
    const question = { ask: () => this.isOn(at), fits: (isThere: boolean) => isThere };
    await this.#site.poll(`the commits on m${at}`, question, CATCH_UP_MS);
  }

  /** Whether it has. @throws as `holds` does */
  async isOn(at: number): Promise<boolean> {
    const content = await this.read(at, `level=none&db=${this.database}`);
    return content !== null && this.holds(content, this.acknowledged);
  }

  /** Waits until a node has each acknowledged commit, or `reporter` counts it as no copy. */
  async awaitHonestReport(at: number, reporter: number): Promise<void> {
    await this.#site.poll(`an honest report of m${reporter} on ${this.database} of m${at}`, {
      ask: async () => (await this.isOn(at)) || (await this.isCounted(at, reporter)) === false,
      fits: (isHonest) => isHonest,
    });
  }

  /** Returns null if a node does not answer the query with these parameters. */
  async read(at: number, parameters: string): Promise<Content | null> {
    const url = `${this.#site.machines.url(at)}/db/query?${parameters}&timeout=${READ_MS}ms`;
    const answer = await send(url, JSON.stringify([CONTENT]), 2 * READ_MS);
    if (!isAcknowledged(answer)) return null;
    const { results } = JSON.parse(answer.text) as { results: [{ values: [[string]] }] };
    return JSON.parse(results[0].values[0][0]) as Content;
  }

  /** Whether a copy has all `wanted` commits. @throws if it has a refused one, or a part of one */
  holds({ ids, isWhole }: Content, wanted: readonly number[]): boolean {
    const refused = ids.filter((id) => this.#told[id] === 'refused');
    const present = new Set(ids);
    assert.equal(isWhole, 1, `A copy of ${this.database} has a part of a commit`);
    assert.deepEqual(refused, [], `A copy of ${this.database} has refused commits`);
    assert.equal(present.size, ids.length, `A copy of ${this.database} has a commit twice`);
    return wanted.every((id) => present.has(id));
  }

  /** Returns whether `reporter` counts a node as a copy of the data, or null if it does not say. */
  async isCounted(at: number, reporter: number = HOLDER): Promise<boolean | null> {
    const report = await this.#site.redundancyAt(reporter);
    const group = report?.groups.find(({ databases, volumes }) =>
      this.#route === 'volume' ? volumes.includes('data') : databases.includes('main'),
    );
    return group?.copies.flat().includes(`m${at}`) ?? null;
  }

  /** `rows` is an expression for the size of `bulk` after the statements. */
  async #record(rows: string, statements: readonly string[], via: number): Promise<Told> {
    const id = this.#told.push('unknown') - 1;
    const told = await this.#send([`INSERT INTO done VALUES (${id}, ${rows})`, ...statements], via);
    this.#told[id] = told;
    return told;
  }

  async #send(statements: readonly string[], via: number): Promise<Told> {
    if (this.#route === 'volume')
      return await this.#runSqlite(`BEGIN IMMEDIATE; ${statements.join('; ')}; COMMIT`);
    return toldBy(await write(this.#site.machines.url(via), statements, WRITE_MS));
  }

  async #runSqlite(sql: string): Promise<Told> {
    const script = `sqlite3 -cmd '.timeout ${LOCK_MS}' app.db '${sql}'`;
    const { status, text } = await this.#site.runScript(script);
    if (status === 200) return 'done';
    return text.includes('database or disk is full') ? 'refused' : 'unknown';
  }
}
