/** The inputs of `survivalOf`. */

import type { GroupId, Incarnation, NodeId } from '../../base/pure/ids.ts';
import type { AbsentMember, RedundancyNode, Survival } from '../../base/pure/redundancy.ts';
import type { StoredCopy } from '../../replication/host/groups/stored-copy.ts';
import type { Config } from '../../replication/raft/config.ts';
import type { Term } from '../../replication/raft/entry.ts';
import { shared } from '../catalog/records.ts';

/** A node that votes in a group, or belongs to its chain. */
export interface Voter {
  readonly id: NodeId;
  readonly incarnation: Incarnation;
  readonly isWitness: boolean;
}

/** A decision needs a majority of each list. There are two during a joint change of members. */
export type VoterSets = readonly (readonly Voter[])[];

/** What one node says of its part of a group. */
export interface CopyFacts extends StoredCopy {
  /** The term of the entry `commit`. */
  readonly commitTerm: Term;
  /** Whether the node leads and has committed in its term, so that `commit` is the group's. */
  readonly isLeading: boolean;
  /** How many blobs or pages of the present state it has found unreadable, and not repaired. */
  readonly damage: number;
  /** The newest configuration in its log. Empty if it has none. */
  readonly voters: VoterSets;
}

/** One member's facts about a group. */
export interface MemberFacts {
  readonly state: RedundancyNode['state'];
  /** Set if it is silent, and is not expected to return with its disk. */
  readonly absence?: AbsentMember['absence'] | undefined;
  /** Null if it has nothing of the group. Of a member that did not answer, the last known facts. */
  readonly copy: CopyFacts | null;
  /** Its answer from before any member was asked for `copy`, or else the same as `copy`. */
  readonly earlier: CopyFacts | null;
}

/** The part of a chain's layout that decides what it survives. */
export interface ChainFacts {
  readonly epoch: Term;
  readonly minimum: number;
  readonly order: readonly NodeId[];
  readonly complete: readonly NodeId[];
}

/** What the catalog says of a group. */
export interface ListedGroup {
  readonly id: GroupId;
  readonly kind: 'catalog' | 'database' | 'volume';
  /** The name of the database, or of the volume to which it belongs. */
  readonly name: string;
  /** Its voters, unless a log names others. For a chain, the nodes that may belong to it. */
  readonly nodes: readonly Voter[];
  readonly placement: Survival['placement'];
  readonly chain: ChainFacts | null;
}

/** Whether a member's facts are from the present. */
export function hasAnswered({ state }: Pick<MemberFacts, 'state'>): boolean {
  return state === 'up' || state === 'sick';
}

/** Returns the voters of a configuration. In the catalog, a witness `hasData` like any node. */
export function voterSetsOf(config: Config, hasData: boolean): VoterSets {
  const all = config.members.map(({ id, incarnation, role }) => ({
    id,
    incarnation,
    isWitness: role === 'witness' && !hasData,
  }));
  return [config.voters, config.votersOutgoing]
    .filter((ids) => ids.length > 0)
    .map((ids) => all.filter(({ id }) => ids.includes(id)));
}

/** Returns one object for all equal values, because most of many groups have the same voters. */
export function sharedVoters(voters: VoterSets): VoterSets {
  return parseVoters(JSON.stringify(voters));
}

const parseVoters = shared((text) => JSON.parse(text) as VoterSets);
