// Decides how the coordinator changes the members of a replication chain. The coordinator may have
// stale information, or believe that a healthy node is down. Two rules keep the changes safe:
//
// 1. The head is always a node that has every committed entry (`Layout.complete`).
// 2. A removed member may serve reads until its lease ends, so the next commit must wait for that.
//    `Layout.removed` lists such members until the new chain has committed an entry.

import type { ChainPolicy } from '../../base/pure/chain-policy.ts';
import type { Incarnation } from '../../base/pure/ids.ts';
import type { Member } from '../raft/config.ts';
import { type ChainNode, includes, isShort, type Layout } from './layout.ts';
import { holdsData, place } from './placement.ts';
import type { ChainReport } from './report.ts';

/**
 * The first epoch (version number of the member list) of a new replication chain. The epoch is also
 * used as the term of log entries. It starts at 2, because term 1 is reserved for data that is
 * imported when the database is created.
 */
const FIRST_EPOCH = 2;

/** The default minimum chain length, which puts every acknowledged write on two disks. */
const MINIMUM = 2;

/** The inputs for deciding which nodes form a replication chain, and in what order. */
export interface Situation {
  /** Identifies the chain. It is hashed to choose nodes, so that chains are spread evenly. */
  readonly key: string;
  readonly policy: ChainPolicy;
  readonly cluster: readonly Member[];
  /** The status reports of the reachable nodes. */
  readonly reports: ReadonlyMap<Incarnation, ChainReport>;
  /** Nodes that recently failed to respond to their predecessor in the chain. */
  readonly suspects: readonly ChainNode[];
  /**
   * If the database is being created from existing data, the node that has this data; otherwise
   * null. That node stays in the chain until the database has been created.
   */
  readonly maker: Incarnation | null;
  /** The lease duration for a new chain. */
  readonly leaseMs: number;
}

/**
 * Returns the chain's next layout (its members and their order), given the current one in `stored`.
 * Returns null if no change is needed or possible.
 */
export function nextLayout(stored: Layout | null, situation: Situation): Layout | null {
  const before = stored === null ? emptyLayout(situation) : withProgress(stored, situation);
  const { policy, key, reports, suspects } = situation;
  const nodes = situation.cluster.filter(holdsData);
  const healthy = nodes.filter((node) => {
    return reports.get(node.incarnation)?.shouldLeave === false && !includes(suspects, node);
  });
  const wanted = place(policy, { key, nodes, healthy, members: before.order }).map(nodeOf);
  const minimum = policy.minimum || Math.min(MINIMUM, wanted.length || MINIMUM);
  const order = nextOrder(before, { wanted, healthy, minimum }, situation);
  // Keep the layout until a node that has every committed entry is reachable again.
  if (order === null) return null;
  const all = [...reports.values()];
  const isNew =
    !isEqual([order, minimum], [before.order, before.minimum]) ||
    all.some(({ epoch }) => epoch > before.epoch) ||
    order
      .map(({ incarnation }) => reports.get(incarnation))
      .some((report) => report?.epoch === before.epoch && report.needsEpoch);
  const isOutside = (node: ChainNode): boolean => !includes(order, node);
  const next: Layout = {
    ...before,
    epoch: isNew ? Math.max(before.epoch, ...all.map(({ epoch }) => epoch)) + 1 : before.epoch,
    order,
    joining: wanted.filter(isOutside),
    // `complete` lists the nodes that have every committed entry. Remove former members from it,
    // because they will miss new commits. Keep them if the chain is too short to commit anything.
    complete: before.complete.filter((node) => isShort({ order, minimum }) || !isOutside(node)),
    removed: [...before.removed, ...before.order].filter(isOutside),
    minimum,
  };
  return isEqual(next, stored) ? null : { ...next, revision: before.revision + 1 };
}

/**
 * Returns a layout without members, from which a new chain's first layout is derived. If the new
 * database is empty, any node may become the head of the chain. If it is created from existing
 * data, the head must be the node that has this data.
 */
function emptyLayout(situation: Situation): Layout {
  const { maker, leaseMs } = situation;
  const nodes = situation.cluster.filter(holdsData).map(nodeOf);
  const complete = nodes.filter(({ incarnation }) => maker === null || incarnation === maker);
  const lists = { order: [], joining: [], complete, removed: [] };
  return { revision: 0, epoch: FIRST_EPOCH - 1, ...lists, minimum: 0, leaseMs };
}

/**
 * Updates the layout from the nodes' reports. Once the chain has committed an entry in the current
 * epoch, all its members are `complete`: they have every committed entry.
 *
 * An operator can force a restart when no complete node is usable. The node with the newest log is
 * then treated as complete.
 */
function withProgress(layout: Layout, situation: Situation): Layout {
  const { reports, policy } = situation;
  const hasBegun = [...reports.values()].some((one) => one.epoch === layout.epoch && one.hasBegun);
  const known = hasBegun ? { ...layout, complete: layout.order, removed: [] } : layout;
  if (policy.restartEpoch !== layout.epoch) return known;
  if (known.complete.some((node) => isUsable(node, situation))) return known;
  // Wait for reports from all nodes, because an unreachable node may have a newer log.
  const logs = situation.cluster
    .filter(holdsData)
    .map((node) => ({ node, ...reports.get(node.incarnation) }));
  if (logs.some(({ isRecovering }) => isRecovering !== false)) return known;
  logs.sort(
    (a, b) => (b.lastEpoch ?? 0) - (a.lastEpoch ?? 0) || (b.lastIndex ?? 0) - (a.lastIndex ?? 0),
  );
  return { ...known, complete: logs.slice(0, 1).map(({ node }) => nodeOf(node)) };
}

/**
 * Returns the chain's next members, from head to tail. The head must have every committed entry, so
 * the result is null if no such node is reachable.
 */
function nextOrder(
  layout: Layout,
  goal: { wanted: readonly ChainNode[]; healthy: readonly ChainNode[]; minimum: number },
  situation: Situation,
): readonly ChainNode[] | null {
  const { wanted, healthy, minimum } = goal;
  const isComplete = (node: ChainNode): boolean => includes(layout.complete, node);
  const canServe = (node: ChainNode): boolean => {
    if (!isUsable(node, situation) || includes(situation.suspects, node)) return false;
    const report = situation.reports.get(node.incarnation);
    const isCaughtUp = report?.epoch === layout.epoch && report.isCaughtUp;
    return isCaughtUp || isComplete(node) || includes(layout.order, node);
  };
  const expected = wanted.filter((node) => includes(healthy, node));
  const order = expected.filter(canServe);
  // A member that is no longer wanted stays until its replacement has joined.
  for (const node of [...layout.order, ...wanted].filter(canServe)) {
    const shouldLeave = situation.reports.get(node.incarnation)?.shouldLeave === true;
    const length = shouldLeave ? minimum : Math.max(minimum, expected.length);
    const isNeeded = order.length < length || node.incarnation === situation.maker;
    if (isNeeded && !includes(order, node)) order.push(node);
  }
  const head = order.find(isComplete) ?? layout.complete.find((one) => isUsable(one, situation));
  return head === undefined ? null : [head, ...order.filter((node) => node !== head)];
}

function isUsable({ incarnation }: ChainNode, { reports }: Situation): boolean {
  return reports.get(incarnation)?.isRecovering === false;
}

function nodeOf({ id, incarnation }: ChainNode): ChainNode {
  return { id, incarnation };
}

function isEqual(left: unknown, right: unknown): boolean {
  return JSON.stringify(left) === JSON.stringify(right);
}
