// Tier: long

/**
 * Runs random statements through both drivers, each on another node, and through two connections of
 * node:sqlite to a file. Every result and error must be equal, and so must a copy that follows the
 * change stream. `PROPERTY_SEED` selects other histories, and `HISTORIES` sets their number.
 */

import assert from 'node:assert/strict';
import { once } from 'node:events';
import { join } from 'node:path';
import { DatabaseSync } from 'node:sqlite';
import { test } from 'node:test';
import { Worker } from 'node:worker_threads';

import { below, Sfc32 } from '../../../src/base/pure/prng.ts';
import { Tenure } from '../../../src/cluster/control/tenure.ts';
import { TransactionReader } from '../../../src/database/changes/transactions.ts';
import { LINK_VARIABLE } from '../../../src/server/driver/protocol.ts';
import { DriverServer } from '../../../src/server/driver/server.ts';
import { splitScript } from '../../../src/sqlite/text/splitter.ts';
import { randomTexts } from '../../logic/random-sql.ts';
import { Subscriber } from '../../logic/subscriber.ts';
import { TestCluster } from '../nodes.ts';
import { requireEqual } from '../sql.ts';
import { answerOf, OPTIONS } from './driver-answer.ts';

const STEPS = 120;
const TIMEOUT_MS = 60_000;

const EMPTY = [
  'PRAGMA foreign_keys = OFF',
  'PRAGMA user_version = 0',
  ...['v1', 'v2', 't3'].map((name) => `DROP VIEW IF EXISTS ${name}`),
  ...['t1', 't2', 't3', 'sqlite_stat1'].map((name) => `DROP TABLE IF EXISTS ${name}`),
  'CREATE TABLE t1(a INTEGER PRIMARY KEY AUTOINCREMENT, b, c)',
  'CREATE TABLE t2(a INTEGER PRIMARY KEY, b REFERENCES t1(a))',
  'PRAGMA foreign_keys = ON',
];

test('random statements give the results of SQLite through both drivers', async (t) => {
  const terms = new Map();
  const onEntered = async (parts) => void terms.set(parts.node.id, new Tenure(parts, 0));
  await using cluster = await TestCluster.start(3, { onEntered });
  const path = join(cluster.root, 'reference.db');
  using committed = new DatabaseSync(path);
  committed.exec('PRAGMA journal_mode = WAL; PRAGMA synchronous = OFF');
  const pairs = [];
  for (const [at, driver] of ['better-sqlite3', 'node:sqlite'].entries()) {
    const term = terms.get(`n${at + 1}`);
    const link = {
      socket: `${cluster.root}/${at}.socket`,
      outdated: `${cluster.root}/${at}`,
      local: [],
    };
    const databases = { find: async () => 'main', connect: term.connect.bind(term) };
    const server = await DriverServer.listen(link, databases);
    const env = { ...process.env, [LINK_VARIABLE]: JSON.stringify(link) };
    const worker = new Worker(new URL('./driver-thread.ts', import.meta.url), {
      env,
      workerData: driver,
    });
    t.after(() => worker.terminate().then(() => server.close()));
    pairs.push(new Pair(worker, path));
  }
  const follower = new Follower(cluster.node(2), committed);
  const seed = Number(process.env['PROPERTY_SEED'] ?? 1);
  for (let history = 0; history < Number(process.env['HISTORIES'] ?? 8); history++)
    await runHistory(new Sfc32(seed, history), { cluster, pairs, follower }).catch(
      (error: unknown) => {
        throw new Error(`History ${history} of seed ${seed} has failed`, { cause: error });
      },
    );
  await requireEqual(cluster.node(0).database);
  const [results, errors] = ['results', 'errors'].map((kind) => pairs[0][kind] + pairs[1][kind]);
  t.diagnostic(`${results} results, ${errors} errors and ${follower.changes} changes were equal`);
  assert.ok(results > errors && errors > 0 && follower.changes > 0);
});

async function runHistory(random, { cluster, pairs, follower }) {
  for (const pair of pairs) await pair.open();
  await follower.record(false);
  await pairs[0].run(EMPTY);
  await follower.record(true);
  for (let step = 0; step < STEPS; step++) {
    const pair = pairs[below(random, 2)];
    const percent = below(random, 100);
    const isOpen = pairs.some((one) => one.isOpen);
    if (percent < 3) {
      const to = below(random, 3);
      // A leader that was just elected may refuse.
      await cluster
        .node(to)
        .database.transferLeadership(`n${to + 1}`, TIMEOUT_MS)
        .catch(() => {});
    } else if (percent < 5 && !isOpen) await follower.record(below(random, 3) > 0);
    else if (percent < 25 || (isOpen && !pair.isOpen)) await pair.run(randomTexts(random, 'read'));
    else {
      await pair.run(randomTexts(random, 'write'));
      await follower.compare();
    }
  }
}

/** A connection of a driver, and one of real SQLite. */
class Pair {
  results = 0;
  errors = 0;
  isOpen = false;
  readonly #worker;
  readonly #path;
  #reference = null;

  constructor(worker, path) {
    this.#worker = worker;
    this.#path = path;
  }

  async open() {
    this.#reference?.close();
    this.#reference = new DatabaseSync(this.#path, OPTIONS);
    this.#reference.exec('PRAGMA synchronous = OFF');
    this.isOpen = false;
    await this.#ask(null);
  }

  async run(texts) {
    for (const { text } of texts.flatMap((one) => splitScript(one))) {
      const expected = answerOf(this.#reference, text.trim());
      assert.deepEqual([text, await this.#ask(text.trim())], [text, expected]);
      this[expected.error === undefined ? 'results' : 'errors']++;
      this.isOpen = expected.isOpen;
    }
  }

  async #ask(sql) {
    this.#worker.postMessage(sql);
    return (await once(this.#worker, 'message'))[0];
  }
}

/** Keeps a copy with nothing but the change stream of a node. */
class Follower {
  changes = 0;
  readonly #node;
  readonly #committed;
  #subscriber = null;
  #after = 0;

  constructor(node, committed) {
    this.#node = node;
    this.#committed = committed;
  }

  async record(changes) {
    await this.#node.databases.configure('main', { changes }, TIMEOUT_MS);
    if (changes && this.#subscriber !== null) return;
    this.#subscriber?.[Symbol.dispose]();
    this.#subscriber = changes ? new Subscriber(this.#committed) : null;
    this.#after = await this.#index();
  }

  async compare() {
    if (this.#subscriber === null) return;
    const reader = new TransactionReader({ index: 0, count: 0 }, () => true, true);
    for (const index = await this.#index(); this.#after < index;) {
      const part = await this.#node.database.changes({ after: this.#after, timeoutMs: 10 });
      const transactions = part.records.flatMap((record) => [...reader.read(record)]);
      const changes = transactions.flatMap((transaction) => transaction.changes);
      for (const change of changes) this.#subscriber.take(change);
      this.changes += changes.length;
      this.#after = part.through;
    }
    this.#subscriber.compare(this.#committed);
  }

  async #index() {
    await this.#node.database.caughtUp(TIMEOUT_MS);
    return this.#node.database.status().changedIndex;
  }
}
