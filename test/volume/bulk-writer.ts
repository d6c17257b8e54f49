/** A client that makes large commits on a `SmallSite`, and knows the answer to each. */

import assert from 'node:assert/strict';

import { isAcknowledged, send, write } from '../fault/sql.ts';
import { HOLDER, MIB, type SmallSite } from './small-site.ts';
import { sh } from './volume-test.ts';

/** A SQLite file on the volume, or a database that gets requests. */
export type Route = 'volume' | 'sql';

/** What a client learns. A `refused` commit must have had no effect. */
export type Told = 'done' | 'refused' | 'unknown';

const TABLES = ['CREATE TABLE done (id, rows)', 'CREATE TABLE bulk (id, data)'];

/** The ids of all commits, and whether `bulk` has exactly the rows of the last one. */
const CONTENT = `SELECT json_group_array(id), (SELECT count(*) FROM bulk) =
  coalesce((SELECT rows FROM done ORDER BY rowid DESC LIMIT 1), 0) FROM done`;

/** A row of 4000 bytes takes one page. */
const ROWS_PER_MIB = MIB / 4096;

const WRITE_MS = 30_000;
const READ_MS = 2000;

/** Each commit adds its id to `done`, and replaces the rows of `bulk`. */
export class BulkWriter {
  readonly #site: SmallSite;
  readonly #route: Route;
  readonly #told: Told[] = [];

  constructor(site: SmallSite, route: Route) {
    this.#site = site;
    this.#route = route;
  }

  /** Creates the tables, and waits until all nodes have them. */
  static async start(site: SmallSite, route: Route): Promise<BulkWriter> {
    const writer = new BulkWriter(site, route);
    if (route === 'volume') await writer.#runSqlite('PRAGMA journal_mode = WAL');
    assert.equal(await writer.#send(TABLES), 'done');
    for (const at of site.hosts) await writer.awaitCopy(at);
    if (route === 'sql') await writer.lead();
    return writer;
  }

  /** Makes `HOLDER` the leader of `main`. The other nodes lack the memory for a large request. */
  async lead(): Promise<void> {
    const url = `${this.#site.machines.url(HOLDER)}/leader?wait`;
    await this.#site.poll('the transfer', {
      ask: () => send(url, JSON.stringify({ id: `m${HOLDER}` }), WRITE_MS),
      fits: ({ status, text }) => status === 200 || text.includes('is the leader already'),
    });
  }

  /** Commits rows that do not compress. */
  async commit(mebibytes: number): Promise<Told> {
    const id = this.#told.push('unknown') - 1;
    const rows = mebibytes * ROWS_PER_MIB;
    const told = await this.#send([
      `INSERT INTO done VALUES (${id}, ${rows})`,
      'DELETE FROM bulk',
      `WITH n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n LIMIT ${rows})
        INSERT INTO bulk SELECT ${id}, randomblob(4000) FROM n`,
    ]);
    this.#told[id] = told;
    return told;
  }

  /** Waits until a node's own copy has each acknowledged commit. */
  async awaitCopy(at: number): Promise<void> {
    await this.#site.poll(`the commits on m${at}`, {
      ask: () => this.isOn(at),
      fits: (isThere) => isThere,
    });
  }

  /** Whether it has. @throws if it has a refused commit, or a part of one */
  async isOn(at: number): Promise<boolean> {
    const level = this.#route === 'volume' ? 'none&db=app' : 'none';
    const url = `${this.#site.machines.url(at)}/db/query?level=${level}&timeout=${READ_MS}ms`;
    const answer = await send(url, JSON.stringify([CONTENT]), 2 * READ_MS);
    if (!isAcknowledged(answer)) return false;
    const { results } = JSON.parse(answer.text) as { results: [{ values: [[string, number]] }] };
    const [[list, isWhole]] = results[0].values;
    const ids = JSON.parse(list) as number[];
    assert.equal(isWhole, 1, `m${at} has a part of a commit`);
    for (const id of ids) assert.notEqual(this.#told[id], 'refused', `m${at} has the commit ${id}`);
    return this.#told.every((told, id) => told !== 'done' || ids.includes(id));
  }

  /** Returns whether `HOLDER` counts a node as a copy of the data, or null if it does not say. */
  async isCounted(at: number): Promise<boolean | null> {
    const report = await this.#site.redundancyAt(HOLDER);
    const group = report?.groups.find(({ databases, volumes }) =>
      this.#route === 'volume' ? volumes.includes('data') : databases.includes('main'),
    );
    return group?.copies.flat().includes(`m${at}`) ?? null;
  }

  async #send(statements: readonly string[]): Promise<Told> {
    if (this.#route === 'sql') {
      const answer = await write(this.#site.machines.url(HOLDER), statements, WRITE_MS);
      if (isAcknowledged(answer)) return 'done';
      return answer.code === 'disk-full' ? 'refused' : 'unknown';
    }
    try {
      await this.#runSqlite(`BEGIN; ${statements.join('; ')}; COMMIT`);
      return 'done';
    } catch (error) {
      return String(error).includes('database or disk is full') ? 'refused' : 'unknown';
    }
  }

  #runSqlite(sql: string): Promise<string> {
    // While nothing is mounted, the folder must not get a database of its own.
    return sh(this.#site.machines.path(HOLDER, 'data'), `mountpoint -q .; sqlite3 app.db '${sql}'`);
  }
}
