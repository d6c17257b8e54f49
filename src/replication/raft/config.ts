import type { Address, Incarnation, NodeId } from '../../base/pure/ids.ts';
import type { MemberRole } from '../../base/pure/role.ts';

/**
 * A member of a replication group. The consensus algorithm uses only the member's id and whether it
 * is a witness (a node that stores the log but no database).
 */
export interface Member {
  readonly id: NodeId;
  /**
   * Identifies the member's data directory. A node that has this member's id but a different data
   * directory is rejected.
   */
  readonly incarnation: Incarnation;
  readonly peerAddress: Address;
  readonly clientAddress: Address;
  readonly role: MemberRole;
  /** The member's failure domain, such as a rack or a region; empty if unknown. */
  readonly zone: string;
}

/** The default role and zone of a member. */
export const PLAIN_ROLE: Pick<Member, 'role' | 'zone'> = { role: 'voter', zone: '' };

/**
 * The membership of a group. It takes effect when its entry is appended and is reverted if the
 * entry is truncated (thesis 4.1). In a joint configuration `votersOutgoing` is not empty, and
 * every decision needs a majority of both voter sets (thesis 4.3).
 */
export interface Config {
  readonly voters: readonly NodeId[];
  readonly votersOutgoing: readonly NodeId[];
  readonly learners: readonly NodeId[];
  /** Voters that are being demoted. They become learners when the joint configuration ends. */
  readonly learnersNext: readonly NodeId[];
  /** Whether the leader ends this joint configuration automatically once it is committed. */
  readonly autoLeave: boolean;
  /** The addresses and other details of every voter and learner. */
  readonly members: readonly Member[];
  /** The last members that were removed with the role `leaving`, oldest first, if any. */
  readonly departed?: readonly Departed[];
}

/** A former member. */
export type Departed = Pick<Member, 'id' | 'incarnation'>;

/** A requested membership change. Changing more than one voter uses a joint configuration. */
export interface ConfigChange {
  readonly steps: readonly ConfigStep[];
}

/** One step of a membership change. */
export type ConfigStep =
  | { readonly kind: 'add-learner'; readonly member: Member }
  | { readonly kind: 'promote'; readonly id: NodeId }
  | { readonly kind: 'demote'; readonly id: NodeId }
  | { readonly kind: 'remove'; readonly id: NodeId }
  /** Updates a member's details, such as its addresses. Does not affect the quorum. */
  | { readonly kind: 'update'; readonly member: Member };

/** Whether a node is a member, and a witness. */
export function isWitnessIn({ members }: Pick<Config, 'members'>, id: NodeId | undefined): boolean {
  return members.some((one) => one.id === id && one.role === 'witness');
}
