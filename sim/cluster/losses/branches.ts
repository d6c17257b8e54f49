/**
 * Takes *branches* of a run at random moments: the disks that are left if a minority is destroyed
 * and all other processes end. The story goes on, so none of its own checks is lost.
 */

import type { GroupId, NodeId } from '../../../src/base/pure/ids.ts';
import type { RedundancyReport } from '../../../src/base/pure/redundancy.ts';
import type { Catalog } from '../../../src/cluster/catalog/records.ts';
import { CatalogTable } from '../../../src/cluster/catalog/table.ts';
import { writeImage } from '../../common/disk-image.ts';
import type { Draw } from '../../common/random.ts';
import type { Cluster } from '../cluster.ts';
import { intercept } from '../intercept.ts';
import { addressOf, Machine } from '../machine.ts';
import type { Seen, States } from '../states.ts';
import { AlarmWatch } from './alarms.ts';
import { isUnsound, minorityOf } from './members.ts';
import { promisesCatalog, reportOf } from './status.ts';

/** The mean times between a commit and a branch. The longest lets databases fall asleep. */
const DELAYS_MS = [1, 1, 50, 500, 5000];

/** How many nodes are asked for a report, and how long each waits for a silent member. */
const REPORTERS = 2;
const SILENT_MS = 100;

/** One moment of a run, without some of its machines. */
export interface Branch {
  readonly atMs: number;
  readonly lost: readonly NodeId[];
  /** The newest catalog and states that any node had reached. They cover all that was answered. */
  readonly catalog: Catalog;
  readonly states: ReadonlyMap<GroupId, Seen>;
  /**
   * The reports of some nodes, each from just before and just after the moment. A report takes
   * time, so a node has promised only what both of its reports say.
   */
  readonly reports: readonly (readonly RedundancyReport[])[];
  /** Gives an empty cluster the archive and the surviving machines, and starts those. */
  readonly revive: (cluster: Cluster) => void;
}

/** What a node has reached, unless a crash undoes that; see `Events.survival`. */
interface Reached<T> {
  readonly index: number;
  readonly value: T;
  readonly hasHappened: () => boolean;
}

/** Follows a run, and keeps up to `Plan.losses` branches of it. */
export class BranchTaker {
  readonly #cluster: Cluster;
  readonly #draw: Draw;
  readonly #alarms: AlarmWatch;
  readonly #slots = new Map<number, Branch>();
  readonly #states = new Map<GroupId, Reached<Seen>[]>();
  readonly #catalogs: Reached<Catalog>[] = [];
  #weight = 0;

  constructor(cluster: Cluster, states: States) {
    this.#cluster = cluster;
    this.#draw = cluster.world.drawFor('branches');
    this.#alarms = new AlarmWatch(cluster);
    states.onReached = (group, state) => this.#onState(group, state);
    const onCatalog = (index: number, catalog: Catalog): void =>
      this.#note(this.#catalogs, index, catalog);
    intercept(CatalogTable.prototype, 'read', (read) => {
      return async function (this: CatalogTable): Promise<Catalog> {
        const { index } = this;
        const catalog = await read.call(this);
        onCatalog(index, catalog);
        return catalog;
      };
    });
  }

  get branches(): Branch[] {
    return [...this.#slots.values()];
  }

  /** The length of a run is unknown, so each commit may replace a branch: reservoir sampling. */
  #onState(group: GroupId, state: Seen): void {
    const { world, members } = this.#cluster;
    const draw = this.#draw;
    const reached = this.#states.get(group) ?? [];
    this.#states.set(group, reached);
    this.#note(reached, state.index, state);
    if (state.reached.length > 1) return;
    this.#alarms.onCommit();
    const isTroubled = world.faults.count > 0 || members.some(({ running }) => running === null);
    const weight = isTroubled ? 4 : 1;
    this.#weight += weight;
    for (let slot = 0; slot < (world.plan.losses ?? 0); slot++) {
      if (draw.below(this.#weight) >= weight) continue;
      world.clock.after(draw.exponential(draw.pick(DELAYS_MS)), () => void this.#fill(slot));
    }
  }

  #note<T>(all: Reached<T>[], index: number, value: T): void {
    const cluster = this.#cluster;
    if (!cluster.isInNode) return;
    const { era } = cluster;
    const survives = cluster.world.events.survival();
    all.push({ index, value, hasHappened: () => cluster.era === era && survives() });
  }

  async #fill(slot: number): Promise<void> {
    const { world, members, era } = this.#cluster;
    const up = members.filter(({ running }) => running !== null);
    const reporters = this.#draw.shuffle(up).slice(0, REPORTERS);
    const askAll = () => Promise.all(reporters.map((machine) => this.#promptReportOf(machine)));
    const before = await askAll();
    const branch = this.#take();
    if (branch === null) return world.count('losses: moments with none to spare');
    const after = await askAll();
    for (const report of after) if (report !== null) this.#alarms.checkCauses(report);
    const reports = reporters
      .map((_, at) => [before[at], after[at]].flatMap((report) => report ?? []))
      .filter(
        (pair) => pair.length === 2 && pair.every((one) => promisesCatalog(one, branch.lost)),
      );
    if (reports.length === 0 || era !== this.#cluster.era)
      return world.count('losses: moments without a promise');
    this.#slots.set(slot, { ...branch, reports });
  }

  /** A paused node would hold up the moment until the reports of the others are outdated. */
  #promptReportOf(machine: Machine): Promise<RedundancyReport | null> {
    const late = this.#cluster.world.sleep(4 * SILENT_MS).then(() => null);
    return Promise.race([reportOf(machine, SILENT_MS), late]);
  }

  #take(): Omit<Branch, 'reports'> | null {
    const { world, machines, bucket } = this.#cluster;
    const victims = this.#drawVictims();
    const catalog = newestOf(this.#catalogs);
    if (victims === null || catalog === undefined) return null;
    const states = new Map<GroupId, Seen>();
    for (const [group, reached] of this.#states) {
      const state = newestOf(reached);
      if (state !== undefined) states.set(group, state);
    }
    const survivors = machines.filter((one) => !one.isRetired && !victims.includes(one));
    // If all nodes have moved, the manual tells the operator to name their new addresses.
    const haveAllMoved = survivors.every((one) => one.command.address !== addressOf(one.number));
    const named = haveAllMoved ? { join: survivors.map(({ command }) => command.address) } : {};
    const starters = survivors.map((one) => this.#starterOf(one, { ...one.command, ...named }));
    const fillBucket = bucket.copier();
    const lost = victims.map(({ id }) => id);
    world.note('branch', `without ${lost.join(', ')}`);
    return {
      atMs: Math.max(world.now, ...machines.map(({ lifetime }) => lifetime?.time ?? 0)),
      lost,
      catalog,
      states,
      revive: (cluster) => {
        fillBucket(cluster.bucket);
        for (const start of starters) start(cluster);
      },
    };
  }

  /**
   * Returns null if the cluster has no minority to lose. Machines that are lost or damaged are
   * always among the victims, since no status can know of damage that nothing has read.
   */
  #drawVictims(): Machine[] | null {
    const cluster = this.#cluster;
    const draw = this.#draw;
    const present = cluster.machines.filter((one) => !(one.isDismissed && one.isRetired));
    const unsound = present.filter((machine) => isUnsound(cluster, machine));
    const most = minorityOf(present);
    if (most === 0 || unsound.length > most) return null;
    const sound = present.filter((machine) => !unsound.includes(machine));
    // The loss of a voter that has kept up takes the most.
    const ahead = sound.filter(({ role, running }) => role === 'voter' && running !== null);
    const order = new Set([
      ...(draw.percent(80) ? draw.shuffle(ahead) : []),
      ...draw.shuffle(sound),
    ]);
    const count = Math.max(unsound.length, draw.between(1, most + 1));
    return [...unsound, ...order].slice(0, count);
  }

  /** Returns a function that starts a copy of a machine, as after a kill or a power loss now. */
  #starterOf(original: Machine, command: Machine['command']): (cluster: Cluster) => void {
    const { id, number, role, restores, isDismissed, lifetime, disk } = original;
    // A process in a blocking call has already relied on syncs that are not complete yet.
    const isBlocked = (lifetime?.time ?? 0) > this.#cluster.world.now;
    const image = disk.image(isBlocked || this.#draw.percent(50) ? 'written' : 'durable');
    return ({ world, bucket, machines }) => {
      const options = { ...command, id, number, role, restores, bucket, receiver: () => {} };
      const machine = new Machine(world, options);
      machine.command = command;
      machine.isDismissed = isDismissed;
      writeImage(machine.disk, image);
      machines.push(machine);
      machine.start();
    };
  }
}

function newestOf<T>(all: readonly Reached<T>[]): T | undefined {
  const real = all.filter(({ hasHappened }) => hasHappened());
  return real.sort((a, b) => a.index - b.index).at(-1)?.value;
}
