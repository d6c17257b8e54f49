import type { Cluster } from './cluster.ts';
import type { Running } from './machine.ts';
import type { Workload } from './workload.ts';

/**
 * Adds and removes users. A change that is acknowledged holds, and one that is refused does not.
 */
export class UserChanges implements Workload {
  readonly #cluster: Cluster;
  /** Whether each user must exist. A user whose last change has an unknown outcome is left out. */
  readonly #exists = new Map<string, boolean>();

  constructor(cluster: Cluster) {
    this.#cluster = cluster;
  }

  async run(): Promise<void> {
    const { world } = this.#cluster;
    const draw = world.drawFor('users');
    for (let number = 0; world.isWorking; number++) {
      const present = [...this.#exists].filter(([, exists]) => exists).map(([name]) => name);
      const adds = present.length < 2 || draw.percent(50);
      const name = adds ? `user${number}` : draw.pick(present);
      const run = async ({ db }: Running): Promise<void> => {
        if (!adds) return db.users.remove(name);
        await db.users.add(name, { perms: ['query'] });
      };
      world.onOperation();
      const what = `${adds ? 'add' : 'remove'} ${name}`;
      const { kind } = await this.#cluster.ask(this.#cluster.any(draw), {
        client: 'users',
        what,
        run,
      });
      world.count(`user change ${kind}`);
      if (kind === 'unknown') this.#exists.delete(name);
      else this.#exists.set(name, adds === (kind === 'done'));
      await world.sleep(draw.exponential(5 * world.plan.thinkMs) % 15_000);
    }
  }

  async check(): Promise<void> {
    const { world, members } = this.#cluster;
    for (const machine of members) {
      const run = ({ db }: Running): ReturnType<Running['db']['users']['list']> => db.users.list();
      const answer = await this.#cluster.ask(machine, { client: 'users', what: 'list', run });
      if (answer.kind !== 'done') return world.violate('available', `${machine.id} lists no users`);
      const names = new Set(answer.value.map(({ username }) => username));
      for (const [name, exists] of this.#exists)
        if (names.has(name) !== exists)
          world.violate('users', `${name} ${exists ? 'is missing' : 'exists'} at ${machine.id}`);
    }
  }
}
