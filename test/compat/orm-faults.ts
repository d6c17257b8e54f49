/** Lets ORMs write through one follower, each with one connection, while its leaders fail. */

import assert from 'node:assert/strict';
import { type ChildProcessWithoutNullStreams, spawn } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import type { TestContext } from 'node:test';

import { connect } from '../../src/sdk/remote/index.ts';
import { until } from '../cluster/nodes.ts';
import { FaultCluster, loopbackSpecs, STABLE_LEADER } from '../fault/cluster.ts';

const IDLE_MS = 2000;
/** The node that the ORMs use. It never fails, and does not lead when another does. */
const FOLLOWER = 0;

/** The command lines of writers, by the name of their table. */
export type Commands = Readonly<Record<string, (url: string) => readonly string[]>>;

const WRITER = join(import.meta.dirname, 'clients/orm-writer.mjs');

/** The ORMs for Node. */
export const NODE_ORMS: Commands = {
  knex: (url) => [process.execPath, WRITER, 'knex', url],
  knex_ws: (url) => [process.execPath, WRITER, 'knex', url.replace('http', 'ws')],
  typeorm: (url) => [process.execPath, WRITER, 'typeorm', url],
  mikro_orm: (url) => [process.execPath, WRITER, 'mikro-orm', url],
};

interface Attempt {
  readonly attempt: number;
  /** The number of rows that it inserts. */
  readonly parts: number;
  readonly pauseMs: number;
  readonly error: string | null;
}

/** Lets each ORM's transaction time out. Then kills `rounds` leaders, and stops as many. */
export async function writeThroughFaults(
  t: TestContext,
  commands: Commands,
  rounds: number,
): Promise<void> {
  const args = [...STABLE_LEADER, '--transaction-idle', `${IDLE_MS}ms`];
  await using cluster = await FaultCluster.start((directory) => loopbackSpecs(directory, args));
  await using db = connect({ nodes: [cluster.url(FOLLOWER)], discover: false });
  for (const table of Object.keys(commands))
    await db.execute(`CREATE TABLE ${table} (id INTEGER PRIMARY KEY, attempt INT, part INT)`);
  await using stack = new AsyncDisposableStack();
  const writers = Object.entries(commands).map(([table, command]) =>
    stack.use(new Writer(table, command(cluster.url(FOLLOWER)))),
  );
  const otherLeader = (): Promise<number> =>
    until('another leader', async () => {
      const { at } = await cluster.leader();
      if (at === FOLLOWER) await db.cluster.transferLeadership().catch(() => {});
      return at === FOLLOWER ? null : at;
    });
  const goOn = (): Promise<unknown> => Promise.all(writers.map((writer) => writer.goesOn()));

  await otherLeader();
  await goOn();
  await Promise.all(writers.map((writer) => writer.timesOut()));
  for (let round = 0; round < 2 * rounds; round++) {
    await goOn();
    const leader = await otherLeader();
    await (round % 2 === 0 ? cluster.kill(leader) : cluster.node(leader).stop(30_000));
    await goOn();
    await cluster.restart(leader);
  }
  await goOn();
  await stack.disposeAsync();

  for (const { table, attempts } of writers) {
    const select = `SELECT attempt, group_concat(part) AS parts FROM ${table} GROUP BY attempt`;
    const rows = await db.query<{ attempt: number; parts: string }>(select);
    const stored = new Map(rows.map(({ attempt, parts }) => [attempt, parts]));
    for (const { attempt, parts, error } of attempts) {
      const whole = parts === 1 ? '1' : '1,2';
      const found = stored.get(attempt);
      const what = `attempt ${attempt} of ${table}: ${error}`;
      if (error === null) assert.equal(found, whole, what);
      else if (/Cannot tell whether/.test(error)) assert.equal(found ?? whole, whole, what);
      else assert.equal(found, undefined, what);
    }
    const failed = attempts.filter(({ error }) => error !== null).length;
    t.diagnostic(`${table}: ${attempts.length - failed} acknowledged, ${failed} failed`);
  }
}

/** The process of one ORM. */
class Writer implements AsyncDisposable {
  readonly table: string;
  readonly attempts: Attempt[] = [];
  readonly #child: ChildProcessWithoutNullStreams;
  readonly #closed: Promise<unknown>;
  #log = '';

  constructor(table: string, [program = '', ...args]: readonly string[]) {
    this.table = table;
    this.#child = spawn(program, [...args, table]);
    this.#closed = once(this.#child, 'close');
    this.#child.stderr.on('data', (text: Buffer) => (this.#log += text.toString()));
    createInterface({ input: this.#child.stdout }).on('line', (line) => {
      if (line.startsWith('{')) this.attempts.push(JSON.parse(line) as Attempt);
    });
  }

  /** Resolves when four attempts in a row, one of each form, have succeeded from now on. */
  async goesOn(): Promise<void> {
    const from = this.attempts.length + 1;
    await this.#until(() => {
      const newest = this.attempts.slice(from).slice(-4);
      return newest.length === 4 && newest.every(({ error }) => error === null);
    });
  }

  /** Makes one transaction pause for longer than the cluster waits. */
  async timesOut(): Promise<void> {
    this.#child.stdin.write(`${IDLE_MS + 1000}\n`);
    const paused = (): Attempt | undefined => this.attempts.find(({ pauseMs }) => pauseMs > 0);
    await this.#until(() => paused() !== undefined);
    assert.notEqual(paused()?.error, null, `the transaction of ${this.table} must time out`);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#child.kill('SIGKILL');
    await this.#closed;
  }

  async #until(isDone: () => boolean): Promise<void> {
    await until(this.table, () => isDone() || null, 90_000).catch(() => {
      const last = JSON.stringify(this.attempts.slice(-3));
      assert.fail(`${this.table} does not go on: ${last} ${this.#log}`);
    });
  }
}
