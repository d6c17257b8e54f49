import { mkdirSync, writeFileSync } from 'node:fs';

import { temporaryDirectory } from '../common/temporary-directory.ts';
import type { Cluster } from './cluster.ts';
import { TO_WORKER } from './rows.ts';
import type { Workload } from './workload.ts';

/** The database of this workload. */
export const MIGRATED = 'migrated';

const CLIENT = 'migrations';
const CREATE = 'CREATE TABLE IF NOT EXISTS migrated (number)';

/** Two processes deploy each new version at once. Every migration must run once, and in order. */
export class Migrations implements Workload {
  readonly #cluster: Cluster;
  /** The newest migration of which a process knows that it is applied. */
  #owed = 0;

  constructor(cluster: Cluster) {
    this.#cluster = cluster;
  }

  async run(): Promise<void> {
    const cluster = this.#cluster;
    const { world } = cluster;
    const draw = world.drawFor(CLIENT);
    for (let count = 1; world.isWorking; count++) {
      const folder = folderWith(count);
      const deploy = async (): Promise<void> => {
        const answer = await cluster.ask(cluster.any(draw), {
          client: CLIENT,
          what: `migrate to ${count}`,
          run: ({ db }) => db.database(MIGRATED).migrate(folder),
        });
        world.count(`migrate ${answer.kind}`);
        if (answer.kind === 'done') this.#owed = count;
      };
      await Promise.all([deploy(), deploy()]);
      await world.sleep(draw.exponential(10 * world.plan.thinkMs) % 15_000);
    }
  }

  async check(): Promise<void> {
    const cluster = this.#cluster;
    const { world } = cluster;
    const unread = await cluster.insist(cluster.any(world.drawFor(`${CLIENT} check`)), {
      client: CLIENT,
      what: 'read the migrations',
      run: async ({ db }) => {
        const [, read] = await db.database(MIGRATED).batch([CREATE, 'SELECT number FROM migrated']);
        const numbers = read?.rows.map(({ number }) => number) ?? [];
        if (numbers.length < this.#owed || numbers.some((number, at) => number !== at + 1))
          world.violate('migrations', `${numbers.join()} ran, and ${this.#owed} were reported`);
      },
    });
    world.violate('available', unread);
  }
}

/** Returns a folder with the first `count` migrations. Every other one needs a worker thread. */
function folderWith(count: number): string {
  const folder = `${temporaryDirectory()}/migrations-${count}`;
  mkdirSync(folder, { recursive: true });
  for (let number = 1; number <= count; number++) {
    const slow = number % 2 === 0 ? TO_WORKER : '';
    const sql = `${CREATE}; INSERT INTO migrated VALUES (${number}); ${slow}`;
    writeFileSync(`${folder}/${number}.sql`, sql);
  }
  return folder;
}
