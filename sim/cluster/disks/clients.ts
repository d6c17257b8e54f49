import type { DatabaseSettings } from '../../../src/sqlite/request/database-settings.ts';
import type { Cluster } from '../cluster.ts';
import type { Machine, Running } from '../machine.ts';
import { append, idsIn } from '../rows.ts';

/** A request that waits for no sick disk is faster. */
const QUICK_MS = 150;

/** A sick node gives some answer within this time. */
const REFUSAL_MS = 8000;

/** The syncs that may block a process: for a new database, a copy, or an undo. */
const MAY_BLOCK = /\/databases$|\/snapshots\b|\/history\b/;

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
  /** When each machine's process was blocked by one of `MAY_BLOCK`. */
  readonly #blocks: { readonly machine: Machine; readonly from: number; readonly to: number }[] =
    [];
  #lastId = 0;

  constructor(cluster: Cluster) {
    this.cluster = cluster;
    this.#busy = ['main', 'busy', ...(cluster.world.plan.hasChains ? ['chain'] : [])];
    for (const machine of cluster.members)
      machine.disk.onBlock = (path, span): void => {
        const crawls = machine.disk.condition.slowFactor > 1;
        // A node that knows that its disk hangs must not touch it.
        if ((crawls || isReady(machine)) && MAY_BLOCK.test(path))
          this.#blocks.push({ machine, ...span });
      };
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

  /** The databases and the catalog answer quickly through all nodes but one that is blocked. */
  async expectServiceWithout(blocked: Machine): Promise<void> {
    const others = this.cluster.members.filter((one) => one !== blocked);
    for (const name of this.#busy)
      await Promise.all(others.map((one) => this.expectUse(one, name)));
    await this.#expectCatalog(blocked);
  }

  /** Whether a sync that may block a machine's process does so until `endMs`. */
  isBlockedUntil(machine: Machine, endMs: number): boolean {
    return this.#blocks.some((block) => block.machine === machine && block.to >= endMs);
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
    const ms = Math.round(this.unblockedMs(machine, startMs));
    if (ms > QUICK_MS) world.violate('disks', `${what} at ${machine.id} takes ${ms} ms`);
  }

  /** Returns the time since `startMs`, without the syncs that may block the machine's process. */
  unblockedMs(machine: Machine, startMs: number): number {
    const { now } = this.cluster.world;
    const blockedMs = this.#blocks
      .filter((block) => block.machine === machine)
      .map(({ from, to }) => Math.min(to, now) - Math.max(from, startMs))
      .reduce((sum, ms) => sum + Math.max(0, ms), 0);
    return now - startMs - blockedMs;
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
