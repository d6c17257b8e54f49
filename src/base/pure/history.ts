/** What clients learn about the history of databases. Times are in RFC 3339. */

/** A transaction that changed a database. Requests that commit together count as one. */
export interface Commit {
  /** Its log index. A restore to `index - 1` gives the state just before it. */
  readonly index: number;
  readonly time: string;
  /** The size of its changes. */
  readonly bytes: number;
  /** The size of the database after it, without unused pages. */
  readonly usedBytes: number;
  /** Its changes of the schema, such as `DROP TABLE city`. */
  readonly schema: readonly string[];
  /** Whether this is a load, a restore or a change of protocol. Its sizes are then 0. */
  readonly isReplacement?: true;
}

/** The earliest moment to which a database can be restored. */
export interface HistoryWindow {
  readonly from: string;
}

/** A database that was dropped, and can be brought back. */
export interface DroppedDatabase {
  readonly name: string;
  readonly droppedAt: string;
  /** When its history ends. Only a full or lost disk can end it earlier, unless `mayEndEarly`. */
  readonly keptUntil: string;
  /** Set if no node that answers has reserved the space, so other history can push it out. */
  readonly mayEndEarly?: true;
  /** The volume that it belonged to. It comes back only with that volume. */
  readonly volume?: string;
}

/** The result of a restore. */
export interface Restored {
  /** The log index of the restored state. */
  readonly index: number;
  /** When that state was committed. */
  readonly time: string;
  /**
   * A restore to this log index undoes the restore. Null if a dropped database came back, or if the
   * restore was forced and no node could keep the undo.
   */
  readonly undo: number | null;
  /** Says why no node could keep the undo. */
  readonly warnings?: readonly string[];
}
