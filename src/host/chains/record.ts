import type { ChainPolicy } from '../../base/chain-policy.ts';
import type { GroupId, Incarnation } from '../../base/ids.ts';
import type { Layout } from '../../chain/layout.ts';
import type { Member } from '../../raft/config.ts';

/** The catalog's record of a chain. */
export interface ChainRecord {
  readonly policy: ChainPolicy;
  /** The chain's members and their order. Null until the coordinator has first chosen them. */
  readonly layout: Layout | null;
  /** The node that is creating the database from a copy, or null. */
  readonly maker: Incarnation | null;
}

/** The catalog's chain records, and a function that stores new layouts. */
export interface ChainCatalog {
  readonly records: ReadonlyMap<GroupId, ChainRecord>;
  /** The catalog's log index. `records` includes every change up to this index. */
  readonly index: number;
  /** Whether a node is kept out of all chains, whatever their policy. */
  readonly excludes?: (node: Member) => boolean;
  /**
   * Stores new chain layouts. A layout replaces the stored one only if its revision number is
   * exactly one higher. Calls `done` when this node has applied the write, or the write has failed.
   */
  readonly save: (layouts: ReadonlyMap<GroupId, Layout>, done: () => void) => void;
}
