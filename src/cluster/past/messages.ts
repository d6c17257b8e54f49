/** What nodes ask each other about the past of a group. */

import type { GroupId, NodeId } from '../../base/pure/ids.ts';
import type { Undo } from '../../database/history/budget.ts';
import type { IndexRange } from '../../database/history/ranges.ts';
import type { Index } from '../../replication/raft/entry.ts';

/** Asks what a node has beyond the ranges of the sender. The answer is a `PastOffer`. */
export interface OfferQuestion {
  readonly kind: 'offer';
  readonly group: GroupId;
  /** Whether the sender knows that the group was dropped or replaced. */
  readonly hasEnded: boolean;
  readonly history: readonly IndexRange[];
  readonly changes: readonly IndexRange[];
}

/** The last state of a group that has ended. */
export interface LastState {
  /** The index of its `main.db`, and the size of that file. */
  readonly checkpoint: Index;
  readonly bytes: number;
  /** The end of the block that has the seal, or null if the node lacks it. */
  readonly seal: Index | null;
  readonly undo: Undo['kind'] | null;
}

/** What a node can send. */
export interface PastOffer {
  /** The last entry that the node has. */
  readonly end: Index;
  readonly segments: readonly IndexRange[];
  /** Each begins and ends between two transactions. */
  readonly changes: readonly IndexRange[];
  /** Whether the node has a copy, and knows that no other has older changes. */
  readonly hasOldestChanges: boolean;
  readonly last: LastState | null;
}

/** Something that travels as one file. */
export type PastItem =
  | ({ readonly kind: 'segment' | 'entries' | 'changes' } & IndexRange)
  | { readonly kind: 'db' | 'state' };

/** Asks for the piece of an item at `cursor`, which is 0 for the first. */
export interface ReadQuestion {
  readonly kind: 'read';
  readonly group: GroupId;
  readonly item: PastItem;
  readonly cursor: number;
}

/** Asks a node to fetch what it lacks. The answer is a `FetchOutcome`, or null while it works. */
export interface FetchQuestion {
  readonly kind: 'fetch';
  readonly group: GroupId;
  /** The node about whose part the outcome must be, or null for all that answer. */
  readonly giver: NodeId | null;
  /** A repeated question has the same ticket. */
  readonly ticket: string;
}

/** How a node's attempt to complete its past has ended. */
export type FetchOutcome =
  /** It has all that was offered. */
  | { readonly kind: 'complete' }
  /** It has all that it can get, but the `absent` nodes may have more. */
  | { readonly kind: 'partial'; readonly absent: readonly NodeId[]; readonly reason: string }
  /** With `declined`, it cannot keep or use the rest. After `failed`, a retry may succeed. */
  | { readonly kind: 'declined' | 'failed'; readonly reason: string };

/** Tells a keeper that all keepers have declined a part of a node's past. The answer is null. */
export interface UnkeptNotice {
  readonly kind: 'unkept';
  readonly group: GroupId;
  readonly giver: NodeId;
  readonly reason: string;
}

/** All questions. */
export type PastQuestion =
  | OfferQuestion
  | ReadQuestion
  | FetchQuestion
  | UnkeptNotice
  /** The answer is the node's `Standing` for the group. */
  | { readonly kind: 'standing'; readonly group: GroupId }
  /** Asks a leaving node what it has yet to hand over. The answer is a text, or null. */
  | { readonly kind: 'leaving' };

/** Sends questions to any node, also to this one. Both methods throw `QuorliteError`. */
export interface PastLink {
  ask<T>(to: NodeId, question: Exclude<PastQuestion, ReadQuestion>): Promise<T>;
  /** Returns the next cursor as a u53, which is 0 after the last piece, and then the bytes. */
  read(to: NodeId, question: ReadQuestion): Promise<Uint8Array>;
}
