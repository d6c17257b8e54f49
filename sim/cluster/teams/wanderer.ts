import type { Quorlite } from '../../../src/sdk/api/quorlite.ts';
import type { Draw } from '../../common/random.ts';
import type { Cluster } from '../cluster.ts';
import type { Machine, Running } from '../machine.ts';
import type { Workload } from '../workload.ts';

/** The name of the database. It begins as a fork, so each of its states has the table `ledger`. */
export const WANDERER = 'wanderer';

/** It keeps the changed rows of only one or two of its writes. */
export const WANDERER_SETTINGS = { changes: true, changesMaxBytes: 65_536 } as const;

const WRITE = 'INSERT OR REPLACE INTO ledger VALUES (?, zeroblob(40000))';
const LAST_WRITES = 5;
const PAUSE_MS = 3000;

/**
 * A database that goes to all nodes and back to three. A read at level `none` may be stale, but
 * never sees a state that the database did not have. A stream from the oldest change that any node
 * keeps reaches the newest, although former nodes have older changes than the members.
 */
export class Wanderer implements Workload {
  readonly #cluster: Cluster;
  readonly #draw: Draw;
  #writes = 0;

  constructor(cluster: Cluster) {
    this.#cluster = cluster;
    this.#draw = cluster.world.drawFor(WANDERER);
  }

  async run(): Promise<void> {
    const cluster = this.#cluster;
    const { world } = cluster;
    for (let copies = 0; world.isWorking; copies = 3 - copies) {
      await this.#ask(cluster.any(this.#draw), 'write', ({ db }) => this.#write(db));
      await this.#ask(cluster.any(this.#draw), `copies ${copies}`, ({ db }) =>
        db.databases.configure(WANDERER, { copies }),
      );
      await Promise.all(cluster.members.map((machine) => this.#glance(machine)));
      await world.sleep(this.#draw.exponential(PAUSE_MS) % 10_000);
    }
  }

  async check(): Promise<void> {
    const cluster = this.#cluster;
    const { world } = cluster;
    const insist = async (what: string, run: (db: Quorlite) => Promise<void>): Promise<void> => {
      const request = { client: WANDERER, what, run: ({ db }: Running) => run(db) };
      world.violate('stream', await cluster.insist(cluster.any(this.#draw), request));
    };
    for (let count = 0; count < LAST_WRITES; count++) {
      await insist('write', (db) => this.#write(db));
      // A checkpoint deletes the changed rows that exceed the limit.
      for (const machine of cluster.members)
        await this.#ask(machine, 'checkpoint', async ({ node }) =>
          (await node.databases.find(WANDERER)).compact(),
        );
    }
    await insist('stream from the oldest change', (db) => this.#streamToEnd(db));
    world.count('streams from the oldest change');
  }

  async #write(db: Quorlite): Promise<void> {
    this.#writes++;
    await db.database(WANDERER).execute(WRITE, [-this.#writes]);
  }

  async #streamToEnd(db: Quorlite): Promise<void> {
    for await (const { changes } of db.database(WANDERER).changes({ since: '0' }))
      if (changes.some((one) => one.op === 'insert' && one.after['id'] === -this.#writes)) return;
  }

  /** The node may learn of the setting a moment later, so this reads a few times. */
  async #glance(machine: Machine): Promise<void> {
    const { world } = this.#cluster;
    for (const pauseMs of [0, 2, 10]) {
      await world.sleep(pauseMs);
      const answer = await this.#cluster.ask(machine, {
        client: WANDERER,
        what: 'glance',
        run: ({ db }) => db.database(WANDERER).query('SELECT 1 FROM ledger', [], { level: 'none' }),
      });
      world.count(`glances ${answer.kind}`);
      if (answer.kind === 'refused' && answer.code === 'sql')
        world.violate('placement', `${machine.id} reads an empty ${WANDERER}: ${answer.message}`);
    }
  }

  async #ask(
    machine: Machine,
    what: string,
    run: (running: Running) => Promise<unknown>,
  ): Promise<void> {
    await this.#cluster.ask(machine, { client: WANDERER, what, run });
  }
}
