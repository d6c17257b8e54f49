/**
 * The roles that a node can be configured with.
 * - `voter`: votes as soon as it has caught up.
 * - `replica`: serves reads and never votes.
 * - `standby`: becomes a voter when a voter is lost.
 * - `witness`: votes and stores recent log entries, but no databases.
 */
export const ROLES = ['voter', 'replica', 'standby', 'witness'] as const;

/** A node's configured role; see `ROLES`. */
export type Role = (typeof ROLES)[number];

/**
 * A member's configured role, or `leaving` while the member is being removed. A leaving member is
 * removed first from each database's replication group, and then from the cluster.
 */
export type MemberRole = Role | 'leaving';
