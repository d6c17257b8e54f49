import type { Entry, Index, Position } from './entry.ts';
import { entryBytes, type Log } from './log.ts';

/** Consecutive entries, and the position before the first. */
export interface EntryRun {
  readonly previous: Position;
  readonly entries: readonly Entry[];
}

/** What a follower needs from before the log. */
export interface WantedEntries {
  readonly after: Index;
  /** The position before the log's first entry. Its index is above `after`. */
  readonly logStart: Position;
  /** The run ends with the entry that reaches this size. With 0, it has no entry. */
  readonly bytesMax: number;
}

/** Committed entries that have left the log, and are kept for followers that lack them. */
export interface CompactedEntries {
  /** Returns the index after which all are kept, up to the start of the log. */
  keptAfter(logStart: Index): Index;
  /** Returns null unless the entries lead up to the log. The follower then gets a snapshot. */
  read(wanted: WantedEntries): EntryRun | null;
}

/** For a node that keeps none. */
export const NONE_KEPT: CompactedEntries = { keptAfter: (logStart) => logStart, read: () => null };

/** The content of one message to a follower. */
export interface OutgoingRun extends EntryRun {
  readonly through: Index;
  readonly bytes: number;
}

/** Returns the next entries for a follower, or null if it needs a snapshot. */
export function outgoingRunOf(
  { log, compacted }: { readonly log: Log; readonly compacted: CompactedEntries },
  { after, bytesMax }: Omit<WantedEntries, 'logStart'>,
): OutgoingRun | null {
  const term = log.term(after);
  if (term !== null) {
    const through = bytesMax === 0 ? after : log.throughWithin(after, bytesMax);
    const entries = log.entries(after, through);
    return { previous: { index: after, term }, entries, through, bytes: log.bytes(after, through) };
  }
  const run = compacted.read({ after, logStart: log.start, bytesMax });
  if (run === null) return null;
  const bytes = run.entries.reduce((sum, entry) => sum + entryBytes(entry), 0);
  return { ...run, through: after + run.entries.length, bytes };
}
