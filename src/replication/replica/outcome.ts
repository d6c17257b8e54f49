import type { QuorliteError } from '../../base/pure/errors.ts';
import type { NodeId } from '../../base/pure/ids.ts';
import type { Index } from '../raft/entry.ts';
import type { TransactionState } from './machine.ts';

/** The outcome of a proposed entry. */
export type ProposalOutcome =
  /**
   * The command is committed and applied on this node. Exception: with chain replication, a client
   * can ask for a reply before the commit. The command is then only known to be on this node's
   * disk.
   */
  | {
      readonly kind: 'applied';
      readonly index: Index;
      readonly result: Uint8Array;
      /** The state in which an exclusive command left its transaction. */
      readonly transaction?: TransactionState;
    }
  /** The command had no effect. `leader` is the node to retry on, if known. */
  | { readonly kind: 'refused'; readonly reason: RefusalReason; readonly leader: NodeId | null }
  /** Another leader overwrote the entry, so the command will never take effect. */
  | { readonly kind: 'superseded' }
  /** The command may or may not take effect. */
  | { readonly kind: 'unknown'; readonly reason: string };

/** The outcome of a command, which the state machine may also decline. */
export type CommandOutcome =
  | ProposalOutcome
  /** `isCommitted` tells whether the state that gave the reason has been committed. */
  | { readonly kind: 'declined'; readonly error: QuorliteError; readonly isCommitted: boolean };

/** The reason why a command was rejected. */
export type RefusalReason =
  | 'not-leader'
  /** The command's transaction is no longer open. */
  | 'ended'
  /** The command's transaction was ended because the database is damaged. */
  | 'damaged'
  | 'transferring'
  | 'overloaded'
  /** The command timed out in the queue behind another write. */
  | 'busy'
  | 'removed'
  /** The replication chain has fewer members than it needs to accept writes. */
  | 'short-chain'
  | 'stopping'
  | 'disk-full'
  | 'pending'
  | 'not-ready'
  | 'invalid';

/** The outcome of waiting until this node can serve a linearizable read. */
export type ReadOutcome =
  /** This node has applied every entry that was committed before the read began. */
  | { readonly kind: 'ready'; readonly index: Index }
  /** No leader confirmed the read in time. */
  | { readonly kind: 'timeout' }
  /** This node is not in the replication chain, so another node must serve the read. */
  | { readonly kind: 'outside' }
  | { readonly kind: 'stopping' };
