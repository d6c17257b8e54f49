import type { SpooledBytes } from '../../base/pure/spooled.ts';

/** An election term. Terms only increase, and each has at most one leader (Raft §5.1). */
export type Term = number;

/** The position of an entry in a replicated log. The first entry has index 1. */
export type Index = number;

/** The type of an entry: a state machine command, a configuration, or a new leader's no-op. */
export type EntryKind = 'normal' | 'config' | 'noop';

/** An entry of the replicated log. `data` must not be modified. */
export interface Entry {
  readonly index: Index;
  readonly term: Term;
  readonly kind: EntryKind;
  readonly data: Uint8Array;
  /** Set by the journal if each use of `data` reads these bytes. The log takes them over. */
  readonly spooled?: SpooledBytes;
}

/** The index and term that together identify a log entry. */
export interface Position {
  readonly index: Index;
  readonly term: Term;
}

/** The term and vote, which a node must persist before it responds to messages (Raft figure 2). */
export interface HardState {
  readonly term: Term;
  /** The candidate that this node voted for in `term`, or null if it has not voted. */
  readonly vote: string | null;
}

/** Returns an entry that keeps no data in memory: each use of that calls `read`. */
export function lazyEntry(
  { index, term, kind }: Omit<Entry, 'data'>,
  read: () => Uint8Array,
): Entry {
  return {
    index,
    term,
    kind,
    get data() {
      return read();
    },
  };
}
