import type { Index } from '../../replication/raft/entry.ts';

/** Returns the last index of a range at which `holds` is true, if it is true for the first ones. */
export async function lastIndexWhere(
  { from, below }: { readonly from: Index; readonly below: Index },
  holds: (index: Index) => Promise<boolean>,
): Promise<Index | null> {
  let before = from - 1;
  let inGap = below;
  // Most gaps are the last seconds, so the steps begin small, and then halve what is left.
  for (let step = 1; inGap - before > 1; step *= 4) {
    const index = Math.max(inGap - step, before + Math.ceil((inGap - before) / 2));
    if (await holds(index)) before = index;
    else inGap = index;
  }
  return before < from ? null : before;
}
