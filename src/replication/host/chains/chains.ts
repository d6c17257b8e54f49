import type { GroupId, NodeId } from '../../../base/pure/ids.ts';
import { waitUntil } from '../../../base/pure/polling.ts';
import type { Alarm, Scope } from '../../../base/system/scope.ts';
import type { Chain } from '../../chain/chain.ts';
import { idsOf, includes } from '../../chain/layout.ts';
import { holdsData, wantedLength } from '../../chain/placement.ts';
import type { ChainReport } from '../../chain/report.ts';
import { decodeChainMessage } from '../../peer/chain-codec.ts';
import type { Packet } from '../../peer/transport.ts';
import type { Member } from '../../raft/config.ts';
import type { Index } from '../../raft/entry.ts';
import type { Replica } from '../../replica/replica.ts';
import { TOPIC } from '../../replica/topics.ts';
import type { Host } from '../host.ts';
import { CLUSTER_GROUP, type NodeHostOptions, type NodePorts } from '../node-ports.ts';
import { Coordinator, ROUNDS_PER_TIMEOUT } from './coordinator.ts';
import { Lease } from './lease.ts';
import type { ChainCatalog } from './record.ts';
import { decodeReports, encodeReports } from './reports.ts';

/**
 * The duration of a read lease, as a fraction of the election timeout. When a chain member dies,
 * writes must wait until its lease has expired.
 */
const LEASE_SHARE = 0.5;

/**
 * If the disk completes no pending write for this many status report intervals, the node reports
 * itself as unhealthy, so that the coordinator can take it out of the chain.
 */
const STALLED_ROUNDS = 2 * ROUNDS_PER_TIMEOUT;

/** Interval at which a node that is shutting down checks whether it has left its chains. */
const LEAVE_POLL_MS = 5;

interface Running {
  readonly core: Chain;
  /** The index of the last log entry that was on disk at the previous periodic status report. */
  durable: Index;
  /** The number of consecutive report intervals in which the disk completed no pending write. */
  stalled: number;
}

/**
 * Manages the databases on this node that use chain replication. It informs each chain when its
 * member list changes or this node's read lease is renewed. It also reports this node's status to
 * the coordinator, which is the node that chooses the members of all chains.
 */
export class Chains {
  readonly #options: NodeHostOptions;
  readonly #ports: NodePorts;
  readonly #host: Host;
  readonly #running = new Map<GroupId, Running>();
  #catalog: ChainCatalog = { records: new Map(), index: 0, save: () => {} };
  #cluster: { readonly replica: Replica; readonly lease: Lease } | null = null;
  #coordinator: Coordinator | null = null;
  readonly #round: Alarm;
  #isReportDue = false;
  #stage: 'running' | 'leaving' | 'closed' = 'running';

  constructor(options: NodeHostOptions, ports: NodePorts, host: Host, scope: Scope) {
    this.#options = options;
    this.#ports = ports;
    this.#host = host;
    this.#round = scope.alarm(() => this.#nextRound());
    scope.onStop(() => {
      this.#stage = 'closed';
      this.#coordinator = null;
    });
  }

  /**
   * Updates this node's list of chain-replicated databases from `catalog`. For a new database, call
   * this method before opening the database.
   */
  follow(catalog: ChainCatalog): void {
    this.#catalog = catalog;
    for (const group of this.#running.keys()) {
      if (!catalog.records.has(group)) this.#running.delete(group);
    }
    this.#update();
    this.#cluster?.lease.onFollowed(catalog.index);
    this.#reportSoon();
  }

  /** Whether a group uses chain replication instead of Raft. */
  has(group: GroupId): boolean {
    return this.#catalog.records.has(group);
  }

  /** Whether node `id` is a member of any chain. */
  hasMember(id: NodeId): boolean {
    const records = [...this.#catalog.records.values()];
    return records.some(({ layout }) => idsOf(layout?.order ?? []).includes(id));
  }

  /**
   * Returns how many more members a chain needs to reach its target length. Only `reachable`
   * members count. Returns null if the group is not a chain, or no members have been chosen yet.
   */
  missing(group: GroupId, cluster: readonly Member[], reachable: readonly NodeId[]): number | null {
    const record = this.#catalog.records.get(group);
    if (record === undefined || record.layout === null) return null;
    const { policy, layout } = record;
    const wanted = wantedLength(policy, { key: String(group), nodes: cluster.filter(holdsData) });
    const present = layout.order.filter(({ id }) => reachable.includes(id));
    return Math.max(0, Math.max(wanted, layout.minimum) - present.length);
  }

  /**
   * The node that chooses the members of all replication chains, or null if it is unknown. The
   * leader of the cluster's metadata database has this job.
   */
  get coordinator(): NodeId | null {
    return this.#cluster?.replica.leadership.leader ?? null;
  }

  /** Called when a group was opened, whether it uses Raft or chain replication. */
  onOpened(replica: Replica): void {
    const { group, core } = replica;
    if (group === CLUSTER_GROUP) {
      const lease = new Lease(this.#ports.clock, replica, () => this.#update());
      this.#cluster = { replica, lease };
    }
    if (core.protocol !== 'chain') return;
    this.#running.set(group, { core, durable: 0, stalled: 0 });
    this.#update();
    this.#reportSoon();
  }

  /** Called when the catalog (the cluster's metadata database) gets a new leader or has none. */
  onLeader(): void {
    const replica = this.#cluster?.replica;
    const { incarnation } = this.#options;
    this.#coordinator = null;
    if (replica?.isLeader === true) {
      this.#coordinator = new Coordinator({
        catalog: () => this.#catalog,
        cluster: () => {
          const members = replica.raft.settledConfig?.members ?? [];
          return members.filter((node) => this.#catalog.excludes?.(node) !== true);
        },
        isConnected: (node) =>
          node.incarnation === incarnation || includes(this.#ports.transport.connected(), node),
        leaseMs: this.#leaseMs,
      });
    }
    this.#reportSoon();
  }

  /** Renews this node's lease (its time-limited right to serve reads), if renewal is due. */
  needLease(group: GroupId): void {
    this.#cluster?.lease.need(this.#catalog.records.get(group)?.layout?.leaseMs ?? this.#leaseMs);
  }

  /** Handles a chain message or a status report. Returns false for any other packet. */
  onPacket(from: NodeId, packet: Packet): boolean {
    if (packet.kind !== 'note') return false;
    const { topic, group, body } = packet;
    if (topic === TOPIC.chainReports) {
      const reports = decodeReports(body);
      if (reports === null) this.#ports.transport.disconnect(from, 'Malformed chain status report');
      else this.#coordinator?.onReports(from, reports);
      this.#coordinator?.decide();
    } else if (topic === TOPIC.chain || topic === TOPIC.chainEntries) {
      const message = decodeChainMessage(body, { from, to: this.#options.id });
      if (message === null)
        this.#ports.transport.disconnect(from, 'Malformed chain replication message');
      else this.#host.onMessage(group, message);
    } else return false;
    return true;
  }

  onDisconnected(peer: NodeId): void {
    this.#coordinator?.onDisconnected(peer);
    this.#coordinator?.decide();
  }

  /**
   * Removes this node from its replication chains before shutdown. Otherwise, writes would block
   * until this node's read lease expires. The node stays in any chain that would become too short.
   */
  leave(done: () => void): void {
    const { clock } = this.#ports;
    if (this.#stage === 'running') this.#stage = 'leaving';
    this.#reportSoon();
    const hasLeft = (): boolean =>
      [...this.#running.values()].every(({ core: { layout, isOutside } }) => {
        return layout === null || isOutside || layout.order.length <= layout.minimum;
      });
    const deadline = clock.now() + this.#leaseMs;
    waitUntil({ clock, everyMs: LEAVE_POLL_MS, deadline }, hasLeft, () => done());
  }

  get #leaseMs(): number {
    return LEASE_SHARE * this.#options.electionTimeoutMs;
  }

  /**
   * Passes the latest member list to each replication chain, and then allows the chain to serve
   * reads. In the opposite order, a chain could serve reads with an outdated member list.
   */
  #update(): void {
    if (this.#cluster === null) return;
    const { replica, lease } = this.#cluster;
    const { clock, logger } = this.#ports;
    for (const [group, { core }] of this.#running) {
      const layout = this.#catalog.records.get(group)?.layout ?? null;
      if (layout !== null && layout.epoch !== core.layout?.epoch) {
        logger.info?.('Chain changed', { group, epoch: layout.epoch, order: idsOf(layout.order) });
      }
      if (layout !== null) core.setLayout(layout, replica.core.config.members, clock.now());
      core.confirmLayout(lease.confirmedMs);
      this.#host.schedule(group);
    }
  }

  #reportSoon(): void {
    if (this.#isReportDue || this.#catalog.records.size === 0) return;
    this.#isReportDue = true;
    this.#ports.clock.defer(() => {
      this.#isReportDue = false;
      this.#report();
    });
  }

  #report(): void {
    if (this.#stage === 'closed' || this.#catalog.records.size === 0) return;
    const { transport } = this.#ports;
    const roundMs = this.#options.electionTimeoutMs / ROUNDS_PER_TIMEOUT;
    this.#round.set(roundMs);
    const reports = new Map<GroupId, ChainReport>();
    for (const [group, { core, stalled }] of this.#running) {
      const report = core.report();
      const shouldLeave =
        report.shouldLeave || stalled >= STALLED_ROUNDS || this.#stage === 'leaving';
      reports.set(group, { ...report, shouldLeave });
      if (report.isRecovering) this.needLease(group);
    }
    const leader = this.coordinator;
    if (this.#coordinator !== null) {
      this.#coordinator.onReports(this.#options.id, reports);
      this.#coordinator.decide();
    } else if (leader !== null) {
      const note = { group: CLUSTER_GROUP, topic: TOPIC.chainReports };
      transport.send(leader, { kind: 'note', ...note, body: encodeReports(reports) });
    }
  }

  #nextRound(): void {
    for (const running of this.#running.values()) {
      const { durable, isSettled } = running.core;
      running.stalled = isSettled || durable !== running.durable ? 0 : running.stalled + 1;
      running.durable = durable;
    }
    this.#coordinator?.nextRound();
    this.#report();
  }
}
