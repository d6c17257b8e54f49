import type { NodeId } from '../base/ids.ts';
import type { Index } from '../raft/entry.ts';

/** What became of something that was proposed. */
export type ProposalOutcome =
  /** Committed and applied here; with `isEarly`, maybe only stored here. */
  | { readonly kind: 'applied'; readonly index: Index; readonly result: Uint8Array }
  /** Nothing was done. `leader` is who to ask instead, when known. */
  | { readonly kind: 'refused'; readonly reason: RefusalReason; readonly leader: NodeId | null }
  /** Another leader's entry took its place: nothing was done, nothing will be. */
  | { readonly kind: 'superseded' }
  /** It may be applied later, or never. */
  | { readonly kind: 'unknown'; readonly reason: string };

/** Why nothing was done. */
export type RefusalReason =
  | 'not-leader'
  /** The transaction that it was to go on with is not open any more. */
  | 'ended'
  | 'transferring'
  | 'overloaded'
  /** Another write went on for so long that this one was not begun in time. */
  | 'busy'
  | 'removed'
  /** The chain has fewer members than its minimum. */
  | 'short-chain'
  | 'stopping'
  | 'disk-full'
  | 'pending'
  | 'not-ready'
  | 'invalid';

/** What became of a wait for a read index. */
export type ReadOutcome =
  /** Everything committed before the read began is applied here. */
  | { readonly kind: 'ready'; readonly index: Index }
  /** No leader confirmed it in time. */
  | { readonly kind: 'timeout' }
  /** This node is no member of the chain: another node has to answer. */
  | { readonly kind: 'outside' }
  | { readonly kind: 'stopping' };
