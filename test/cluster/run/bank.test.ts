// Tier: long
// Guards data: an application meets kills, pauses and changes of leader.

/**
 * A bank books each transfer in its main database and in an attached one, through both drivers,
 * while its nodes are killed, paused and lose their leadership. A client writes over HTTP too,
 * so that transactions lose their locks. `FAULTS` sets the number of faults in each test, and
 * `PROPERTY_SEED` selects others.
 */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setTimeout as delay } from 'node:timers/promises';

import { below, Sfc32 } from '../../../src/base/pure/prng.ts';
import { repetitions } from '../../soak.ts';
import { until } from '../nodes.ts';
import { poll } from '../poll.ts';
import { Machines } from './machines.ts';

/** The three kinds of fault take turns. */
const FAULTS = Number(process.env['FAULTS'] ?? repetitions({ usual: 3, soak: 6 }));
/** On a loaded machine, three nodes and their applications can take minutes to start. */
const PATIENCE_MS = 240_000;
/** The pause between attempts to reach an application that does not run. */
const POLL_MS = 100;
const ALL = [0, 1, 2];
const DATABASES = ['app', 'audit'];
const DRIVERS = ['better-sqlite3', 'node:sqlite'];

/** No constraint stops a transfer that is booked twice. The index soon has several pages. */
const schemaOf = (schema: string): string => `
  CREATE TABLE IF NOT EXISTS ${schema}.transfer (id, amount, note);
  CREATE INDEX IF NOT EXISTS ${schema}.by_note ON transfer (note);
  CREATE TABLE IF NOT EXISTS ${schema}.account AS
    SELECT -1 AS sign, 0 AS balance UNION SELECT 1, 0;`;

/** How often a transfer may be in each database. Any other outcome is a failure. */
const COUNTS = {
  acknowledged: [1],
  SQLITE_BUSY: [0],
  SQLITE_IOERR: [0],
  SQLITE_IOERR_FSYNC: [0, 1],
  unanswered: [0, 1],
};

for (const active of ['one', 'all']) {
  test(`a bank with an attached database keeps its books, with --active ${active}`, async (t) => {
    await using machines = await Machines.make(3);
    const flags = ['--active', active];
    const random = new Sfc32(Number(process.env['PROPERTY_SEED'] ?? 1), 0);
    machines.startAll(flags);
    const bank = new Bank(machines);
    try {
      await bank.progress();
      for (let count = 0; count < FAULTS; count++) {
        const at = below(random, 3) === 0 ? below(random, 3) : bank.latest;
        if (count % 3 === 0) await changeLeader(machines, DATABASES[count % 2]);
        else if (count % 3 === 1) await pause(machines, at, bank);
        else {
          await machines.kill(at);
          machines.start(at, flags);
        }
        await bank.progress();
      }
    } finally {
      await bank.stop();
    }
    await bank.audit();
    t.diagnostic(`${FAULTS} faults: ${JSON.stringify(bank.tally)}`);
  });
}

async function changeLeader(machines: Machines, database: string): Promise<void> {
  const url = `${machines.url(0)}/leader?wait&db=${database}`;
  await poll('another leader', async () => (await fetch(url, { method: 'POST' })).ok || null);
}

/** Pauses a node until the others work without it. */
async function pause(machines: Machines, at: number, bank: Bank): Promise<void> {
  machines.programs[at].signal('SIGSTOP');
  await bank.transfers().finally(() => machines.programs[at].signal('SIGCONT'));
}

/** Runs in the application. Returns the outcome, or null if it could not open its databases. */
async function transfer({ Database, require, state }, { id, driver, schema }) {
  if (state[driver] === undefined) {
    const Driver = driver === 'node:sqlite' ? require(driver).DatabaseSync : Database;
    try {
      const opened = new Driver('app.db', { timeout: 2000 });
      opened.exec(`ATTACH 'audit.db' AS audit; ${schema}`);
      state[driver] = opened;
    } catch {
      return null;
    }
  }
  const db = state[driver];
  try {
    db.exec('BEGIN IMMEDIATE');
    for (const name of ['main', 'audit'])
      db.exec(`INSERT INTO ${name}.transfer VALUES (${id}, ${id}, hex(randomblob(100)));
        UPDATE ${name}.account SET balance = balance + sign * ${id}`);
    // Most faults then find a transaction open.
    await require('node:timers/promises').setTimeout(50);
    db.exec('COMMIT');
    return 'acknowledged';
  } catch ({ code, errcode, message }) {
    if (db.inTransaction ?? db.isTransaction) db.exec('ROLLBACK');
    const names = { 5: 'SQLITE_BUSY', 10: 'SQLITE_IOERR', 1034: 'SQLITE_IOERR_FSYNC' };
    return errcode === undefined ? code : (names[errcode] ?? message);
  }
}

/** The clients of the bank, and what they have been told. */
class Bank {
  readonly tally: Record<string, number> = {};
  /** The machine that has acknowledged the latest transfer. */
  latest = 0;
  readonly #machines: Machines;
  readonly #told: { id: number; outcome: string; databases: readonly string[] }[] = [];
  readonly #clients: Promise<unknown>;
  #id = 0;
  #transfers = 0;
  #isStopped = false;

  constructor(machines: Machines) {
    this.#machines = machines;
    const tellers = ALL.map((at) => this.#runTeller(at));
    this.#clients = Promise.all([...tellers, ...DATABASES.map((name) => this.#runWriter(name))]);
  }

  /** Waits until all nodes are ready, and the bank works. */
  async progress(): Promise<void> {
    for (const at of ALL) {
      const ask = () => fetch(`${this.#machines.url(at)}/readyz`).catch(() => null);
      await poll(`node ${at}`, async () => (await ask())?.ok || null, PATIENCE_MS);
    }
    await this.transfers();
  }

  /** Waits until each driver has booked more transfers. */
  async transfers(): Promise<void> {
    for (const driver of DRIVERS) {
      const count = (): number => this.tally[`${driver} acknowledged`] ?? 0;
      const goal = count() + 2;
      await until(`transfers through ${driver}`, () => count() >= goal || null, PATIENCE_MS);
    }
  }

  async stop(): Promise<void> {
    this.#isStopped = true;
    await this.#clients;
  }

  async audit(): Promise<void> {
    await using client = this.#machines.client();
    for (const name of DATABASES) {
      const database = client.database(name);
      const [check] = await database.query('PRAGMA integrity_check');
      assert.equal(check.integrity_check, 'ok');
      const rows = await database.query('SELECT id, amount FROM transfer');
      const byId = Map.groupBy(rows, ({ id }) => id);
      for (const { id, outcome, databases } of this.#told) {
        if (!databases.includes(name)) continue;
        const count = byId.get(id)?.length ?? 0;
        assert.ok(COUNTS[outcome]?.includes(count), `${name} has ${id} ${count} times: ${outcome}`);
      }
      const sum = rows.reduce((total, { amount }) => total + amount, 0);
      const [from, to] = await database.query('SELECT balance FROM account ORDER BY sign');
      assert.deepEqual([from.balance, to.balance], [-sum, sum]);
    }
  }

  async #runTeller(at: number): Promise<void> {
    const schema = schemaOf('main') + schemaOf('audit');
    for (let turn = 0; !this.#isStopped; turn++) {
      const id = ++this.#id;
      const driver = DRIVERS[turn % 2];
      const outcome = await this.#machines
        .call(at, transfer, { id, driver, schema })
        .catch(outcomeOf);
      if (outcome === 'acknowledged') this.latest = at;
      if (outcome === null)
        await this.#nextTransfer(
          async () => (await this.#machines.pid(at)) ?? delay(POLL_MS, null),
        );
      else this.#note(driver, { id, outcome, databases: DATABASES });
    }
  }

  async #runWriter(name: string): Promise<void> {
    for (let turn = 0; !this.#isStopped; turn++) {
      const id = ++this.#id;
      const url = `${this.#machines.url(turn % 3)}/db/execute?db=${name}`;
      const body = JSON.stringify([`INSERT INTO transfer VALUES (${id}, 0, hex(randomblob(100)))`]);
      const headers = { 'content-type': 'application/json' };
      const answer = await fetch(url, { method: 'POST', body, headers })
        .then((response) => response.json())
        .catch(() => null);
      const outcome = answer?.results?.[0]?.rows_affected === 1 ? 'acknowledged' : 'unanswered';
      this.#note('HTTP', { id, outcome, databases: [name] });
      await this.#nextTransfer(() => null);
    }
  }

  /** Waits for the end of a transfer or of the test, or until `other` returns something. */
  async #nextTransfer(other: () => unknown): Promise<void> {
    const seen = this.#transfers;
    await until('a transfer', () => this.#isStopped || this.#transfers > seen || other(), Infinity);
  }

  #note(through: string, told): void {
    if (through !== 'HTTP') this.#transfers++;
    this.#told.push(told);
    const key = `${through} ${told.outcome}`;
    this.tally[key] = (this.tally[key] ?? 0) + 1;
  }
}

/** Returns null if no copy runs on that machine. Only `fetch` throws a `TypeError`. */
function outcomeOf(error: Error): string | null {
  if (!(error instanceof TypeError)) return error.message;
  return error.cause?.code === 'ECONNREFUSED' ? null : 'unanswered';
}
