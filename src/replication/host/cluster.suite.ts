import assert from 'node:assert/strict';

import { MemoryDisk } from '../../base/disk/memory-disk.ts';
import { decodeText } from '../../base/pure/bytes.ts';
import type { GroupId, NodeId } from '../../base/pure/ids.ts';
import { silentLogger } from '../../base/pure/logger.ts';
import { ManualClock } from '../../base/pure/manual-clock.ts';
import { Sfc32 } from '../../base/pure/prng.ts';
import type { Role } from '../../base/pure/role.ts';
import { SnapshotStore } from '../journal/snapshots.ts';
import { Calls } from '../peer/calls.ts';
import { MemoryNetwork, type MemoryTransport } from '../peer/memory.ts';
import { helloOf } from '../peer/transport.suite.ts';
import type { Member } from '../raft/config.ts';
import { CountingMachine } from '../replica/machine.suite.ts';
import type { Replica } from '../replica/replica.ts';
import type { Group } from './groups/group.ts';
import type { Usage } from './groups/usage.ts';
import type { Handoff } from './handoff/handoff.ts';
import { openHandoff } from './handoff/open-handoff.ts';
import { answerPositions } from './handoff/own-positions.ts';
import { EMPTY_JOIN_PLAN, planJoin } from './membership/founding.ts';
import type { JoinPlan } from './membership/join-plan.ts';
import { PLAIN_PARTICIPATION } from './membership/participation.ts';
import { NodeHost } from './node-host.ts';
import { CLUSTER_GROUP, type NodeHostOptions } from './node-ports.ts';
import { type NodeStorage, openStorage } from './open-storage.ts';

const FOUNDERS = ['a:1', 'b:1', 'c:1'];
/** Idle time after which a replication group is closed to free its memory. */
export const SLEEP_AFTER_MS = 5000;
/** The id of a second Raft group that tests can open. The first, group 0, always exists. */
export const SECOND: GroupId = 2;

/** A test cluster with in-memory disks, an in-memory network and one manually advanced clock. */
export class TestCluster {
  readonly clock: ManualClock = new ManualClock();
  readonly network: MemoryNetwork = new MemoryNetwork({ clock: this.clock });
  readonly #nodes = new Map<NodeId, TestNode>();

  /** Starts a cluster of the nodes `a`, `b` and `c`. `role` is the role of node `c`. */
  constructor(role: Role = 'voter', trailingBytes = 0) {
    const how = { join: FOUNDERS, bootstrapExpect: 3, trailingBytes };
    for (const id of ['a', 'b']) this.start(id, how);
    this.start('c', { ...how, role });
    this.until(() => this.all().every((node) => node.replicas.has(CLUSTER_GROUP)));
  }

  all(): readonly TestNode[] {
    return [...this.#nodes.values()];
  }

  node(id: NodeId): TestNode {
    return this.#nodes.get(id) ?? assert.fail(`no node ${id}`);
  }

  start(
    id: NodeId,
    how: HowToStart,
    disk: MemoryDisk = new MemoryDisk({ later: (run) => this.clock.defer(run) }),
  ): TestNode {
    const node = new TestNode(id, { cluster: this, disk, ...how });
    this.#nodes.set(id, node);
    return node;
  }

  /** Lets time pass until `condition` holds. */
  until(condition: () => boolean): void {
    for (let left = 1000; !condition(); left--) {
      assert(left > 0, `timed out waiting for ${String(condition)}`);
      this.clock.advance(20);
    }
  }

  /** Waits until a group has a leader, and returns that node. */
  leaderOf(group: GroupId): TestNode {
    const isLeader = (node: TestNode): boolean => node.replicas.get(group)?.isReady === true;
    this.until(() => this.all().some(isLeader));
    return this.all().find(isLeader) ?? assert.fail();
  }

  /** Opens the group `SECOND` on all nodes, and makes node `id` its leader. */
  openSecond(id: NodeId): TestNode {
    const { members } = this.leaderOf(CLUSTER_GROUP).replica(CLUSTER_GROUP).raft.config;
    for (const node of this.all()) node.open(SECOND, members);
    const first = this.leaderOf(SECOND).replica(SECOND);
    if (first.raft.leader !== id) assert(first.raft.transferLeadership(id).ok);
    this.until(() => this.leaderOf(SECOND) === this.node(id));
    return this.node(id);
  }

  /** Waits until a group has the same state on all nodes, and returns that state. */
  settled(group: GroupId): CountingMachine['counts'] {
    const nodes = this.all().filter(({ host }) => host.self.role !== 'witness');
    const machines = nodes.map((node) => node.machine(group));
    this.clock.advance(100);
    this.until(() => machines.every(({ applied }) => applied === machines[0]?.applied));
    for (const { digest } of machines) assert.equal(digest, machines[0]?.digest);
    return machines[0]?.counts ?? {};
  }
}

/** The join settings and other options of a test node. */
export interface HowToStart {
  readonly join: readonly string[];
  readonly bootstrapExpect: number;
  readonly role?: Role;
  /** Bytes of log kept after compaction. */
  readonly trailingBytes?: number;
  /** See `NodeHostOptions.awakeMax`. */
  readonly awakeMax?: number;
  readonly bookkeepingBytesMax?: number;
  readonly openMax?: number;
  /** How long the opening of a state machine takes. By default, it ends at once. */
  readonly openingMs?: number;
}

type LimitName = 'awakeMax' | 'bookkeepingBytesMax' | 'openMax';

/** The default options of a test node. */
export const PLAIN_OPTIONS: Omit<NodeHostOptions, 'id' | 'incarnation' | 'clientAddress'> = {
  ...PLAIN_PARTICIPATION,
  cluster: null,
  version: '',
  entryFormat: 1,
  plan: EMPTY_JOIN_PLAN,
  initialData: null,
  leases: false,
  electionTimeoutMs: 1000,
  heartbeatIntervalMs: 100,
  compactBytes: 1e6,
  persist: null,
  trailingBytes: 0,
  snapshotPieceBytes: 1e6,
  sleepAfterMs: SLEEP_AFTER_MS,
};

/** One node of a test cluster, with its in-memory disk. */
export class TestNode {
  readonly disk: MemoryDisk;
  readonly storage: NodeStorage;
  readonly transport: MemoryTransport;
  /** The state machines that were opened and not closed, except that of the cluster's group. */
  readonly openMachines: Set<object> = new Set();
  readonly host: NodeHost;
  handoff: Handoff | undefined;
  readonly replicas: Map<GroupId, Replica> = new Map();
  /** The groups, other than the cluster's, that have been awake. */
  readonly groups: Map<GroupId, Group> = new Map();
  readonly stopped: Error[] = [];
  readonly machines: Map<GroupId, CountingMachine> = new Map();
  /** Whether `stop` was called. */
  isStopped = false;
  readonly #clock: ManualClock;
  readonly #openingMs: number;

  constructor(
    id: NodeId,
    options: HowToStart & { readonly cluster: TestCluster; readonly disk: MemoryDisk },
  ) {
    const { cluster, disk, join, bootstrapExpect, role = 'voter', trailingBytes = 0 } = options;
    const { clock, network } = cluster;
    const random = new Sfc32(1, id.charCodeAt(0));
    const address = `${id}:1`;
    this.#clock = clock;
    this.#openingMs = options.openingMs ?? 0;
    this.disk = disk;
    this.storage = openStorage({
      disk,
      path: '/data',
      id,
      defaultId: id,
      version: '',
      clock,
      random,
      logger: silentLogger,
      journal: { sync: 'inline', segmentBytes: 65_536, spares: 1 },
      onFatal: (error) => {
        throw error;
      },
      onSpace: () => {},
    });
    const plan = planJoin({ self: address, join, expect: bootstrapExpect });
    const { incarnation } = this.storage.directory;
    this.transport = network.transport({
      ...helloOf(id, address),
      role,
      incarnation,
      founders: plan.founders,
    });
    const { awakeMax, bookkeepingBytesMax, openMax } = options;
    const limits = { awakeMax, bookkeepingBytesMax, openMax };
    this.host = this.#makeHost(plan, { role, trailingBytes, ...limits });
    void this.transport.start(this.host);
    this.host.start(address);
  }

  #makeHost(
    plan: JoinPlan,
    options: Pick<NodeHostOptions, 'role' | 'trailingBytes' | LimitName>,
  ): NodeHost {
    const { directory, journal } = this.storage;
    const { node: id, incarnation, cluster: known } = directory;
    const clock = this.#clock;
    const random = new Sfc32(2, id.charCodeAt(0));
    const { disk, transport } = this;
    const calls = new Calls({ transport, clock, random });
    const snapshots = SnapshotStore.open({ disk, clock, directory: directory.snapshotsPath });
    const shared = { clock, logger: silentLogger, transport, calls, snapshots };
    this.handoff = openHandoff({
      ...shared,
      ...options,
      disk,
      path: directory.path,
      groups: () => host.groups.all,
      fatal: (error) => host.fail(error),
    });
    const host: NodeHost = new NodeHost(
      {
        ...PLAIN_OPTIONS,
        id,
        incarnation,
        cluster: known,
        clientAddress: `${id}:2`,
        plan,
        ...options,
      },
      {
        ...shared,
        random,
        handoff: this.handoff,
        journal,
        restored: (group) => this.storage.restored(group),
        openMachine: (group, done) => {
          if (group !== CLUSTER_GROUP) this.openMachines.add(this.machine(group));
          if (this.#openingMs === 0) done(null, this.machine(group));
          else clock.after(this.#openingMs, () => done(null, this.machine(group)));
        },
        vacateGroup: () => {
          throw new Error('These tests place no group');
        },
        removeGroup: (group) => {
          this.storage.journal.forget(group, () => this.machines.delete(group));
        },
        closeMachine: (machine, done) => {
          this.openMachines.delete(machine);
          clock.defer(done);
        },
        isStuck: () => false,
        rememberCluster: (cluster) => {
          directory.setCluster(cluster);
        },
      },
      {
        onEntered: ({ replica }) => this.replicas.set(CLUSTER_GROUP, replica),
        onAwake: (group) => {
          this.groups.set(group.id, group);
          this.replicas.set(group.id, group.replica);
        },
        onAsleep: (group) => this.replicas.delete(group),
        onStopped: (error) => this.stopped.push(error),
      },
    );
    answerPositions(shared, host.groups);
    return host;
  }

  machine(group: GroupId): CountingMachine {
    const machine = this.machines.get(group) ?? new CountingMachine(this.disk);
    this.machines.set(group, machine);
    return machine;
  }

  replica(group: GroupId): Replica {
    return this.replicas.get(group) ?? assert.fail(`no group ${group}`);
  }

  open(group: GroupId, founders: readonly Member[], staysAwake: boolean = true): Usage {
    return this.host.groups.add({ group, founders, staysAwake });
  }

  /** Increments the counter `name` in a group that this node leads; returns the new count. */
  count(group: GroupId, name: string): string {
    const results: string[] = [];
    this.replica(group).propose({
      run: this.machine(group).count(name),
      deadline: this.#clock.now() + 10_000,
      done: (outcome) => {
        results.push(outcome.kind === 'applied' ? decodeText(outcome.result) : outcome.kind);
      },
    });
    this.#clock.settle();
    assert.equal(results.length, 1);
    return results[0] ?? '';
  }

  stop(): void {
    this.isStopped = true;
    this.host.close();
    this.handoff?.close();
    void this.transport.close();
    this.storage.journal.close();
  }
}
