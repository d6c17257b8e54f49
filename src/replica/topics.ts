/**
 * Type numbers of calls (with a response) and notes (one-way) between nodes. A single list prevents
 * collisions; numbers are never reused. `src/peer/calls.ts` uses 6 and 32774.
 */
export const TOPIC = {
  /** Call: a piece of a snapshot, answered with the offset wanted next. */
  snapshot: 2,
  /** Call: send a copy of the state, of at least this index. */
  copy: 5,
  /** Call: add me to the cluster. */
  join: 10,
  /** Call: remove a member. */
  remove: 11,
  /** Call: hand leadership over. */
  transfer: 12,
  /** Call: persist a group's state and report whether the group may sleep. */
  settle: 14,
  /** Call: let a group sleep. */
  sleep: 15,
  /** Call: the address at which a node serves gRPC. */
  grpcAddress: 16,
  /** Call: an empty request, used to measure the round trip. */
  ping: 13,
  /** Call: a command to execute. */
  propose: 20,
  /** Call: a read to be answered by the leader. */
  read: 21,
  /** Call: the digest of the state at an index. */
  digest: 22,
  /** Call: put an index into the log at which every node keeps its state for a while. */
  hold: 23,
  /** Call: the rows that entries after an index have changed. */
  changes: 24,
  /** Call: close a database that another one replaces, or open it again. */
  close: 25,
  /** Note: a message of a chain. Each `forward` uses the second topic, and so the bulk channel. */
  chain: 30,
  chainEntries: 32_798,
  /** Note: the state of a node's chains, for the coordinator. */
  chainReports: 31,
} as const;
