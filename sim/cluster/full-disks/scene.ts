/**
 * What a user can rely on when disks fill:
 *
 * - No node exits, and each restarts. No disk fault is injected, so `Machine` excuses no exit.
 * - No acknowledged write is lost, and a refused one has no effect.
 * - The report on redundancy counts no node that cannot apply its log.
 * - A node deletes history only if its own disk is short.
 * - While a majority has room, writes go on. A witness needs only the files of its journal.
 * - A node that is behind catches up in the room of one copy.
 * - When the other program frees its room, everything catches up without a command.
 */

import { FREE_BYTES } from '../../../src/base/disk/free-space.ts';
import { must } from '../../../src/base/pure/assert.ts';
import { problemsOf } from '../../../src/base/pure/problems/list.ts';
import type { RedundancyReport } from '../../../src/base/pure/redundancy.ts';
import { volumeOf } from '../../../src/cluster/catalog/volume-rules.ts';
import type { DatabaseStatus } from '../../../src/database/requests/request.ts';
import { checkAtRest } from '../at-rest.ts';
import type { Holder } from '../attach/holder.ts';
import type { AttachScene } from '../attach/scene.ts';
import { keepSpillOnDisks } from '../checkpoints/spill-files.ts';
import { DATA, type Machine } from '../machine.ts';
import { LARGE_LIMITS } from '../volume/large.ts';
import type { World } from '../world.ts';
import { AMPLE_BYTES, chargeSpillFiles, SharedDisk } from './disks.ts';
import { ORDERS, Orders, TABLES } from './orders.ts';

/** The volume of the application. */
export const FILES = 'files';

/** The problem of a node that stays behind. */
export const BEHIND = 'behind-for-room';

/** Within this time, a node applies what it has room for, and the others learn of its state. */
const SETTLE_MS = 10_000;

const WAKING_MS = 1000;

/** Whatever has room happens within this time. */
const SOON_MS = 60_000;

/** What a node stores beside a copy, such as the files of its journal. */
const OVERHEAD_BYTES = 600_000;

/** The files of which a copy consists. */
const COPY_FILES = new RegExp(`^${DATA}/(?:blobs/|databases/.*/main\\.db$)`);

/** The writes that were acknowledged at some moment. */
interface Progress {
  readonly ids: readonly number[];
  /** The index of the newest change that any node has applied, for each database of the volume. */
  readonly indexes: ReadonlyMap<string, number>;
}

/** A database and a volume on shared disks, with the checks of the promise. */
export class FullScene {
  readonly steps: AttachScene;
  readonly world: World;
  readonly orders: Orders;
  readonly disks: readonly SharedDisk[];
  /** See `SharedDisk`. */
  readonly weight: number;

  constructor(steps: AttachScene, weight: number) {
    const { cluster, world } = steps;
    this.steps = steps;
    this.world = world;
    this.weight = weight;
    this.orders = new Orders(cluster);
    this.disks = cluster.members.map((machine) => new SharedDisk(world, machine, weight));
    world.space.wasShort = true;
    chargeSpillFiles(world, this.disks);
    keepSpillOnDisks(cluster);
  }

  /** The size of the databases and blobs on the node that has the most. */
  get copyBytes(): number {
    const sizes = this.steps.hosts.map(({ disk }) => {
      const paths = disk.files().filter((path) => COPY_FILES.test(path));
      return paths.reduce((sum, path) => sum + must(disk.find(path), () => path).size, 0);
    });
    return Math.max(...sizes);
  }

  /** Creates the database and the volume. A full disk may take the volume from its holder. */
  async prepare(): Promise<void> {
    const { steps } = this;
    await steps.insist(steps.first, 'create', ({ db }) => db.databases.create(ORDERS));
    await steps.insist(steps.first, 'add tables', ({ db }) => db.database(ORDERS).batch(TABLES));
    await steps.create(FILES);
    steps.model.allowTaking(FILES);
  }

  diskOf(machine: Machine): SharedDisk {
    const disk = this.disks.find((one) => one.machine === machine);
    return must(disk, () => `${machine.id} has no shared disk`);
  }

  /** Returns the free space in which a node must be able to get a copy of `bytes`. */
  roomForCopy(bytes: number): number {
    return FREE_BYTES.growth + this.weight * (bytes + OVERHEAD_BYTES);
  }

  /** Takes the volume to a machine. Returns null if that fails. */
  async hold(machine: Machine): Promise<Holder | null> {
    const holder = this.steps.holderOf(FILES);
    if (holder?.machine === machine) return holder;
    const answer = await this.steps.attach(machine, FILES, { force: true, patienceMs: SETTLE_MS });
    if (answer.kind !== 'done') return null;
    answer.value.limits = LARGE_LIMITS;
    return answer.value;
  }

  /** A row goes into the database, and one into the volume, through a node with room. */
  async expectWrites(machine: Machine): Promise<void> {
    await this.#expectSoon(
      `${machine.id} takes no write, although a majority has room`,
      async () => {
        return (await this.orders.writeRow(machine, 'request')) === 'done';
      },
    );
    await this.#expectSoon(`${machine.id} commits nothing to the volume`, async () => {
      return (await (await this.hold(machine))?.commit()) === true;
    });
    this.world.count('full disks: writes went on');
  }

  /** Each process has started. */
  async expectRunning(): Promise<void> {
    for (const machine of this.steps.cluster.members)
      await this.#expectSoon(`${machine.id} does not start`, () => machine.running !== null);
  }

  /** Ends processes at once, and starts them again on the same disks. */
  async restart(machines: readonly Machine[]): Promise<void> {
    const how = this.steps.draw.pick(['kill', 'power'] as const);
    for (const machine of machines) machine.crash(how);
    await this.steps.pause(200);
    for (const machine of machines) machine.start();
    await this.expectRunning();
    this.world.count('full disks: restarts');
  }

  /** No node's report counts a node that lacks earlier writes. Returns the nodes that lack some. */
  async checkCopies(): Promise<Machine[]> {
    const { hosts } = this.steps;
    const { ids, indexes } = await this.#progress();
    await this.world.sleep(SETTLE_MS);
    const groups = (await Promise.all(hosts.map((one) => this.#reportOf(one)))).flatMap(
      (report) => report?.groups ?? [],
    );
    const behind: Machine[] = [];
    for (const machine of hosts) {
      const counted = groups.filter(({ copies }) => copies.flat().includes(machine.id));
      const hasRows = await this.#holdsOnceAwake(() => this.orders.isOn(machine, ids));
      const hasFiles = await this.#holdsOnceAwake(() => this.#hasApplied(machine, indexes));
      if (!hasRows && counted.some(({ databases }) => databases.includes(ORDERS)))
        this.world.violate('room', `${machine.id} counts as a copy of ${ORDERS}, and lacks rows`);
      if (!hasFiles && counted.some(({ volumes }) => volumes.includes(FILES)))
        this.world.violate('room', `${machine.id} counts as a copy of ${FILES}, and lacks commits`);
      if (hasRows && hasFiles) continue;
      behind.push(machine);
      this.world.count('full disks: nodes behind');
    }
    return behind;
  }

  /** While a voter cannot take writes, the loss of another node would stop them. */
  async expectUnhealthy(): Promise<void> {
    for (const machine of this.steps.hosts)
      if ((await this.#reportOf(machine))?.state === 'healthy')
        this.world.violate('room', `${machine.id} reports health, although a voter stays behind`);
  }

  /** The report says that a witness has discarded writes of the database. */
  async expectRisk(machine: Machine): Promise<void> {
    await this.#expectSoon('the report hides what the witness has discarded', async () => {
      const groups = (await this.#reportOf(machine))?.groups ?? [];
      const own = groups.find(({ databases }) => databases.includes(ORDERS));
      return own?.state === 'at-risk' && own.causes.some(({ kind }) => kind === 'no-room');
    });
  }

  /** A node gets all writes so far, and stops saying that it is behind. */
  async expectCatchUp(machine: Machine): Promise<void> {
    const { ids, indexes } = await this.#progress();
    const otherwise = `${machine.id} does not catch up in the room of one copy`;
    await this.#expectSoon(otherwise, async () => {
      if (this.reports(machine, BEHIND)) return false;
      return (await this.orders.isOn(machine, ids)) && (await this.#hasApplied(machine, indexes));
    });
    this.world.count('full disks: caught up in one copy');
  }

  /** Whether a node runs, and has a problem of this kind. */
  reports(machine: Machine, kind: string): boolean {
    if (machine.running === null) return false;
    const problems = problemsOf(this.steps.partsOf(machine).logger).current();
    return problems.some((one) => one.kind === kind);
  }

  /** The other program frees its room. When `work` has ended, all must be well and in order. */
  async finish(work: Promise<unknown> = Promise.resolve()): Promise<void> {
    const { steps, world } = this;
    for (const disk of this.disks) disk.leave(AMPLE_BYTES);
    await work;
    const host = steps.draw.pick(steps.hosts);
    await this.expectWrites(host);
    await steps.holderOf(FILES)?.release();
    await this.orders.check(host);
    await checkAtRest(steps.cluster);
    await this.#expectSoon('the cluster has room, and is not healthy', async () => {
      return (await this.#reportOf(host))?.state === 'healthy';
    });
    for (const machine of steps.cluster.members)
      for (const kind of [BEHIND, 'disk-full'])
        if (this.reports(machine, kind)) world.violate('room', `${machine.id} keeps ${kind}`);
  }

  /** A database that has slept may have yet to apply its log. */
  async #holdsOnceAwake(holds: () => Promise<boolean>): Promise<boolean> {
    const look = async (): Promise<string | null> => ((await holds()) ? null : 'not yet');
    return (await this.world.eventually(WAKING_MS, look)) === null;
  }

  async #progress(): Promise<Progress> {
    const ids = this.orders.acknowledged;
    const indexes = new Map<string, number>();
    for (const machine of this.steps.hosts)
      for (const [name, { changedIndex }] of await this.#statusesOf(machine))
        indexes.set(name, Math.max(changedIndex, indexes.get(name) ?? 0));
    return { ids, indexes };
  }

  async #hasApplied(machine: Machine, indexes: Progress['indexes']): Promise<boolean> {
    const own = await this.#statusesOf(machine);
    return [...indexes].every(([name, index]) => (own.get(name)?.appliedIndex ?? 0) >= index);
  }

  /** Returns the status of each database of the volume that a node can read. */
  async #statusesOf(machine: Machine): Promise<Map<string, DatabaseStatus>> {
    const statuses = new Map<string, DatabaseStatus>();
    await machine.ask(async ({ db, node: { databases } }) => {
      for (const { name } of databases.known().filter((one) => volumeOf(one) === FILES)) {
        // The status of a sleeping database has no index.
        await db.database(name).query('SELECT count(*) FROM sqlite_schema', [], { level: 'none' });
        statuses.set(name, (await databases.find(name)).status());
      }
    });
    return statuses;
  }

  async #reportOf(machine: Machine): Promise<RedundancyReport | null> {
    const outcome = await machine.ask(({ db }) => db.cluster.redundancy());
    return outcome.kind === 'done' ? outcome.value : null;
  }

  async #expectSoon(otherwise: string, holds: () => Promise<boolean> | boolean): Promise<void> {
    const look = async (): Promise<string | null> => ((await holds()) ? null : otherwise);
    this.world.violate('room', await this.world.eventually(SOON_MS, look));
  }
}
