import type { DatabaseSettings } from '../../../src/sqlite/request/database-settings.ts';
import type { Cluster } from '../cluster.ts';
import type { Machine, Running } from '../machine.ts';
import { append, idsIn } from '../rows.ts';

/** A request that waits for no sick disk is faster. */
const QUICK_MS = 150;

/** A sick node gives some answer within this time. */
const REFUSAL_MS = 8000;

const SLEEPERS = ['sleeper1', 'sleeper2'] as const;

/** Whether the node's own state lets `/readyz` succeed. */
export function isReady({ running }: Machine): boolean {
  return running?.node.database.readiness().store === true;
}

/** Clients that keep some databases busy, and know which rows each must have. */
export class DiskClients {
  readonly cluster: Cluster;
  readonly #busy: readonly string[];
  readonly #acknowledged: { readonly name: string; readonly id: number }[] = [];
  #lastId = 0;

  constructor(cluster: Cluster) {
    this.cluster = cluster;
    this.#busy = ['main', 'busy', ...(cluster.world.plan.hasChains ? ['chain'] : [])];
  }

  async setUp(): Promise<void> {
    const { members } = this.cluster;
    const copies = members.length > 3 ? 3 : 0;
    for (const machine of members) await this.#insist(machine, ({ db }) => db.databases.list());
    for (const name of [...this.#busy, ...SLEEPERS]) {
      const settings = name === 'chain' ? ({ protocol: 'chain' } as const) : { copies };
      await this.create(name, settings);
    }
  }

  /** Creates a database with one row. */
  async create(name: string, settings: Partial<DatabaseSettings>): Promise<void> {
    const first = this.cluster.members[0] as Machine;
    if (name !== 'main') await this.#insist(first, ({ db }) => db.databases.create(name, settings));
    await this.#insist(first, (running) => this.append(running, name));
  }

  /** Writes through any node, without waiting for earlier writes. */
  async run(): Promise<void> {
    const { cluster } = this;
    const { world } = cluster;
    const draw = world.drawFor('writer');
    const writes: Promise<unknown>[] = [];
    for (; world.isWorking; await world.sleep(500))
      for (const name of this.#busy) {
        const run = (running: Running): Promise<void> => this.append(running, name);
        writes.push(cluster.ask(cluster.any(draw), { client: 'writer', what: name, run }));
      }
    await Promise.all(writes);
  }

  /** The busy databases answer quickly through every node, and the catalog through a well one. */
  async expectService(sick: Machine): Promise<void> {
    const { members } = this.cluster;
    for (const name of this.#busy) {
      // The sick node may not know the chain's new members.
      const asked = members.filter((one) => name !== 'chain' || one !== sick);
      await Promise.all(asked.map((one) => this.expectUse(one, name)));
      if (name === 'chain') await this.#expectAnswer(sick, name);
    }
    await this.#expectCatalog(sick);
  }

  /** A database wakes without the sick node, even if that node is asked first. */
  async expectWakes(sick: Machine): Promise<void> {
    await this.#expectAnswer(sick, SLEEPERS[0]);
    for (const name of SLEEPERS) await this.expectUse(this.wellBeside(sick), name);
  }

  /** Every node has every acknowledged row. */
  async check(): Promise<void> {
    for (const machine of this.cluster.members)
      for (const name of [...this.#busy, ...SLEEPERS])
        await this.#insist(machine, (running) => this.read(running, name));
  }

  wellBeside(sick: Machine): Machine {
    return this.cluster.members.find((one) => one !== sick) as Machine;
  }

  expectUse(machine: Machine, name: string): Promise<void> {
    return this.expectQuick(machine, `use ${name}`, async (running) => {
      await this.append(running, name);
      await this.read(running, name);
    });
  }

  async expectQuick(
    machine: Machine,
    what: string,
    run: (running: Running) => Promise<unknown>,
  ): Promise<void> {
    const { world } = this.cluster;
    const startMs = world.now;
    await this.expectDone(machine, what, run);
    const ms = Math.round(world.now - startMs);
    if (ms > QUICK_MS) world.violate('disks', `${what} at ${machine.id} takes ${ms} ms`);
  }

  async expectDone(
    machine: Machine,
    what: string,
    run: (running: Running) => Promise<unknown>,
  ): Promise<void> {
    const answer = await this.cluster.ask(machine, { client: 'check', what, run });
    if (answer.kind !== 'done')
      this.cluster.world.violate('disks', `${what} at ${machine.id}: ${JSON.stringify(answer)}`);
  }

  async append({ db }: Running, name: string): Promise<void> {
    const id = ++this.#lastId;
    await append(db.database(name), id, false);
    this.#acknowledged.push({ name, id });
  }

  async read({ db, node }: Running, name: string): Promise<void> {
    const owed = this.#acknowledged.filter((row) => row.name === name);
    const ids = await idsIn(db.database(name));
    const found = new Set(ids);
    if (found.size < ids.length || owed.some(({ id }) => !found.has(id)))
      this.cluster.world.violate('disks', `${name} at ${node.id} has the rows ${ids.join()}`);
  }

  #expectCatalog(sick: Machine): Promise<void> {
    return this.expectQuick(this.wellBeside(sick), 'change the catalog', ({ db }) =>
      db.databases.configure('busy', { shardLeader: '' }),
    );
  }

  async #expectAnswer(sick: Machine, name: string): Promise<void> {
    const { world } = this.cluster;
    const startMs = world.now;
    const run = (running: Running): Promise<void> => this.append(running, name);
    await this.cluster.ask(sick, { client: 'check', what: `try ${name}`, run });
    if (world.now > startMs + REFUSAL_MS) world.violate('disks', `${sick.id} held a request up`);
  }

  async #insist(machine: Machine, run: (running: Running) => Promise<unknown>): Promise<void> {
    const complaint = await this.cluster.insist(machine, { client: 'check', what: 'ask', run });
    this.cluster.world.violate('available', complaint);
  }
}
