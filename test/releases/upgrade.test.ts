// Tier: long

import assert from 'node:assert/strict';
import { join } from 'node:path';
import { DatabaseSync } from 'node:sqlite';
import { test } from 'node:test';
import { setTimeout as pause } from 'node:timers/promises';
import { pathToFileURL } from 'node:url';

import { checkout, MissingCommitError } from '../../scripts/release/checkout.ts';
import { ROOT } from '../../scripts/root.ts';
import type * as client from '../../src/sdk/remote/index.ts';
import { until } from '../cluster/nodes.ts';
import type { FaultCluster } from '../fault/cluster.ts';
import { Load } from '../fault/load.ts';
import { send } from '../fault/sql.ts';
import { Project } from './project.ts';
import { PREVIOUS } from './releases.ts';
import {
  archiveIn,
  checkOldStatus,
  checkWayBack,
  startRelease,
  statusOf,
  TIMEOUT_MS,
  upgrade,
  versionOf,
} from './rolling.ts';

/** The databases with a `Writer`. `main` has a `Load`, and `idle` is woken by mixed versions. */
const WRITTEN = ['plain', 'chain', 'streamed'] as const;
const CHAIN = ['n1', 'n2', 'n3'];
/** In this order, the chain first has an old head with a new member, and then the reverse. */
const UPGRADE_ORDER = [1, 0, 2];
/** The pause of a `Writer` while the test waits for something else. It saves CPU time. */
const WRITER_PAUSE_MS = 100;
const TABLE = 'CREATE TABLE item (n INTEGER)';

test(`a cluster of ${PREVIOUS.version} is upgraded one node at a time, under load`, async (t) => {
  const old = await checkout(PREVIOUS.commit).catch((error: unknown) => {
    if (!(error instanceof MissingCommitError)) throw error;
    t.skip(error.message);
  });
  if (old === undefined) return;
  await using cluster = await startRelease(old);
  // The application is not upgraded.
  const { connect }: typeof client = await import(
    pathToFileURL(join(old, 'dist/sdk/remote/index.js')).href
  );
  await using db = connect({ nodes: cluster.urls, timeoutMs: TIMEOUT_MS, level: 'linearizable' });
  await db.databases.create('idle');
  await db.databases.create('plain');
  await db.databases.create('streamed', { changes: true });
  await db.databases.create('chain', { protocol: 'chain', chain: { order: CHAIN } });
  for (const name of ['idle', ...WRITTEN]) await db.database(name).execute(TABLE);

  await using load = await Load.start(cluster.urls, 2);
  await using stack = new AsyncDisposableStack();
  const writers = WRITTEN.map((name) => stack.use(new Writer(db.database(name))));
  const consumer = stack.use(new Consumer(db.database('streamed')));
  const progress = async (): Promise<void> => {
    await Promise.all([load.acknowledges(30), ...writers.map((writer) => writer.writes(30))]);
  };

  const times: string[] = [];
  await progress();
  for (const [step, at] of UPGRADE_ORDER.entries()) {
    assert.equal(await versionOf(cluster.url(at)), `${PREVIOUS.version}.0`);
    const older = UPGRADE_ORDER.slice(step).map((one) => CHAIN[one]);
    const { running, unchecked } = await statusOf(cluster, PREVIOUS);
    assert.deepEqual(running, new Set(older));
    assert.deepEqual(unchecked, new Set());
    await upgrade(cluster, at);
    await until('the chain to have all members', async () => {
      const chain = (await db.databases.list()).find(({ name }) => name === 'chain')?.chain;
      return chain?.order.join() === CHAIN.join() || null;
    });
    // The upgraded node leads, and then the one that is upgraded next.
    for (const leader of UPGRADE_ORDER.slice(step, step + 2))
      await whileLeading(cluster, leader, progress);
    if (step === 0) await asleep(cluster);
    await db.database('idle').execute`INSERT INTO item VALUES (${step})`;
    await progress();
    times.push(new Date().toISOString());
    await progress();
  }

  const { acknowledged } = await load.verify(cluster.urls);
  const counts = [];
  for (const writer of writers) counts.push(await writer.verify());
  await consumer.verify(counts[WRITTEN.indexOf('streamed')] ?? 0);
  await using commands = new Project(ROOT);
  await checkPast(cluster, { db, commands }, times);
  await db.databases.rename('idle', 'renamed');
  assert.deepEqual(await numbersIn(db.database('renamed')), [0, 1, 2]);
  for (const name of ['main', 'renamed', ...WRITTEN])
    await commands.call(['verify', cluster.urls.join(), '--full', '--db', name]);
  assert.deepEqual(
    cluster.exits.map(({ code }) => code),
    [0, 0, 0],
  );
  await checkOldStatus(cluster, old);
  await checkWayBack(cluster, old);
  t.diagnostic(`acknowledged writes: ${[acknowledged, ...counts].join(', ')}`);
});

/** Asserts that the history and the archive, from both versions, have `idle` at each time. */
async function checkPast(
  { directory }: FaultCluster,
  { db, commands }: { db: client.Quorlite; commands: Project },
  times: readonly string[],
): Promise<void> {
  const archive = archiveIn(directory);
  for (const [step, at] of times.entries()) {
    await db.databases.fork('idle', `idle-${step}`, { at });
    assert.deepEqual(await numbersIn(db.database(`idle-${step}`)), range(step + 1));
  }
  await until('the archive to have the last fork', async () => {
    const verified = await commands.call(['archive', 'verify', archive]).catch(() => null);
    return verified?.stdout.includes(`idle-${times.length - 1}: ok`) || null;
  });
  for (const [step, at] of times.entries()) {
    const file = join(directory, `idle-${step}.db`);
    await commands.call(['restore', file, '--from', archive, '--db=idle', `--at=${at}`]);
    using restored = new DatabaseSync(file);
    const rows = restored.prepare('SELECT n FROM item ORDER BY rowid').all();
    assert.deepEqual(
      rows.map(({ n }) => n),
      range(step + 1),
    );
  }
}

/** Waits until a database sleeps on all nodes. */
async function asleep(cluster: FaultCluster): Promise<void> {
  for (const url of cluster.urls) {
    const look = async (): Promise<true | null> =>
      /databases\{state="asleep"\} [1-9]/.test(
        (await send(`${url}/metrics`, null, TIMEOUT_MS)).text,
      ) || null;
    await until('a database to sleep', look, 2 * TIMEOUT_MS);
  }
}

/** Makes a node the leader of the Raft databases under load, until it stays so during `work`. */
async function whileLeading(
  cluster: FaultCluster,
  at: number,
  work: () => Promise<void>,
): Promise<void> {
  const { url, spec } = cluster.node(at);
  const leads = async (): Promise<boolean> => {
    const answers = ['main', 'plain', 'streamed'].map(async (name) => {
      const target = `${url}/leader?db=${name}`;
      if ((await send(target, null, TIMEOUT_MS)).text.includes(`"id":"${spec.id}"`)) return true;
      await send(target, JSON.stringify({ id: spec.id }), TIMEOUT_MS);
      return false;
    });
    return (await Promise.all(answers)).every(Boolean);
  };
  const attempt = async (): Promise<true | null> => {
    if (!(await leads())) return null;
    await work();
    return (await leads()) || null;
  };
  await until(`${spec.id} to lead`, attempt, 2 * TIMEOUT_MS);
}

async function numbersIn(db: client.Quorlite): Promise<number[]> {
  const rows = await db.query<{ n: number }>`SELECT n FROM item ORDER BY rowid`;
  return rows.map(({ n }) => n);
}

function range(length: number): number[] {
  return Array.from({ length }, (_, n) => n);
}

/** Inserts 0, 1, 2 and so on, and reads each number back. The client retries, so none may fail. */
class Writer implements AsyncDisposable {
  readonly #db: client.Quorlite;
  readonly #running: Promise<void>;
  #count = 0;
  #wanted = 0;
  #isStopped = false;
  #failure: unknown = null;

  constructor(db: client.Quorlite) {
    this.#db = db;
    this.#running = this.#run().catch((error: unknown) => void (this.#failure = error));
  }

  /** Waits for `count` more writes. */
  async writes(count: number): Promise<void> {
    this.#wanted = this.#count + count;
    const isDone = (): true | null => {
      assert.ifError(this.#failure);
      return this.#count >= this.#wanted || null;
    };
    await until('more writes', isDone, 2 * TIMEOUT_MS);
  }

  /** Stops, asserts that each acknowledged write exists once, and returns their number. */
  async verify(): Promise<number> {
    await this[Symbol.asyncDispose]();
    assert.ifError(this.#failure);
    assert.deepEqual(await numbersIn(this.#db), range(this.#count));
    return this.#count;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#isStopped = true;
    await this.#running;
  }

  async #run(): Promise<void> {
    for (; !this.#isStopped; this.#count++) {
      await this.#db.execute`INSERT INTO item VALUES (${this.#count})`;
      const newest = await this.#db.get`SELECT n FROM item ORDER BY rowid DESC LIMIT 1`;
      assert.deepEqual(newest, { n: this.#count });
      if (this.#count >= this.#wanted) await pause(WRITER_PAUSE_MS);
    }
  }
}

/** Follows the inserts of a `Writer` with one stream, which the client moves between nodes. */
class Consumer implements AsyncDisposable {
  readonly #seen: unknown[] = [];
  readonly #stop = new AbortController();
  readonly #running: Promise<void>;
  #failure: unknown = null;

  constructor(db: client.Quorlite) {
    this.#running = this.#run(db).catch((error: unknown) => void (this.#failure = error));
  }

  /** Asserts that the stream has delivered `count` inserts, each once and in order. */
  async verify(count: number): Promise<void> {
    await until('the last change', () => this.#failure ?? (this.#seen.includes(count - 1) || null));
    assert.ifError(this.#failure);
    assert.deepEqual(this.#seen, range(count));
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#stop.abort();
    await this.#running;
  }

  async #run(db: client.Quorlite): Promise<void> {
    for await (const { changes } of db.changes({ since: '0', signal: this.#stop.signal })) {
      for (const change of changes)
        if (change.op === 'insert') this.#seen.push(change.after?.['n']);
    }
  }
}
