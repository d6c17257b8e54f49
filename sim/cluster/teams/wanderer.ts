import type { Quorlite } from '../../../src/sdk/api/quorlite.ts';
import type { Draw } from '../../common/random.ts';
import type { Cluster } from '../cluster.ts';
import type { Machine, Running } from '../machine.ts';
import type { Workload } from '../workload.ts';

/** The name of the database. It gets the table `ledger` before the clients begin. */
export const WANDERER = 'wanderer';

/** It keeps the changed rows of only one or two of its writes. */
export const WANDERER_SETTINGS = { changes: true, changesMaxBytes: 65_536 } as const;

const WRITE = 'INSERT OR REPLACE INTO ledger VALUES (?, randomblob(40000))';
const TABLES = 'SELECT name FROM sqlite_schema';
const LAST_WRITES = 5;
const GLANCES = 4;
const STARVED_MS = 80;
const PAUSE_MS = 3000;

/**
 * A database that goes to all nodes and back to three. A read at level `none` may be stale, but
 * never sees a copy that is still arriving. A stream from the oldest change that any node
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
    for (let copies = 0; world.isWorking || copies === 3; copies = 3 - copies) {
      await this.#ask(cluster.any(this.#draw), 'write', ({ db }) => this.#write(db));
      const configured = this.#ask(cluster.any(this.#draw), `copies ${copies}`, ({ db }) =>
        db.databases.configure(WANDERER, { copies }),
      );
      const readers = copies === 0 ? cluster.members.filter(lacksCopy) : [];
      await Promise.all([configured, ...readers.map((machine) => this.#glance(machine))]);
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
      if (changes.some((one) => one.op === 'insert' && one.after?.['id'] === -this.#writes)) return;
  }

  /** Reads at a node without a copy. That would arrive at once, so entries are held back. */
  async #glance(machine: Machine): Promise<void> {
    const { world } = this.#cluster;
    const { id, lifetime } = machine;
    world.starved.add(id);
    void world.sleep(STARVED_MS).then(() => world.starved.delete(id));
    for (let count = 0; count < GLANCES && machine.lifetime === lifetime; count++) {
      // Another node may answer, with any earlier state, until this one knows that it is a member.
      const isOwn = !lacksCopy(machine);
      const answer = await this.#cluster.ask(machine, {
        client: WANDERER,
        what: 'glance',
        run: ({ db }) => db.database(WANDERER).query(TABLES, [], { level: 'none' }),
      });
      if (isOwn) world.count(`reads of an arriving copy: ${answer.kind}`);
      if (isOwn && answer.kind === 'done' && answer.value.length === 0)
        world.violate('placement', `${id} reads an empty ${WANDERER}`);
      await world.sleep(STARVED_MS / GLANCES);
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

function lacksCopy({ id, running }: Machine): boolean {
  const info = running?.node.databases.known().find(({ name }) => name === WANDERER);
  return info !== undefined && info.settings.copies > 0 && !info.nodes.includes(id);
}
