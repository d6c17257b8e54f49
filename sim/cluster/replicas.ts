import { checksum } from '../../src/base/disk/crc.ts';
import type { PageUpdate } from '../../src/database/replicas/page-source.ts';
import { parseRevision } from '../../src/database/replicas/revision.ts';
import { PAGE_BYTES } from '../../src/sqlite/pages/base-file.ts';
import type { Draw } from '../random.ts';
import type { Cluster } from './cluster.ts';
import type { Machine } from './machine.ts';
import { SHARED } from './sessions.ts';
import type { States } from './states.ts';
import type { Workload } from './workload.ts';

/** The pages of a replica, and its revision. */
interface Copy {
  readonly bytes: Uint8Array;
  readonly revision: string;
}

/**
 * A replica in a client, which follows a database name through one node after another. After each
 * sync it must equal a committed state byte for byte, and of one database never an older one.
 */
export class ClientReplica implements Workload {
  readonly #cluster: Cluster;
  readonly #states: States;
  readonly #name: string;
  readonly #draw: Draw;
  #copy: Copy = { bytes: new Uint8Array(0), revision: '' };

  constructor(cluster: Cluster, states: States, name: string) {
    [this.#cluster, this.#states, this.#name] = [cluster, states, name];
    this.#draw = cluster.world.drawFor(`replica ${name}`);
  }

  async run(): Promise<void> {
    const { world } = this.#cluster;
    while (world.isWorking) {
      await this.#sync(this.#cluster.any(this.#draw), this.#draw.percent(30) ? 1000 : 0);
      await world.sleep(this.#draw.exponential(2 * world.plan.thinkMs) % 20_000);
    }
  }

  async check(): Promise<void> {
    await this.#sync(this.#cluster.any(this.#draw), 0);
  }

  async #sync(machine: Machine, waitMs: number): Promise<void> {
    const { world } = this.#cluster;
    const before = this.#copy;
    const answer = await this.#cluster.ask(machine, {
      client: `replica ${this.#name}`,
      what: `pull after ${parseRevision(before.revision)?.index}`,
      run: async ({ node }) => {
        const database = await node.databases.find(this.#name);
        const update = await database.pull({ revision: before.revision, waitMs, timeoutMs: 5000 });
        try {
          // Writes, checkpoints and snapshots go on while a client reads.
          if (this.#draw.percent(20)) await new Promise<void>((end) => node.clock.after(500, end));
          return { copy: updated(before, update), isWhole: update.pages === null };
        } finally {
          update.release();
        }
      },
    });
    if (answer.kind !== 'done') return;
    world.count(answer.value.isWhole ? 'replica got all pages' : 'replica got changes');
    // Some responses are lost.
    if (this.#draw.percent(10)) return;
    this.#copy = answer.value.copy;
    const { index, pageCount } = parseRevision(this.#copy.revision) ?? { index: -1 };
    const earlier = parseRevision(before.revision)?.index ?? 0;
    if (pageCount !== 0 && !this.#states.has(index, checksum(this.#copy.bytes)))
      world.violate('replica', `${this.#name}: entry ${index} has other pages than the replica`);
    // Only this name is sure to stay with one database.
    if (this.#name === SHARED && index < earlier)
      world.violate('replica', `${this.#name}: went back from entry ${earlier} to ${index}`);
  }
}

function updated(before: Copy, { revision, pageCount, pages, read }: PageUpdate): Copy {
  const bytes = new Uint8Array(pageCount * PAGE_BYTES);
  bytes.set(before.bytes.subarray(0, bytes.length));
  for (const page of pages ?? Array.from({ length: pageCount }, (_, at) => at + 1))
    read(page, bytes, (page - 1) * PAGE_BYTES);
  return { bytes, revision };
}
