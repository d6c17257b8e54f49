import type { TransactionChanges } from '../../../src/sdk/api/changes.ts';
import { PAGE_BYTES } from '../../../src/sqlite/pages/base-file.ts';
import { Consumer } from '../consumer.ts';
import { idsOfFile, rowsOf } from '../rows.ts';
import type { Owner } from './owner.ts';
import type { Steps } from './steps.ts';

/** A stream, a sink's receiver and a replica of one name. All of them outlive its clusters. */
export class Followers {
  readonly #owner: Owner;
  readonly #steps: Steps;
  readonly #name: string;
  readonly #url: string;
  /** One resumes at ids, and one at plain log indexes. */
  readonly #consumers: readonly Consumer[];
  #replica = { revision: '', bytes: new Uint8Array(0) };

  constructor(owner: Owner, steps: Steps) {
    const { cluster } = owner.setting;
    this.#owner = owner;
    this.#steps = steps;
    this.#name = owner.names[0] as string;
    this.#url = `http://receiver/${this.#name}`;
    this.#consumers = [new Consumer(cluster, this.#name)];
    if (this.#name === 'main')
      this.#consumers = [...this.#consumers, new Consumer(cluster, 'main', true)];
  }

  /** How many gaps the streams have reported. */
  get gaps(): number {
    return this.#consumers.reduce((sum, { gaps }) => sum + gaps.length, 0);
  }

  /** Lets the streams and the replica catch up. Each checks what it gets. */
  async follow(): Promise<void> {
    const { setting, draw } = this.#owner;
    const machines = setting.usable.filter(({ role }) => role !== 'witness');
    for (const consumer of this.#consumers) {
      await consumer.read(draw.pick(machines), 200);
      // After a gap, it begins anew.
      if (consumer.ids.length === 0) await consumer.read(draw.pick(machines), 200);
    }
    await this.#sync();
  }

  /** Writes `count` rows. The last one must reach all followers. Call it while no fault lasts. */
  async check(count: number): Promise<void> {
    const owner = this.#owner;
    const { world } = owner.setting.cluster;
    const name = this.#name;
    if (!owner.model.contents.has(name)) await this.#steps.create(name);
    const settings = { changes: true, sinks: { out: { url: this.#url } } };
    await owner.demand(`configure ${name}`, owner.model.contents, (all) =>
      all.configure(name, settings),
    );
    // A new sink starts with the changes that are kept when it first looks.
    for (let left = count; left > 0; left--) await this.#steps.write(name);
    const id = owner.model.contents.get(name)?.rows.at(-1);
    await this.follow();
    world.count('followers judged');
    if (this.#consumers.some(({ ids }) => ids.at(-1) !== id))
      world.violate('stream', `a stream of ${name} lacks row ${id}`);
    world.violate('sink', await world.eventually(20_000, () => this.#lackOfSink(id)));
  }

  /** The receiver drops a message whose id it knows, so that must not have other rows. */
  #lackOfSink(id: number | undefined): string | null {
    const byId = new Map<string, string>();
    for (const message of this.#owner.setting.cluster.received.get(this.#url) ?? []) {
      const rows = rowsOf(JSON.parse(message.text) as TransactionChanges)
        .map((row) => row.id)
        .join();
      const known = byId.get(message.id) ?? rows;
      if (known !== rows) return `the id ${message.id} stands for the rows ${known} and ${rows}`;
      byId.set(message.id, rows);
    }
    return [...byId.values()].includes(String(id))
      ? null
      : `the sink of ${this.#name} lacks row ${id}`;
  }

  async #sync(): Promise<void> {
    const owner = this.#owner;
    const { world } = owner.setting.cluster;
    const before = this.#replica;
    const answer = await owner.send(`pull ${this.#name}`, async ({ node }) => {
      const request = { revision: before.revision, waitMs: 0, timeoutMs: 5000 };
      const update = await (await node.databases.find(this.#name)).pull(request);
      try {
        const bytes = new Uint8Array(update.pageCount * PAGE_BYTES);
        bytes.set(before.bytes.subarray(0, bytes.length));
        for (const page of update.pages ??
          Array.from({ length: update.pageCount }, (_, at) => at + 1))
          update.read(page, bytes, (page - 1) * PAGE_BYTES);
        return { revision: update.revision, bytes };
      } finally {
        update.release();
      }
    });
    if (answer.kind !== 'done') return;
    this.#replica = answer.value;
    const rows = idsOfFile(answer.value.bytes).join();
    const wanted = owner.model.contents.get(this.#name)?.rows.join();
    world.count('replicas of eras judged');
    if (rows !== wanted)
      world.violate('replica', `${this.#name} has [${rows}] instead of [${wanted}]`);
  }
}
