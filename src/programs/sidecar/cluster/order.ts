// Keeps each node's transactions whole and in order when its rows are spread over several shards.
//
// The sender writes the parts of a transaction to their shards, and the last part only after the
// others are committed. That part carries a seal: for each shard, the log index of the sender's
// last write to it. A receiver holds a sender's parts until it has read that far in all shards.
//
// A request that has timed out can arrive after later ones. So a seal is void if rows of its sender
// that still wait lie between the write that it names and itself. An attempt after a failure may
// have such rows before it, so it seals with an empty part, after it has written all others.

import type { Row } from '../rows/row.ts';

/**
 * How long a part waits for its seal. A sender that fails between two shards seals the transaction
 * when it is back. Its rows must not wait forever, because a node that copies the shards has them.
 */
const HOLD_MS_MAX = 30_000;

/** The rows that one transaction wrote to one shard. */
export interface Part {
  readonly shard: number;
  /** Reading the shard after this log index returns the part again. */
  readonly after: number;
  /** The log index of the part's commit. */
  readonly index: number;
  readonly rows: readonly Row[];
  /** The sending node; null if the part need not wait. */
  readonly node: string | null;
  readonly seal: readonly number[] | null;
}

/** A part that is not applied yet, and since when it waits. */
export interface Held extends Part {
  readonly sinceMs: number;
}

/** The result of `release`. */
export interface Released {
  /** The rows to apply. Each list has whole transactions, and follows its node's earlier ones. */
  readonly transactions: readonly (readonly Row[])[];
  readonly held: readonly Held[];
  /** The nodes whose rows are released only because they have waited too long. */
  readonly overdue: ReadonlySet<string | null>;
}

/** Splits parts into those to apply now and those to hold. `read` is each shard's read index. */
export function release(parts: readonly Held[], read: readonly number[], nowMs: number): Released {
  const reached = new Map<string | null, number[]>();
  const unsealed = parts.filter(({ seal, rows }) => !isRead(seal, read) && rows.length > 0);
  for (const { node, seal, shard, index } of parts) {
    if (seal === null || !isRead(seal, read)) continue;
    const isBetween = (one: Held): boolean =>
      one.node === node &&
      one.shard === shard &&
      one.index > (seal[shard] ?? 0) &&
      one.index < index;
    if (unsealed.some(isBetween)) continue;
    const before = reached.get(node) ?? [];
    reached.set(
      node,
      read.map((_, at) => Math.max(before[at] ?? 0, at === shard ? index : (seal[at] ?? 0))),
    );
  }
  const isSealed = ({ node, shard, index }: Held): boolean =>
    node === null || index <= (reached.get(node)?.[shard] ?? 0);
  const isDue = (part: Held): boolean => isSealed(part) || nowMs - part.sinceMs > HOLD_MS_MAX;
  const overdue = parts.filter((part) => part.rows.length > 0 && isDue(part) && !isSealed(part));
  return {
    transactions: transactionsOf(parts.filter(isDue), read),
    held: parts.filter((part) => !isDue(part)),
    overdue: new Set(overdue.map(({ node }) => node)),
  };
}

/** Returns the indexes from which reading must resume after a restart, which forgets `held`. */
export function resumeFrom(read: readonly number[], held: readonly Held[]): readonly number[] {
  return read.map((index, at) => held.find(({ shard }) => shard === at)?.after ?? index);
}

/** Whether a part has a seal, and all writes that it names have been read. */
function isRead(seal: Part['seal'], read: readonly number[]): boolean {
  return seal?.every((needed, at) => needed <= (read[at] ?? Infinity)) ?? false;
}

/** Divides parts at the seals that have arrived in order. The rest is the last list. */
function transactionsOf(due: readonly Part[], read: readonly number[]): readonly Row[][] {
  const queues = Map.groupBy(
    due.filter(({ node }) => node !== null),
    ({ node, shard }) => `${shard} ${node}`,
  );
  const ends = [...queues.values()].flatMap((queue) =>
    queue.flatMap(({ node, seal, shard, index }, at) => {
      const isInOrder = (queue[at - 1]?.index ?? 0) <= (seal?.[shard] ?? 0);
      if (seal === null || !isInOrder || !isRead(seal, read)) return [];
      const reach = seal.map((last, one) => (one === shard ? index : last));
      return [{ node, reach, rank: reach.reduce((sum, one) => sum + one, 0) }];
    }),
  );
  const groups = due.filter(({ node }) => node === null).map((part) => [part]);
  for (const { node, reach } of ends.sort((a, b) => a.rank - b.rank))
    groups.push(reach.flatMap((last, shard) => takeThrough(queues.get(`${shard} ${node}`), last)));
  groups.push([...queues.values()].flat());
  return groups
    .map((group) => group.flatMap(({ rows }) => rows))
    .filter(({ length }) => length > 0);
}

/** Removes the parts up to the log index `last` from the start of `queue`, and returns them. */
function takeThrough(queue: Part[] = [], last: number): readonly Part[] {
  const later = queue.findIndex(({ index }) => index > last);
  return queue.splice(0, later === -1 ? queue.length : later);
}
