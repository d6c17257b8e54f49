import type { Index } from '../../replication/raft/entry.ts';

/** The states from one log index to another, or the entries that lead from the one to the other. */
export interface IndexRange {
  readonly from: Index;
  readonly to: Index;
}

/** The end of a range that grows with the log. Unlike `Infinity`, it survives JSON. */
export const OPEN_END: Index = Number.MAX_SAFE_INTEGER;

/** Joins the ranges that touch or overlap. The result ascends. */
export function joinRanges(ranges: readonly IndexRange[]): IndexRange[] {
  const joined: { from: Index; to: Index }[] = [];
  for (const { from, to } of ranges.toSorted((a, b) => a.from - b.from)) {
    const last = joined.at(-1);
    if (last !== undefined && from <= last.to) last.to = Math.max(last.to, to);
    else joined.push({ from, to });
  }
  return joined;
}

/** Whether one of `ranges` has all of `wanted`. */
export function coversRange(ranges: readonly IndexRange[], wanted: IndexRange): boolean {
  return ranges.some(({ from, to }) => from <= wanted.from && wanted.to <= to);
}

/** Whether one of `ranges` has the state `index`. */
export function coversIndex(ranges: readonly IndexRange[], index: Index): boolean {
  return coversRange(ranges, { from: index, to: index });
}

/** Returns the parts of `wanted` that the `joined` ranges lack. */
export function missingRanges(joined: readonly IndexRange[], wanted: IndexRange): IndexRange[] {
  const missing: IndexRange[] = [];
  let { from } = wanted;
  for (const range of joined) {
    const to = Math.min(range.from, wanted.to);
    if (from < to) missing.push({ from, to });
    from = Math.max(from, range.to);
  }
  return from < wanted.to ? [...missing, { from, to: wanted.to }] : missing;
}
