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
