// Decides how the coordinator changes a chain. Stale reports and false failure detections cannot
// lose a write, because of two rules. The head is always chosen from `Layout.complete`. A member
// that leaves stays in `Layout.removed` until an epoch without that member has begun.

import type { ChainPolicy } from '../base/chain-policy.ts';
import type { Incarnation } from '../base/ids.ts';
import type { Member } from '../raft/config.ts';
import { type ChainNode, includes, isShort, type Layout } from './layout.ts';
import { holdsData, place } from './placement.ts';
import type { ChainReport } from './report.ts';

/** Epochs start at 2, because a database created from a copy already uses term 1. */
const FIRST_EPOCH = 2;

/** The default minimum chain length, which puts every acknowledged write on two disks. */
const MINIMUM = 2;

/** What the coordinator knows when it decides about one chain. */
export interface Situation {
  /** The hash key that spreads different chains over different nodes. */
  readonly key: string;
  readonly policy: ChainPolicy;
  readonly cluster: readonly Member[];
  /** The status reports of the reachable nodes. */
  readonly reports: ReadonlyMap<Incarnation, ChainReport>;
  /** Nodes whose predecessor could not reach them a short time ago. */
  readonly suspects: readonly ChainNode[];
  /** The node creating the database from a copy, or null. It stays a member until it is done. */
  readonly maker: Incarnation | null;
  /** The lease duration for a new chain. */
  readonly leaseMs: number;
}

/** The layout that should follow `stored`; null when nothing should change, or nothing can. */
export function nextLayout(stored: Layout | null, situation: Situation): Layout | null {
  const before = stored === null ? emptyLayout(situation) : withProgress(stored, situation);
  const { policy, key, reports, suspects } = situation;
  const nodes = situation.cluster.filter(holdsData);
  const healthy = nodes.filter((node) => {
    return reports.get(node.incarnation)?.isWeak === false && !includes(suspects, node);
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
    // A chain below its minimum length commits nothing, so former members miss no commits.
    complete: before.complete.filter((node) => isShort({ order, minimum }) || !isOutside(node)),
    removed: [...before.removed, ...before.order].filter(isOutside),
    minimum,
  };
  return isEqual(next, stored) ? null : { ...next, revision: before.revision + 1 };
}

/**
 * The placeholder before the first layout. If the database is empty, any node may become the head.
 */
function emptyLayout(situation: Situation): Layout {
  const { maker, leaseMs } = situation;
  const nodes = situation.cluster.filter(holdsData).map(nodeOf);
  const complete = nodes.filter(({ incarnation }) => maker === null || incarnation === maker);
  const lists = { order: [], joining: [], complete, removed: [] };
  return { revision: 0, epoch: FIRST_EPOCH - 1, ...lists, minimum: 0, leaseMs };
}

/** Updates `complete` and `removed` from the reports, or from an operator's forced restart. */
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
 * Returns the next members, headed by a node with all committed entries; null if none is reachable.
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
    const isWeak = situation.reports.get(node.incarnation)?.isWeak === true;
    const length = isWeak ? minimum : Math.max(minimum, expected.length);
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
