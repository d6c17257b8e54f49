/**
 * Copies the disk of one node at drawn moments, as a kill or a power cut would leave it. It only
 * observes: it sends no request, and the story goes on as it would without it.
 */

import type { GroupId } from '../../../src/base/pure/ids.ts';
import { ProblemList } from '../../../src/base/pure/problems/list.ts';
import type { Catalog } from '../../../src/cluster/catalog/records.ts';
import { CatalogTable } from '../../../src/cluster/catalog/table.ts';
import { DatabaseMachine } from '../../../src/database/machine/machine.ts';
import { CLUSTER_GROUP } from '../../../src/replication/host/node-ports.ts';
import { Journal } from '../../../src/replication/journal/journal.ts';
import type { DiskImage } from '../../common/disk-image.ts';
import { MachineDisk } from '../../common/disk.ts';
import type { Draw } from '../../common/random.ts';
import type { Cluster } from '../cluster.ts';
import { intercept } from '../intercept.ts';
import { Machine } from '../machine.ts';
import type { States } from '../states.ts';
import { type CatchUp, NodeProgress } from './catch-ups.ts';
import { Commits, type Tick } from './commits.ts';

/** The kind of problem with which a node says that its pin has given way. */
export const STATE_LOST: string = 'consistent-state-lost';

/** The disk of a node at one moment, and what that node had by then. */
export interface DiskCopy {
  readonly atMs: number;
  readonly tick: Tick;
  /** Says which node and which moment it is. */
  readonly description: string;
  readonly isBehind: boolean;
  readonly machine: Pick<Machine, 'id' | 'number' | 'role' | 'command'>;
  readonly image: DiskImage;
  /** The reference. It also has what the story has committed after the copy. */
  readonly commits: Commits;
  /** The newest catalog of any node, and that of this node. */
  readonly catalog: Catalog;
  readonly ownCatalog: Catalog;
  /** Whether the node's log of the catalog has entries that it has not applied. */
  readonly hasCatalogTail: boolean;
  /** See `NodeProgress`. */
  readonly applied: ReadonlyMap<GroupId, number>;
  readonly appended: ReadonlyMap<GroupId, number>;
  readonly gaveWay: ReadonlyMap<string, Tick>;
  readonly catchUps: ReadonlyMap<GroupId, CatchUp>;
  readonly settled: ReadonlySet<GroupId>;
}

/** How likely a copy follows each step of a node. A bad state lasts only while a transfer runs. */
const WEIGHTS = { commit: 1, checkpoint: 6, deletion: 6, restart: 20, snapshot: 20 } as const;
const BEHIND_FACTOR = 30;

type Step = keyof typeof WEIGHTS;

/** The mean times between a step and its copy. */
const DELAYS_MS = [0.1, 1, 5, 50, 500];

const STATE_FILES = /\/(databases|history|blobs)\//;

/** The writes of a journal that are not synced yet, each with what waits for it. */
type Unsynced = Set<(() => void)[]>;

const takers = new WeakMap<Cluster, CopyTaker>();

/** Copies a machine's disk now, besides the drawn copies. It does nothing if the plan has none. */
export function copyDisk(cluster: Cluster, machine: Machine): void {
  takers.get(cluster)?.add(machine);
}

/** Follows a run, and keeps up to `Plan.recoveries` drawn copies. */
export class CopyTaker {
  readonly #cluster: Cluster;
  readonly #draw: Draw;
  readonly #commits: Commits;
  readonly #nodes = new Map<Machine, NodeProgress>();
  readonly #unsynced = new WeakMap<object, Unsynced>();
  readonly #slots = new Map<number, DiskCopy>();
  #weight = 0;

  constructor(cluster: Cluster, states: States) {
    this.#cluster = cluster;
    this.#draw = cluster.world.drawFor('copies');
    this.#commits = new Commits(states, () => this.#current !== undefined);
    this.#commits.onReached = (group, index, by) => {
      const reached = { group, index, by, atMs: cluster.world.now };
      this.#whenSynced((node, hasHappened) => node.onApplied(reached, hasHappened));
      this.#onStep('commit');
    };
    this.#watchJournals();
    this.#watchCatalogs();
    this.#watchProblems();
    this.#watchSteps();
    takers.set(cluster, this);
  }

  get copies(): DiskCopy[] {
    return [...this.#slots.values()];
  }

  /** Takes a copy that no drawn one replaces. */
  add(machine: Machine): void {
    this.#progressOf(machine).onQuiet(this.#cluster.world.now);
    this.#fill(-1 - this.#slots.size, machine, 'step of the script');
  }

  /** A later cluster, and a clone, use the same groups and indexes for other states. */
  get #isFirstCluster(): boolean {
    const { era, world } = this.#cluster;
    const hasRecovered = 'recoveries' in world.counts || 'recoveries interrupted' in world.counts;
    return era === 0 && !hasRecovered && world.plan.clones === undefined;
  }

  /** The machine whose node is running now. */
  get #current(): Machine | undefined {
    const { world, machines } = this.#cluster;
    const { process } = world.events;
    if (process === null || !this.#isFirstCluster) return undefined;
    return machines.find(({ lifetime }) => lifetime === process);
  }

  #progressOf(machine: Machine): NodeProgress {
    const node = this.#nodes.get(machine) ?? new NodeProgress(this.#commits);
    this.#nodes.set(machine, node);
    return node;
  }

  /** A node may apply an entry that only the others have synced. */
  #whenSynced(note: (node: NodeProgress, hasHappened: () => boolean) => void): void {
    const machine = this.#current;
    if (!machine?.lifetime) return;
    const { events } = this.#cluster.world;
    const writes = [...(this.#unsynced.get(machine.lifetime) ?? [])];
    let left = writes.length + 1;
    const onSynced = (): void => {
      if (--left === 0) note(this.#progressOf(machine), events.survival());
    };
    for (const waiting of writes) waiting.push(onSynced);
    onSynced();
  }

  #watchJournals(): void {
    const onAppend = (group: GroupId, indexes: readonly number[]): (() => void) => {
      const machine = this.#current;
      if (!machine?.lifetime || indexes.length === 0) return () => {};
      const { appended } = this.#progressOf(machine);
      for (const index of indexes) {
        this.#commits.onAppended(group, index);
        appended.set(group, Math.max(index, appended.get(group) ?? 0));
      }
      const unsynced: Unsynced = this.#unsynced.get(machine.lifetime) ?? new Set();
      const waiting: (() => void)[] = [];
      this.#unsynced.set(machine.lifetime, unsynced.add(waiting));
      return () => {
        unsynced.delete(waiting);
        for (const call of waiting) call();
      };
    };
    const onGivenUp = (group: GroupId, last: number): void => {
      const machine = this.#current;
      if (machine) this.#progressOf(machine).onGivenUp(group, last);
    };
    intercept(Journal.prototype, 'giveUpAfter', (giveUpAfter) => {
      return function (this: Journal, group, last, end): void {
        onGivenUp(group, last);
        giveUpAfter.call(this, group, last, end);
      };
    });
    intercept(Journal.prototype, 'append', (append) => {
      return function (this: Journal, group, write, done): void {
        const indexes = write.entries.map(({ index }) => index);
        const onSynced = onAppend(group, indexes);
        append.call(this, group, write, () => {
          onSynced();
          done();
        });
      };
    });
  }

  #watchCatalogs(): void {
    const onCatalog = (catalog: Catalog, index: number): void => {
      if (this.#current === undefined) return;
      this.#commits.onCatalog(catalog, { index, atMs: this.#cluster.world.now });
      this.#whenSynced((node, hasHappened) => node.onCatalog(catalog, index, hasHappened));
    };
    intercept(CatalogTable.prototype, 'read', (read) => {
      return function (this: CatalogTable): Promise<Catalog> {
        const { index } = this;
        const reading = read.call(this);
        // The caller gets the original promise, with its failure and without a further turn.
        reading.then(
          (catalog) => onCatalog(catalog, index),
          () => {},
        );
        return reading;
      };
    });
  }

  #watchProblems(): void {
    const onLost = (subject: string): void => {
      const machine = this.#current;
      if (machine) this.#progressOf(machine).gaveWay.set(subject, this.#commits.tick());
    };
    intercept(ProblemList.prototype, 'raise', (raise) => {
      return function (this: ProblemList, report, owner): void {
        if (report.kind === STATE_LOST) onLost(report.subject ?? '');
        raise.call(this, report, owner);
      };
    });
  }

  #watchSteps(): void {
    const onStep = (step: Step, machine?: Machine): void => this.#onStep(step, machine);
    intercept(DatabaseMachine.prototype, 'persist', (persist) => {
      return function (this: DatabaseMachine, done): void {
        onStep('checkpoint');
        persist.call(this, done);
      };
    });
    intercept(DatabaseMachine.prototype, 'restore', (restore) => {
      return function (this: DatabaseMachine, path, done): void {
        onStep('snapshot');
        restore.call(this, path, done);
      };
    });
    intercept(MachineDisk.prototype, 'unlink', (unlink) => {
      return function (this: MachineDisk, path, at): void {
        if (STATE_FILES.test(path)) onStep('deletion');
        unlink.call(this, path, at);
      };
    });
    intercept(Machine.prototype, 'start', (start) => {
      return function (this: Machine): void {
        if (this.lifetime === null) onStep('restart', this);
        start.call(this);
      };
    });
  }

  /** The length of a run is unknown, so each step may replace a copy: reservoir sampling. */
  #onStep(step: Step, machine: Machine | undefined = this.#current): void {
    const { world } = this.#cluster;
    const draw = this.#draw;
    const node = machine && this.#nodes.get(machine);
    if (machine === undefined || node === undefined || machine.role === 'witness') return;
    if (!this.#isFirstCluster || (this.#commits.catalog?.volumes.size ?? 0) === 0) return;
    const weight = WEIGHTS[step] * (node.isBehind(world.now) ? BEHIND_FACTOR : 1);
    this.#weight += weight;
    for (let slot = 0; slot < (world.plan.recoveries ?? 0); slot++) {
      if (draw.below(this.#weight) >= weight) continue;
      const delayMs = draw.exponential(draw.pick(DELAYS_MS));
      world.events.at(world.now + delayMs, null, () => this.#fill(slot, machine, step));
    }
  }

  #fill(slot: number, machine: Machine, step: Step | 'step of the script'): void {
    const { world } = this.#cluster;
    const commits = this.#commits;
    const node = this.#progressOf(machine);
    const reason = this.#exceptionOf(machine);
    if (reason !== null || commits.catalog === null || node.catalog === null)
      return world.count(`consistent: moments ${reason ?? 'before the node has joined'}`);
    const { id, number, role, command, lifetime } = machine;
    // A process in a blocking call has already relied on syncs that are not complete yet.
    const isKill = (lifetime?.time ?? 0) > world.now || this.#draw.percent(50);
    const atMs = Math.max(world.now, lifetime?.time ?? 0);
    const end = `${isKill ? 'killed' : 'without power'} at ${(atMs / 1000).toFixed(3)} s`;
    this.#slots.set(slot, {
      atMs,
      tick: commits.tick(),
      description: `${id}, ${end} after a ${step}`,
      isBehind: node.isBehind(world.now),
      machine: { id, number, role, command },
      image: machine.disk.image(isKill ? 'written' : 'durable'),
      commits,
      catalog: commits.catalog,
      ownCatalog: node.catalog,
      hasCatalogTail: (node.appended.get(CLUSTER_GROUP) ?? 0) > node.catalogIndex,
      applied: new Map(node.applied),
      appended: new Map(node.appended),
      gaveWay: new Map(node.gaveWay),
      catchUps: node.catchUps,
      settled: node.settled,
    });
  }

  #exceptionOf({ id, isCorrupt, disk, isDismissed }: Machine): string | null {
    if (!this.#isFirstCluster) return 'after the end of the first cluster';
    if (isCorrupt || disk.wasDamaged || this.#cluster.world.wentBack.has(id))
      return 'with injected damage';
    return isDismissed ? 'of a removed node' : null;
  }
}
