import type { GroupId, Incarnation, NodeId } from '../../../base/pure/ids.ts';
import type { ChainNode, Layout } from '../../chain/layout.ts';
import { nextLayout } from '../../chain/reconfigure.ts';
import type { ChainReport } from '../../chain/report.ts';
import type { Member } from '../../raft/config.ts';
import type { ChainCatalog, ChainRecord } from './record.ts';
import type { Reports } from './reports.ts';

/**
 * The number of status report intervals (rounds) per election timeout. The coordinator counts
 * rounds instead of reading the clock. If its own process stalls, no rounds pass, so it does not
 * mistake the other nodes for dead.
 */
export const ROUNDS_PER_TIMEOUT = 5;

/**
 * If a node does not answer the node before it in the chain, it is excluded from the chain for this
 * many status report intervals.
 */
const SUSPECT_ROUNDS = 3 * ROUNDS_PER_TIMEOUT;

/** The node state that the coordinator reads. */
export interface CoordinatorPort {
  readonly catalog: () => ChainCatalog;
  readonly cluster: () => readonly Member[];
  /** Whether a node is connected. The local node counts as connected. */
  readonly isConnected: (node: ChainNode) => boolean;
  /**
   * The lease duration for new replication chains. A node may serve reads for this long after it
   * last confirmed that it still belongs to the chain.
   */
  readonly leaseMs: number;
}

interface Watched {
  /** When the coordinator first saw this chain, measured in status report intervals. */
  readonly since: number;
  suspects: readonly { readonly node: ChainNode; readonly until: number }[];
}

/**
 * Removes failed nodes from the replication chains and adds new nodes. The coordinator runs on the
 * leader of the catalog, the internal database that lists all databases. Its durable state is all
 * in the catalog, so a new leader can take over as soon as each node has sent a status report.
 */
export class Coordinator {
  readonly #port: CoordinatorPort;
  readonly #heard = new Map<NodeId, { readonly round: number; readonly reports: Reports }>();
  readonly #watched = new Map<GroupId, Watched>();
  #round = 0;
  #isSaving = false;

  constructor(port: CoordinatorPort) {
    this.#port = port;
  }

  onReports(from: NodeId, reports: Reports): void {
    this.#heard.set(from, { round: this.#round, reports });
  }

  onDisconnected(peer: NodeId): void {
    this.#heard.delete(peer);
  }

  /**
   * Starts the next status report interval. A node that has sent no report for an election timeout
   * counts as dead.
   */
  nextRound(): void {
    this.#round++;
    for (const [id, { round }] of this.#heard) {
      if (this.#round - round > ROUNDS_PER_TIMEOUT) this.#heard.delete(id);
    }
  }

  /** Decides which chains need a change of their member list, and saves the new lists. */
  decide(): void {
    if (this.#isSaving) return;
    const { records, save } = this.#port.catalog();
    for (const group of this.#watched.keys()) if (!records.has(group)) this.#watched.delete(group);
    const connected = this.#port.cluster().filter(this.#port.isConnected);
    const layouts = new Map<GroupId, Layout>();
    for (const [group, record] of records) {
      const layout = this.#next(group, record, connected);
      if (layout !== null) layouts.set(group, layout);
    }
    if (layouts.size === 0) return;
    this.#isSaving = true;
    save(layouts, () => {
      this.#isSaving = false;
    });
  }

  #next(group: GroupId, record: ChainRecord, connected: readonly Member[]): Layout | null {
    const { layout, policy, maker } = record;
    const watched = this.#watched.get(group) ?? { since: this.#round, suspects: [] };
    this.#watched.set(group, watched);
    const reports = new Map<Incarnation, ChainReport>();
    for (const { id, incarnation } of connected) {
      const report = this.#heard.get(id)?.reports.get(group);
      if (report !== undefined) reports.set(incarnation, report);
    }
    // If the chain or the coordinator has just started, give all nodes time to send a report.
    const isEarly = this.#round - watched.since <= ROUNDS_PER_TIMEOUT;
    if (isEarly && reports.size < connected.length) return null;
    const until = this.#round + SUSPECT_ROUNDS;
    const found = layout === null ? [] : unreachableIn(layout, reports);
    watched.suspects = [
      ...watched.suspects.filter((one) => one.until > this.#round && !found.includes(one.node)),
      ...found.map((node) => ({ node, until })),
    ];
    return nextLayout(layout, {
      key: String(group),
      policy,
      maker,
      reports,
      suspects: watched.suspects.map(({ node }) => node),
      cluster: this.#port.cluster(),
      leaseMs: this.#port.leaseMs,
    });
  }
}

/** Returns the chain members that report to the coordinator but do not answer their predecessor. */
function unreachableIn(
  { order, epoch }: Layout,
  reports: ReadonlyMap<Incarnation, ChainReport>,
): readonly ChainNode[] {
  return order.filter(({ incarnation }, at) => {
    const before = reports.get(order[at - 1]?.incarnation ?? '');
    const own = reports.get(incarnation);
    // `needsEpoch` means that the member has restarted. It then ignores its predecessor until the
    // chain is reconfigured, so its silence does not mean that it is unreachable.
    if (own === undefined || (own.epoch === epoch && own.needsEpoch)) return false;
    return before?.epoch === epoch && before.isBlocked;
  });
}
