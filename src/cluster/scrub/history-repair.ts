/**
 * Replaces damaged history by segments from other nodes. The fetch of the past does that, because
 * it does not count *condemned* files. Those stay in use until all of their states have arrived.
 */

import { finished } from '../../base/disk/task.ts';
import type { GroupId } from '../../base/pure/ids.ts';
import { coversRange, type IndexRange } from '../../database/history/ranges.ts';
import type { DatabaseRecord } from '../catalog/records.ts';
import { recordIn } from '../past/history-nodes.ts';
import { hasWindow, isBeforeWindow, PastInventory } from '../past/inventory.ts';
import type { ScrubParts } from './groups.ts';
import type { RemainingDamage } from './kind.ts';

/** The states that must arrive. It is stored, since a restart would not miss a deleted file. */
export interface HistoryGap extends IndexRange {
  readonly newestMs: number;
}

/** Returns the gaps among the parts of an item. */
export function gapsIn(parts: readonly string[]): HistoryGap[] {
  return parts.filter((part) => part.startsWith('{')).map((part) => JSON.parse(part) as HistoryGap);
}

/** Returns null once no file is condemned, and the `known` gaps are closed or have expired. */
export async function replaceCondemned(
  parts: ScrubParts,
  group: GroupId,
  known: readonly HistoryGap[],
): Promise<Omit<RemainingDamage, 'files'> | null> {
  const { agent, node, exchange, scope } = parts;
  const { history } = node;
  const record = recordIn(agent.catalog, group);
  if (record === null || !hasWindow(parts, group)) return null;
  const gap = gapOf(parts, record, known);
  if (gap !== null || history.damage.isLastStateCondemned(group)) {
    const outcome = await exchange.receiver.fetch(group, null);
    const own = await PastInventory.take({ ...parts, signal: scope.signal }, record);
    if (gap === null ? own.end === 0 : !coversRange(own.history, gap)) {
      const reason = 'reason' in outcome ? outcome.reason : 'no node has an intact copy';
      const isLost = outcome.kind === 'complete';
      return { parts: [JSON.stringify(gap)], isLost, isPast: true, reason };
    }
  }
  await finished(history.damage.dropCondemned(group));
  return null;
}

/** Returns the states within the window that the condemned files had, or null. */
function gapOf(
  parts: ScrubParts,
  { id: group, begins }: DatabaseRecord,
  known: readonly HistoryGap[],
): HistoryGap | null {
  const { history } = parts.node;
  const files = history.filesOf(group).filter(({ isCondemned }) => isCondemned);
  const gaps: HistoryGap[] = files
    .filter(({ segment, summary }) => segment !== null || summary.bytes > 0)
    .map(({ segment, summary: { after, through, newestMs } }) => ({
      ...(segment ?? { from: after, to: through }),
      newestMs: newestMs || (known[0]?.newestMs ?? Math.floor(parts.clock.calendar())),
    }));
  gaps.push(...known.filter((gap) => history.wouldKeep(group, gap)));
  const wanted = gaps.filter(({ newestMs }) => !isBeforeWindow(parts, group, newestMs));
  let from = Math.max(begins, Math.min(...wanted.map((gap) => gap.from)));
  // Other nodes offer nothing that has expired.
  for (const block of files.values().flatMap((file) => file.blocks(-1))) {
    if (block.from.clockMs > 0 && !isBeforeWindow(parts, group, block.from.clockMs)) break;
    if (block.from.clockMs > 0) from = Math.max(from, block.to.index);
  }
  const to = Math.max(...wanted.map((gap) => gap.to));
  const newestMs = Math.max(...wanted.map((gap) => gap.newestMs));
  return from <= to ? { from, to, newestMs } : null;
}
