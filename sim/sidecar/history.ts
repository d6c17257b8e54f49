// Simulates three applications and their sidecars under a random sequence of writes and faults.

import assert from 'node:assert/strict';

import { WAITING } from '../../src/apps/sidecar/file/layout.ts';
import { scan, SCAN_START } from '../../src/apps/sidecar/rows/scan.ts';
import { messageOf, QuorliteError } from '../../src/base/pure/errors.ts';
import { below, Sfc32 } from '../../src/base/pure/prng.ts';
import { type Site, STEPS, World } from './world.ts';

const EVENTS = 500;
const KEYS = 8;
const INJECTED = 'injected failure';

const SCHEMA = `
  CREATE TABLE plain (id INTEGER PRIMARY KEY, v);
  CREATE TABLE pair (site, side, v, PRIMARY KEY (site, side)) WITHOUT ROWID;
  CREATE TABLE person (name TEXT COLLATE NOCASE PRIMARY KEY, mail UNIQUE, phone, edits DEFAULT 0);
  CREATE UNIQUE INDEX phones ON person (abs(phone)) WHERE phone > 2;
  CREATE TRIGGER counted AFTER UPDATE OF mail ON person
    BEGIN UPDATE person SET edits = edits + 1 WHERE name = NEW.name; END;
  CREATE TABLE pet (id INTEGER PRIMARY KEY,
    owner REFERENCES person ON DELETE CASCADE ON UPDATE CASCADE)`;

/**
 * Runs the simulation for a seed and returns how often each kind of fault occurred. Throws unless
 * all database files end up equal, including the file of a sidecar that joins at the end.
 *
 * Some runs check more. If clocks are accurate, each row of the table `plain` must end with the
 * value written last. If there is only one shard and its change history is never discarded, rows
 * that one statement writes to the table `pair` must become visible together.
 */
export async function runHistory(seed: number): Promise<ReadonlyMap<string, number>> {
  await using world = await World.start(seed % 3 === 0 ? 3 : 1);
  const history = new History(world, seed);
  await history.run();
  return history.counts;
}

/**
 * Asserts that no row is lost. Each row that exists according to the sidecar's metadata must be in
 * the application's table, or in the `WAITING` table of rows to be applied later.
 */
function requireNoRowMissing({ sidecar: { isReady, replica } }: Site): void {
  if (!isReady || !replica.checkSchema() || replica.log.backlog.rows > 0) return;
  const isWaiting = `SELECT 1 FROM ${WAITING} WHERE slot = ? AND key = ?`;
  for (const table of replica.tables.values())
    for (const key of scan(replica.file, table, SCAN_START).suspects)
      assert.ok(replica.file.number(isWaiting, table.tracked.slot, key), 'A row is missing');
}

class History {
  readonly counts = new Map<string, number>();
  readonly #world: World;
  readonly #random: Sfc32;
  readonly #has: Readonly<Record<'skew' | 'pruning' | 'migrations', boolean>>;
  /** The last value written to each row of the table `plain`. */
  readonly #expected = new Map<number, number>();
  /** Requests that were reported as timed out, but will still be delivered to the shard later. */
  readonly #late: (() => Promise<unknown>)[] = [];
  #isHealed = false;
  #serial = 0;

  constructor(world: World, seed: number) {
    this.#world = world;
    this.#random = new Sfc32(seed, 0);
    this.#has = {
      skew: this.#below(3) === 0,
      pruning: this.#below(2) === 0,
      migrations: this.#below(2) === 0,
    };
  }

  async run(): Promise<void> {
    const world = this.#world;
    const sites = [world.add(SCHEMA), world.add(SCHEMA), world.add()];
    await world.converge();
    for (const site of sites) this.#injectFailures(site);
    for (let event = 0; event < EVENTS; event++) {
      const site = this.#pick(sites);
      await this.#event(site).catch((error: unknown) => {
        if (!/injected|constraint failed/.test(messageOf(error))) throw error;
      });
      requireNoRowMissing(site);
      if (site.sidecar.applied.length === 1 && !this.#has.pruning)
        assert.deepEqual(
          site.rows('SELECT site FROM pair GROUP BY site HAVING count(*) = 1 OR min(v) < max(v)'),
          [],
        );
    }
    this.#isHealed = true;
    await world.converge();
    for (const deliver of this.#late) await deliver();
    for (const site of sites) site.crash();
    const fresh = world.add();
    await world.converge();
    if (sites.some(({ status }) => status.conflicts > 0)) this.#count('unique conflicts');
    if (!this.#has.skew)
      assert.deepEqual(
        new Map(fresh.rows('SELECT id, v FROM plain') as [number, number][]),
        this.#expected,
      );
  }

  async #event(site: Site): Promise<void> {
    const draw = this.#below(100);
    if (draw < 12) this.#writePlain(site);
    else if (draw < 35) this.#world.write(site, this.#statement(site));
    else if (draw < 37) {
      this.#count('crashes');
      site.crash();
    } else if (draw < 39 && this.#has.skew) {
      this.#count('clock jumps');
      site.skewMs = this.#below(20_000) - 10_000;
    } else if (draw < 45 && this.#has.migrations && site === this.#world.sites[0])
      this.#migrate(site);
    else if (draw < 47) await this.#late.shift()?.();
    else if (draw < 60) await site.step(...STEPS);
    else await site.step(this.#pick(STEPS));
  }

  #writePlain(site: Site): void {
    const id = this.#below(KEYS);
    if (this.#below(3) > 0) {
      const sql = `INSERT INTO plain (id, v) VALUES (${id}, ${++this.#serial})`;
      this.#world.write(site, `${sql} ON CONFLICT DO UPDATE SET v = excluded.v`);
      this.#expected.set(id, this.#serial);
    } else if (site.rows(`SELECT 1 FROM plain WHERE id = ${id}`).length > 0) {
      this.#world.write(site, `DELETE FROM plain WHERE id = ${id}`);
      this.#expected.delete(id);
    }
  }

  #statement(site: Site): string {
    const name = (): string => `'${'abcdeABCDE'.charAt(this.#below(10))}'`;
    const value = (): number => this.#below(KEYS);
    const policy = this.#pick(['ABORT', 'REPLACE', 'REPLACE', 'IGNORE']);
    const [at, serial] = [this.#world.sites.indexOf(site), ++this.#serial];
    return this.#pick([
      `REPLACE INTO pair VALUES (${at}, 'left', ${serial}), (${at}, 'right', ${serial})`,
      `INSERT OR ${policy} INTO person (name, mail, phone)
       VALUES (${name()}, ${value()}, ${value()})`,
      `INSERT INTO person (name, mail) VALUES (${name()}, ${value()}) ON CONFLICT DO NOTHING`,
      `UPDATE OR ${policy} person SET mail = ${value()} WHERE name = ${name()}`,
      `UPDATE OR ${policy} person SET name = ${name()}, phone = ${value()} WHERE name = ${name()}`,
      `DELETE FROM person WHERE name = ${name()}`,
      `REPLACE INTO pet VALUES (${value()}, ${name()})`,
    ]);
  }

  #migrate(site: Site): void {
    this.#count('migrations');
    const table = this.#pick(['plain', 'person']);
    const added = site
      .rows(`SELECT name FROM pragma_table_info('${table}') WHERE name GLOB 'x*'`)
      .flat();
    const name = `x${++this.#serial}`;
    const alter = `ALTER TABLE ${table}`;
    const choices = [
      `${alter} ADD ${name} DEFAULT ${this.#below(3)}`,
      `CREATE TABLE ${name} (id PRIMARY KEY); INSERT INTO ${name} VALUES (1)`,
    ];
    for (const old of added.map(String)) {
      // Never drop a renamed column (its name ends in "r"). The sidecar cannot handle a column that
      // is renamed and then dropped before the sidecar has noticed the rename.
      choices.push(
        old.endsWith('r') || this.#below(2) === 0
          ? `${alter} RENAME ${old} TO ${name}r`
          : `${alter} DROP ${old}`,
      );
      if (table === 'person') choices.push(`UPDATE person SET ${old} = ${this.#serial} + mail`);
    }
    this.#world.write(site, this.#pick(choices));
  }

  #injectFailures({ shards }: Site): void {
    const real = this.#world.shards;
    const happens = (what: string): boolean => {
      if (this.#isHealed || this.#below(12) > 0) return false;
      this.#count(what);
      return true;
    };
    const unknown = new QuorliteError('unknown-outcome', INJECTED);
    shards.execute = async (request) => {
      if (happens('late requests')) {
        // Deliver the request later, unless it is a schema change (only those use `json_each`). A
        // late schema change can stop the replication of a table until an operator resumes it.
        if (!Buffer.from(request.work).includes('json_each'))
          this.#late.push(() => real.execute(request));
        throw unknown;
      }
      const isLost = happens('lost replies');
      const reply = await real.execute(request);
      if (isLost) throw unknown;
      return reply;
    };
    shards.query = (request) =>
      happens('failed reads') ? Promise.reject(unknown) : real.query(request);
    shards.changes = (request) =>
      this.#has.pruning && happens('pruned streams')
        ? Promise.reject(new QuorliteError('not-kept', INJECTED))
        : real.changes(request);
  }

  #below(bound: number): number {
    return below(this.#random, bound);
  }

  #pick<T>(choices: readonly T[]): T {
    return choices[this.#below(choices.length)] as T;
  }

  #count(what: string): void {
    this.counts.set(what, (this.counts.get(what) ?? 0) + 1);
  }
}
