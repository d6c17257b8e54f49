import type { ChainPolicy } from '../../../base/pure/chain-policy.ts';
import type { GroupId, Incarnation } from '../../../base/pure/ids.ts';
import type { Layout } from '../../chain/layout.ts';
import type { Member } from '../../raft/config.ts';

/** The stored configuration of one replication chain. */
export interface ChainRecord {
  readonly policy: ChainPolicy;
  /** The chain's members and their order, or null if no members have been chosen yet. */
  readonly layout: Layout | null;
  /** The node that is currently creating this chain's database from existing data, or null. */
  readonly maker: Incarnation | null;
}

/** Reads and updates the stored configuration of every replication chain. */
export interface ChainCatalog {
  readonly records: ReadonlyMap<GroupId, ChainRecord>;
  /** The catalog's log index. `records` includes every change up to this index. */
  readonly index: number;
  /** Whether `node` must be left out of every replication chain, whatever the chain's settings. */
  readonly excludes?: (node: Member) => boolean;
  /**
   * Stores new chain layouts. A layout replaces the stored one only if its revision number is
   * exactly one higher. Calls `done` when this node has applied the write, or the write has failed.
   */
  readonly save: (layouts: ReadonlyMap<GroupId, Layout>, done: () => void) => void;
}
