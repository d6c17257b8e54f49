import type { TransactionChanges } from '../../src/sdk/api/changes.ts';
import type { Quorlite } from '../../src/sdk/api/quorlite.ts';
import type { Draw } from '../common/random.ts';
import type { Cluster } from './cluster.ts';
import { Consumer } from './consumer.ts';
import { append, appendInVain, idsIn, rowsOf } from './rows.ts';
import type { Workload } from './workload.ts';

/**
 * A database that is never replaced, and begins to record its changes during the run. From then on,
 * its stream and its sink must have every acknowledged write, in order, and no other row than
 * the database has.
 */
export class Recorded implements Workload {
  readonly #cluster: Cluster;
  readonly #name: string;
  readonly #draw: Draw;
  readonly #consumer: Consumer;
  readonly #url: string | null;
  /** The acknowledged writes that began after the setting was acknowledged. */
  readonly #owed: number[] = [];

  constructor(cluster: Cluster, name: string) {
    this.#cluster = cluster;
    this.#name = name;
    this.#draw = cluster.world.drawFor(name);
    this.#consumer = new Consumer(cluster, name);
    this.#url = this.#draw.percent(40) ? `http://receiver/${name}` : null;
  }

  async run(): Promise<void> {
    const [{ world }, name, url] = [this.#cluster, this.#name, this.#url];
    const settings = url === null ? { changes: true } : { sinks: { out: { url } } };
    const recordsAtMs = world.now + this.#draw.below(world.plan.workMs / 2);
    let consumed: Promise<void> | null = null;
    for (let id = 1; world.isWorking; id++) {
      if (consumed === null && world.now >= recordsAtMs) {
        if (await this.#send(`record ${name}`, (db) => db.databases.configure(name, settings))) {
          world.onOperation();
          consumed = this.#consumer.run();
        }
      } else if (this.#draw.percent(25))
        await this.#send(`fail ${name} ${id}`, (db) => appendInVain(db.database(name), id));
      else {
        const isOwed = consumed !== null;
        const write = (db: Quorlite): Promise<void> => append(db.database(name), id, id % 5 === 0);
        if ((await this.#send(`write ${name} ${id}`, write)) && isOwed) this.#owed.push(id);
      }
      await world.sleep(this.#draw.exponential(world.plan.thinkMs) % 15_000);
    }
    await consumed;
  }

  async check(): Promise<void> {
    const [cluster, consumer] = [this.#cluster, this.#consumer];
    const { world } = cluster;
    const unread = await world.eventually(30_000, async () => {
      await consumer.read(cluster.any(this.#draw), 1000);
      return this.#missingIn(consumer.ids);
    });
    const [gap = null] = consumer.gaps;
    world.violate('recorded', unread ?? (gap && `${this.#name} had a gap: ${gap}`));
    const stored = await this.#stored();
    world.violate('recorded', this.#strayIn(consumer.ids, stored));
    if (this.#url === null) return;
    const messages = new Map(cluster.received.get(this.#url)?.map(({ id, text }) => [id, text]));
    const rows = [...messages.values()].flatMap((text) =>
      rowsOf(JSON.parse(text) as TransactionChanges),
    );
    const stray = rows.find(({ previous }, at) => at > 0 && previous !== rows[at - 1]?.id);
    if (rows.length > 0) world.count('sinks that delivered');
    if (stray !== undefined)
      world.violate('sink', `${this.#name}: row ${stray.id} is out of order`);
    const delivered = rows.map(({ id }) => id);
    world.violate('sink', this.#strayIn(delivered, stored));
    // A write that no node recorded is reported once, above.
    if (unread === null) world.violate('sink', this.#missingIn(delivered));
  }

  async #stored(): Promise<readonly number[]> {
    let ids: readonly number[] = [];
    const unread = await this.#cluster.insist(this.#cluster.any(this.#draw), {
      client: this.#name,
      what: `read ${this.#name}`,
      run: async ({ db }) => (ids = await idsIn(db.database(this.#name))),
    });
    this.#cluster.world.violate('available', unread);
    return ids;
  }

  #strayIn(ids: readonly number[], stored: readonly number[]): string | null {
    const stray = ids.filter((id) => !stored.includes(id));
    return stray.length === 0 ? null : `${this.#name} never had the rows ${stray.join()}`;
  }

  #missingIn(ids: readonly number[]): string | null {
    const missing = this.#owed.filter((id) => !ids.includes(id));
    return missing.length === 0 ? null : `${this.#name} lacks the writes ${missing.join()}`;
  }

  async #send(what: string, run: (db: Quorlite) => Promise<void>): Promise<boolean> {
    const request = { client: this.#name, what, run: ({ db }: { db: Quorlite }) => run(db) };
    return (await this.#cluster.ask(this.#cluster.any(this.#draw), request)).kind === 'done';
  }
}
