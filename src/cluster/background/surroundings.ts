import type { GroupId } from '../../base/pure/ids.ts';
import type { Member } from '../../replication/raft/config.ts';
import type { Parts } from '../control/parts.ts';
import type { QueueSurroundings } from './task-queue.ts';

/** A database on other nodes counts as in use for one to two such periods after its log grew. */
const IN_USE_MS = 5000;

/** Databases sleep sooner only beyond the limit of awake ones, so wakes may exceed it by this. */
const EXCESS_MAX = 64;

/** Where the databases are, and which of their nodes this one reaches. It wakes none. */
export class DatabaseSurroundings implements QueueSurroundings {
  readonly #parts: Parts;
  #period = 0;
  #grown = new Set<GroupId>();
  #grownBefore = new Set<GroupId>();

  constructor(parts: Parts) {
    this.#parts = parts;
  }

  get isCrowded(): boolean {
    return this.#parts.node.host.groups.excess >= EXCESS_MAX;
  }

  /** Notes that a database has woken, or that its log has grown on other nodes. */
  onWoken(group: GroupId): void {
    this.#age();
    if (!this.#parts.node.held.has(group)) this.#grown.add(group);
  }

  isInUse(group: GroupId): boolean {
    if (this.#parts.node.host.groups.replica(group) !== null) return true;
    this.#age();
    return this.#grown.has(group) || this.#grownBefore.has(group);
  }

  teamOf(group: GroupId): string {
    const { databases, retired, layouts } = this.#parts.agent.catalog;
    const chain = layouts.get(group)?.order.map(({ incarnation }) => incarnation);
    if (chain !== undefined) return `chain ${chain.join()}`;
    const placement = (databases.get(group) ?? retired.get(group))?.placement;
    const nodes = `${placement?.nodes.join() ?? 'all'} ${placement?.goal?.join() ?? ''}`;
    return databases.has(group) ? nodes : `ended ${nodes}`;
  }

  /** Judges only teams: a database on all nodes has its majority whenever the cluster has. */
  obstacleOf(group: GroupId): string | null {
    const placement = this.#parts.agent.catalog.databases.get(group)?.placement ?? null;
    if (placement === null) return null;
    const holders = this.#holdersOf(group);
    const absent = holders.filter((member) => !this.#isPresent(member)).map(({ id }) => id);
    if (2 * absent.length < holders.length) return null;
    const nodes = absent.sort().join(', ') || 'its nodes';
    return `the database has no majority: ${nodes} cannot be reached`;
  }

  /**
   * Returns how many nodes should try to wake a database before this one, or null if this one has
   * no copy that can lead. Nodes that wake it at the same time would compete in its election.
   */
  rankFor(group: GroupId): number | null {
    const { node } = this.#parts;
    const ids = this.#holdersOf(group)
      .filter((member) => member.role !== 'witness' && member.role !== 'replica')
      .filter((member) => this.#isPresent(member))
      .map(({ id }) => id)
      .sort();
    const own = ids.indexOf(node.id);
    return own < 0 || !node.held.has(group) ? null : (own + group) % ids.length;
  }

  #holdersOf(group: GroupId): readonly Member[] {
    const { agent, node } = this.#parts;
    const nodes = agent.catalog.databases.get(group)?.placement?.nodes;
    return node.members.filter(({ incarnation }) => nodes?.includes(incarnation) !== false);
  }

  #isPresent({ incarnation }: Member): boolean {
    const { node } = this.#parts;
    return incarnation === node.incarnation || node.isConnected(incarnation);
  }

  #age(): void {
    const period = Math.floor(this.#parts.clock.now() / IN_USE_MS);
    if (period === this.#period) return;
    this.#grownBefore = period === this.#period + 1 ? this.#grown : new Set();
    this.#grown = new Set();
    this.#period = period;
  }
}
