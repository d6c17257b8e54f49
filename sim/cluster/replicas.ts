import { POSITIONS } from '../../src/cluster/catalog/names.ts';
import type { Draw } from '../common/random.ts';
import type { Cluster } from './cluster.ts';
import type { Machine, Running } from './machine.ts';
import type { Plan } from './plan.ts';
import { Client, type Setting } from './replica-clients.ts';
import type { States } from './states.ts';
import type { Workload } from './workload.ts';

/** A database whose writes change few of its pages, so that a missed page stays wrong. */
const PAGED = 'paged';

/** Gets writes of the same kind, so that its log has the same indexes. */
const TWIN = 'paged-twin';

const FILL = `CREATE TABLE IF NOT EXISTS t (id INTEGER PRIMARY KEY, n, filler);
  WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n LIMIT 28)
  INSERT OR IGNORE INTO t SELECT i, 0, zeroblob(3000) FROM n`;

/** Whether all replicas use one node after another. Otherwise each mostly stays with its own. */
function movesReplicas({ replicas }: Plan): boolean {
  return replicas === 'moving' || replicas === 'replaced';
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
  readonly #sent: Promise<unknown>[] = [];
  #newest = 0;

  constructor(cluster: Cluster, states: States) {
    const { plan } = cluster.world;
    this.#draw = cluster.world.drawFor('replicas');
    const generationFrames = this.#draw.pick([4, 30, 1000]);
    const limits = { generationFrames, rowsMax: plan.replicas === 'displaced' ? 12 : 1_000_000 };
    this.#setting = { cluster, states, limits, given: new Set() };
    const clients = (kind: string, names: readonly string[]): Client[] =>
      names.map((name, at) => new Client(this.#setting, name, `${kind}${at}`));
    this.#turso = clients('turso', [TWIN, 'a1', 'c1', 'past0', ...Array<string>(12).fill(PAGED)]);
    this.#copies = clients('copy', [PAGED, PAGED, PAGED]);
    this.#libsql = [...this.#copies, ...clients('libsql', ['c1'])];
  }

  async run(): Promise<void> {
    const { world } = this.#setting.cluster;
    if (world.plan.replicas === undefined) return;
    for (const name of [PAGED, TWIN])
      await this.#send(`create ${name}`, ({ db }) => db.databases.create(name));
    const first = new Client(this.#setting, PAGED, 'restored0');
    const second = new Client(this.#setting, PAGED, 'restored1');
    await Promise.all([
      this.#repeat(200, () => this.#write(PAGED)),
      this.#repeat(500, () => this.#write(TWIN)),
      this.#repeat(700, () => this.#checkpoint()),
      // Slow replicas fall behind checkpoints, restarts and snapshots.
      ...this.#turso.map((one, at) => this.#repeat(at < 7 ? 1500 : 12_000, () => this.#sync(one))),
      ...this.#libsql.map((one) => this.#repeat(2000, () => this.#sync(one))),
      ...(world.plan.replicas === 'replaced'
        ? [this.#repeat(6000, () => this.#restorePositions(first, second))]
        : []),
    ]);
    await Promise.all(this.#sent);
  }

  async check(): Promise<void> {
    if (this.#setting.cluster.world.plan.replicas === undefined) return;
    for (const client of [...this.#turso, ...this.#libsql]) await this.#sync(client);
  }

  /** Everybody rests at the same times, so that the database can sleep. */
  async #repeat(meanMs: number, act: () => Promise<unknown>): Promise<void> {
    const { world } = this.#setting.cluster;
    while (world.isWorking) {
      const pauseMs = Math.min(meanMs, 2000);
      if (world.now % 20_000 < 15_000 && this.#draw.below(meanMs) < pauseMs) await act();
      await world.sleep(this.#draw.exponential(pauseMs));
    }
  }

  async #sync(client: Client): Promise<void> {
    const { world } = this.#setting.cluster;
    const pick = (): Machine => this.#machineOf(client);
    // Somebody points a replica at the wrong database.
    if (client === this.#turso[0]) client.files = this.#draw.pick(this.#turso).files;
    if (this.#turso.includes(client)) return client.syncAsTurso(pick());
    if (this.#copies.includes(client) && this.#draw.percent(30))
      client.files = this.#draw.pick(this.#copies).files;
    const isKnown = await client.syncAsLibsql(pick);
    if (!isKnown && world.plan.replicas !== 'replaced' && world.plan.replicas !== 'displaced')
      world.violate('replica', 'the position of a replica is lost');
  }

  #machineOf(client: Client): Machine {
    const { world, members } = this.#setting.cluster;
    const own = this.#draw.percent(80) ? this.#turso.indexOf(client) : -1;
    const place = movesReplicas(world.plan) ? Math.floor(world.now / 5000) : own;
    return members[place % members.length] ?? this.#draw.pick(members);
  }

  #write(name: string): Promise<unknown> {
    // Each row is written for only two seconds, so that no later write hides a missed one.
    const id = 1 + (Math.floor(this.#setting.cluster.world.now / 2000) % 24);
    const n = ++this.#newest;
    const rare = [
      FILL,
      `DELETE FROM t WHERE id > ${this.#draw.between(24, 27)}`,
      'VACUUM',
      // SQLite does not write the pages that this adds and frees.
      'BEGIN; INSERT INTO t VALUES (99, 0, zeroblob(300000)); DELETE FROM t WHERE id = 99; COMMIT',
    ];
    const update = `UPDATE t SET n = ${n} WHERE id = ${id}`;
    const sql = n < 10 ? FILL : this.#draw.percent(12) ? this.#draw.pick(rare) : update;
    return this.#send(sql.slice(0, 40), ({ db }) => db.database(name).execute(sql));
  }

  #checkpoint(): Promise<unknown> {
    return this.#send('checkpoint', async ({ node }) =>
      (await node.databases.find(PAGED)).compact(),
    );
  }

  /** Makes the positions forget the last sync of a replica, and then syncs its older copy. */
  async #restorePositions(replica: Client, copy: Client): Promise<void> {
    await this.#sync(replica);
    copy.files = replica.files;
    let at = 0;
    await this.#send('note the positions', async ({ db }) => {
      at = (await db.databases.history(POSITIONS, { limit: 1 }))[0]?.index ?? 0;
    });
    await this.#write(PAGED);
    await this.#sync(replica);
    await this.#send('restore the positions', ({ db }) => db.databases.restore(POSITIONS, { at }));
    await this.#sync(copy);
  }

  /** Waits only briefly for the answer, so that work goes on while a node is cut off. */
  #send(what: string, run: (running: Running) => Promise<unknown>): Promise<unknown> {
    const { cluster } = this.#setting;
    const answer = cluster.ask(cluster.any(this.#draw), { client: 'replicas', what, run });
    this.#sent.push(answer);
    return Promise.race([answer, cluster.world.sleep(300)]);
  }
}
