/**
 * The consistency level of a read.
 * - `none`: reads the local data of the receiving node, even if that node is partitioned.
 * - `weak`: reads from the node that thinks it is the leader, without confirming its leadership.
 * - `linearizable`: sees every write acknowledged before the read began. Any node serves it from
 *   its own data after getting a read index from the leader.
 * - `strong`: the read goes through the replicated log. Under Raft, a leader with a full disk
 *   serves it as `linearizable`.
 */
export type ReadLevel = 'none' | 'weak' | 'linearizable' | 'strong';

/** All read levels. A level is sent between nodes as its index in this list. */
export const READ_LEVELS: readonly ReadLevel[] = ['none', 'weak', 'linearizable', 'strong'];
