import type { Quorlite } from '../../src/sdk/api/quorlite.ts';
import type { Cluster } from './cluster.ts';
import { Consumer } from './consumer.ts';
import { append } from './rows.ts';
import type { Workload } from './workload.ts';

/**
 * Gives a name to one new database after another, while its consumer is away. The new log often
 * reaches the consumer's old position, and the consumer must still learn of the gap.
 */
export class Swaps implements Workload {
  readonly #cluster: Cluster;

  constructor(cluster: Cluster) {
    this.#cluster = cluster;
  }

  async run(): Promise<void> {
    const cluster = this.#cluster;
    const { world } = cluster;
    const draw = world.drawFor('swaps');
    const consumer = new Consumer(cluster, 'blue');
    const ask = (what: string, run: (db: Quorlite) => Promise<void>): Promise<unknown> =>
      cluster.ask(cluster.any(draw), { client: 'swaps', what, run: ({ db }) => run(db) });
    for (let id = 0; world.isWorking;) {
      await ask('create green', (db) => db.databases.create('green', { changes: true }));
      await ask('drop blue', (db) => db.databases.drop('blue'));
      await ask('rename green blue', (db) => db.databases.rename('green', 'blue'));
      for (let left = draw.between(1, 6); left > 0; left--) {
        const own = ++id;
        await ask(`write blue ${own}`, (db) => append(db.database('blue'), own, false));
      }
      await consumer.read(cluster.any(draw), 500);
      await world.sleep(draw.exponential(8 * world.plan.thinkMs) % 15_000);
    }
  }

  /** The consumer has checked each row at once. */
  check(): Promise<void> {
    return Promise.resolve();
  }
}
