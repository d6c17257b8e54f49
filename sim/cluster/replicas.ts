import { POSITIONS } from '../../src/server/replicas/positions.ts';
import type { Draw } from '../random.ts';
import type { Cluster } from './cluster.ts';
import type { Running } from './machine.ts';
import type { Plan } from './plan.ts';
import { Client, type Setting } from './replica-clients.ts';
import type { States } from './states.ts';
import type { Workload } from './workload.ts';

/** A database whose writes change few of its pages, so that a missed page stays wrong. */
const PAGED = 'paged';

const FILL = `CREATE TABLE IF NOT EXISTS t (id INTEGER PRIMARY KEY, n, filler);
  WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n LIMIT 24)
  INSERT OR IGNORE INTO t SELECT i, 0, zeroblob(3000) FROM n`;

/** Replicas keep their databases awake, so only a third of the seeds have them. */
export function hasReplicas({ seed }: Plan): boolean {
  return seed % 6 >= 4;
}

/** Whether an operator replaces the positions of libSQL's replicas. */
export function replacesPositions({ seed }: Plan): boolean {
  return seed % 12 === 10;
}

/** Whether the positions have room for so few rows that replicas displace each other. */
export function displacesPositions({ seed }: Plan): boolean {
  return seed % 12 === 11;
}

/**
 * Replicas of both kinds follow one database that is written for them, and others that are loaded,
 * restored, renamed and dropped. Some of libSQL's are copied, and so share their positions.
 */
export class ClientReplicas implements Workload {
  readonly #setting: Setting;
  readonly #draw: Draw;
  readonly #turso: readonly Client[];
  readonly #libsql: readonly Client[];
  readonly #copies: readonly Client[];
  /** Log indexes of the positions, to which they can be restored. */
  readonly #moments: number[] = [];
  #newest = 0;

  constructor(cluster: Cluster, states: States) {
    const { plan } = cluster.world;
    this.#draw = cluster.world.drawFor('replicas');
    const generationFrames = this.#draw.pick([4, 30, 1000]);
    const limits = { generationFrames, rowsMax: displacesPositions(plan) ? 12 : 1_000_000 };
    this.#setting = { cluster, states, limits };
    const clients = (kind: string, names: readonly string[]): Client[] =>
      names.map((name, at) => new Client(this.#setting, name, `${kind}${at}`));
    this.#turso = clients('turso', [PAGED, PAGED, PAGED, PAGED, 'a1', 'c1', 'blue', 'past0']);
    this.#copies = clients('copy', [PAGED, PAGED, PAGED]);
    this.#libsql = [...this.#copies, ...clients('libsql', ['c1'])];
  }

  async run(): Promise<void> {
    const { world } = this.#setting.cluster;
    if (!hasReplicas(world.plan)) return;
    await this.#send('create', ({ db }) => db.databases.create(PAGED));
    await Promise.all([
      this.#repeat(200, () => this.#write()),
      this.#repeat(4000, () => this.#operate()),
      // Slow replicas fall behind checkpoints, restarts and snapshots.
      ...this.#turso.map((one, at) => this.#repeat(700 * 2 ** (at % 4), () => this.#sync(one))),
      ...this.#libsql.map((one) => this.#repeat(2000, () => this.#sync(one))),
    ]);
  }

  async check(): Promise<void> {
    if (!hasReplicas(this.#setting.cluster.world.plan)) return;
    for (const client of [...this.#turso, ...this.#libsql]) await this.#sync(client);
  }

  /** Everybody rests at the same times, so that the database can sleep. */
  async #repeat(meanMs: number, act: () => Promise<unknown>): Promise<void> {
    const { world } = this.#setting.cluster;
    while (world.isWorking) {
      if (world.now % 20_000 < 15_000) await act();
      await world.sleep(this.#draw.exponential(meanMs) % 10_000);
    }
  }

  async #sync(client: Client): Promise<void> {
    const { cluster } = this.#setting;
    const { world } = cluster;
    const machine = cluster.any(this.#draw);
    if (this.#turso.includes(client)) return client.syncAsTurso(machine);
    if (this.#copies.includes(client) && this.#draw.percent(30))
      client.files = this.#draw.pick(this.#copies).files;
    const isKnown = await client.syncAsLibsql(machine);
    if (!isKnown && !replacesPositions(world.plan) && !displacesPositions(world.plan))
      world.violate('replica', 'the position of a replica is lost');
  }

  #write(): Promise<unknown> {
    const [n, id] = [++this.#newest, this.#draw.between(1, 24)];
    const rare = [
      FILL,
      `DELETE FROM t WHERE id > ${Math.max(id, 16)}`,
      'VACUUM',
      // SQLite does not write the pages that this adds and frees.
      'BEGIN; INSERT INTO t VALUES (99, 0, zeroblob(20000)); DELETE FROM t WHERE id = 99; COMMIT',
    ];
    const update = `UPDATE t SET n = ${n} WHERE id = ${id}`;
    const sql = n < 4 ? FILL : this.#draw.percent(12) ? this.#draw.pick(rare) : update;
    return this.#send(sql.slice(0, 40), ({ db }) => db.database(PAGED).execute(sql));
  }

  async #operate(): Promise<void> {
    await this.#send('checkpoint', async ({ node }) =>
      (await node.databases.find(PAGED)).compact(),
    );
    if (!replacesPositions(this.#setting.cluster.world.plan)) return;
    const at = this.#moments.pop();
    await this.#send(`restore the positions to ${at}`, async ({ node, db }) => {
      if (at !== undefined) await db.databases.restore(POSITIONS, { at });
      else this.#moments.push((await node.databases.find(POSITIONS)).status().changedIndex);
    });
  }

  #send(what: string, run: (running: Running) => Promise<unknown>): Promise<unknown> {
    const { cluster } = this.#setting;
    return cluster.ask(cluster.any(this.#draw), { client: 'replicas', what, run });
  }
}
