/**
 * Numbers that identify the type of a request or one-way message between nodes. They are listed
 * together to prevent collisions, and are never reused. 6, 46 and 32774 are also taken, by
 * `src/replication/peer/calls.ts`, and 17 and 25 by release 0.2.
 */
export const TOPIC = {
  /** Sends a chunk of a snapshot. The response is the offset that the receiver needs next. */
  snapshot: 2,
  /** Requests a snapshot that includes at least the given log index. */
  copy: 5,
  /** Requests that the sender be added to the cluster. */
  join: 10,
  /** Requests the removal of a member. */
  remove: 11,
  /** Requests a leadership transfer. */
  transfer: 12,
  /** Asks a node to save an idle Raft group to disk, and to reply whether it can be suspended. */
  settle: 14,
  /** The same. Only release 0.7 sends it, if a witness must keep entries for an absent voter. */
  settleWithHandoff: 151,
  /** Asks a node to suspend an idle Raft group until the group is needed again. */
  sleep: 15,
  /** Requests the address at which a node serves gRPC. */
  grpcAddress: 16,
  /** Asks a node to answer when it matches the newest catalog. */
  catalogCatchUp: 210,
  /** Asks a node for its `/status` or `/metrics`. */
  nodeDocument: 90,
  /** Asks a node where the logs of its Raft groups end. */
  logEnds: 18,
  /** Asks a node, for a witness, up to where it has stored some groups. */
  copyPositions: 150,
  /** Asks a node for the time of its own clock, and for that of the majority. */
  clock: 19,
  /** A one-way message with the position of the sender's journal. */
  journalPosition: 110,
  /** A one-way message with the new address of another member. */
  addressHint: 111,
  /** Asks a node how long a sync of its disk takes. */
  syncTime: 70,
  /** An empty request, used to measure the round-trip time. */
  ping: 13,
  /** One-way messages with the heartbeats of all groups between two nodes, and their replies. */
  beat: 80,
  beatReply: 81,
  /** Asks the leader to execute a command. */
  propose: 20,
  /** Asks the leader to serve a read. */
  read: 21,
  /** Requests the digest of a node's state at a given log index. */
  digest: 22,
  /**
   * Asks the leader to append a marker entry to the log. Each node that applies the marker retains
   * a view of its database at that point, so that the data of all nodes can be compared.
   */
  hold: 23,
  /** Requests the rows that were changed after a given log index. */
  changes: 24,
  /** Asks the leader to write the header of a database. */
  header: 26,
  /** Asks a node to list, fork or restore from its own history. */
  history: 27,
  /** Asks a node to reserve the undo of an operation, or which ones it has. */
  undo: 42,
  /** Asks a node whether it still runs the application, and which volumes it holds. */
  activeCopy: 40,
  /** Asks a holder whether it is stopping too, and needs a majority for its last changes. */
  jointStop: 221,
  /** Asks the catalog's leader which nodes are present. */
  rollCall: 220,
  /** Asks a node about the application's own SQLite files, or to load one. */
  applicationFiles: 41,
  /** Asks a node to restore volumes from its history. */
  volumeRestore: 57,
  /** Asks a node what it has in the folder of a volume. */
  volumeFolder: 50,
  /** Asks the active node to hold back the commits of a volume for a moment. */
  volumePause: 51,
  /** Asks a node for the figures of its mounts, and for the reach of each volume's history. */
  volumeReports: 53,
  /** Asks a node how much disk space it has for volumes. */
  volumeRoom: 54,
  /** Asks the node that has mounted a volume for the next step of its compaction. */
  volumeCompaction: 55,
  /** Asks a node what it does for the application, and whether it could start a copy. */
  applicationReport: 52,
  /** Asks a node for its free space, the sizes of its copies, and the progress of moves to it. */
  usage: 120,
  /** Asks a node what it has of each group, for the report on redundancy. */
  copies: 155,
  /** Passes a request on to a node that has a copy of its database. */
  relay: 43,
  /** Sends back a piece of a long answer to `relay`. */
  relayPiece: 44,
  /** Asks a node for the changed rows in its files, without waking the database. */
  formerChanges: 45,
  /** Asks a node for data that the archive lacks. It uses the channel for bulk data. */
  archive: 32_796,
  /** Asks a node for the first bytes of an object, as its own store of the archive has it. */
  archiveSample: 130,
  /** Asks the catalog's leader to answer when it has compared the archive with the cluster. */
  archiveCompared: 131,
  /** Asks a voter whether a command may change the catalog. */
  passBarrier: 132,
  /** Offers, copies or hands over the past of a database. It uses the channel for bulk data. */
  past: 32_810,
  /** Sends contents of files ahead of their entry, on the channel that the entry takes too. */
  blobPush: 32_820,
  /** Claims disk space for a fork, a load or a restore. */
  copyRoom: 170,
  /** Asks a node which drops and restores of volumes it can undo. */
  volumeUndos: 171,
  /** Asks a node whether it has excluded files of a volume that the cluster lacks. */
  unknownFolders: 172,
  /** Asks a node for a part of a blob. */
  blobRead: 140,
  /** Asks a node for the oldest state that it keeps of a volume's folder. */
  oldestKept: 141,
  /** Asks a node for pages of its `main.db`, to repair damaged ones. */
  intactPages: 160,
  /** Asks a node to check all its files before another one leaves. */
  departureCheck: 161,
  /** Asks a node whether it lacks the disk space to keep up. */
  lacksRoom: 162,
  /** Claims disk space for a transaction. The answer says how much the node has found. */
  transactionRoom: 163,
  /** Tells the other nodes what a node with a full disk has left. */
  fullDisk: 164,
  /** Carries the application's proxied connections. It uses the channel for bulk data. */
  proxy: 32_800,
  /** A one-way chain replication message that carries no log entries. */
  chain: 30,
  /** A one-way chain replication message with log entries. It uses the channel for bulk data. */
  chainEntries: 32_798,
  /**
   * A one-way message with the status of a node's replication chains. It is sent to the
   * coordinator, the node that decides the members of each chain.
   */
  chainReports: 31,
} as const;
