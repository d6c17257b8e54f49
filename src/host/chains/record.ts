import type { ChainPolicy } from '../../base/chain-policy.ts';
import type { GroupId, Incarnation } from '../../base/ids.ts';
import type { Layout } from '../../chain/layout.ts';
import type { Member } from '../../raft/config.ts';

/** The catalog's record of a chain. */
export interface ChainRecord {
  readonly policy: ChainPolicy;
  /** Null until the coordinator has chosen the first members. */
  readonly layout: Layout | null;
  /** The node that is creating the database from a copy, or null. */
  readonly maker: Incarnation | null;
}

/** The catalog's chain records, and a function that stores new layouts. */
export interface ChainCatalog {
  readonly records: ReadonlyMap<GroupId, ChainRecord>;
  /** The records have every change up to this entry of the catalog's log. */
  readonly index: number;
  /** Whether a node is kept out of all chains, whatever their policy. */
  readonly excludes?: (node: Member) => boolean;
  /**
   * Stores each layout whose revision follows the stored one. Calls `done` when this node has the
   * result, or when it has failed.
   */
  readonly save: (layouts: ReadonlyMap<GroupId, Layout>, done: () => void) => void;
}
