/**
 * The classification of a damaged region of the journal (see the table in
 * docs/internals/formats.md).
 */
export type Verdict =
  /** A crash lost data that was not synced, and therefore not acknowledged. */
  | 'torn'
  /** The damaged data may have been acknowledged, so it must be fetched again from the leader. */
  | 'ambiguous'
  /** The data was damaged after it had become durable. */
  | 'corrupt'
  /** The damaged bytes hold no needed data. */
  | 'harmless';

/** A damaged region of a file, described for the operator. */
export interface Finding {
  readonly verdict: Verdict;
  readonly file: string;
  /** The file offset of the first damaged byte. */
  readonly from: number;
  /** The file offset just after the damaged region. */
  readonly to: number;
  /** What was found and what it means. */
  readonly message: string;
  /** What the operator should do; empty if no action is needed. */
  readonly advice: string;
}

/** A summary of journal recovery, including any damage that it found. */
export interface RecoveryReport {
  readonly segments: number;
  readonly frames: number;
  /** Sequence number of the last frame known to have been durable. */
  readonly durableSeq: number;
  /** Number of frames after `durableSeq` that recovery kept by copying them to a new file. */
  readonly framesMoved: number;
  readonly findings: readonly Finding[];
  /**
   * Describes damage for which the affected replication groups are unknown; null if there is none.
   * Such damage may have erased a group from the journal entirely. Even a group that is not found
   * in the journal must then assume that it has lost entries.
   */
  readonly unknownGroups: string | null;
}

/** Advice for the operator about damage that is repaired from the leader. */
export const ADVICE_REPAIR: string =
  'This node stops voting until its data is repaired. The repair is automatic if a majority of ' +
  'the replicas is intact. Check the disk; replace it if this happens again';

/** Advice for the operator when a damaged or missing file prevents the node from starting. */
export const RESTORE_OR_REJOIN: string =
  'Restore the file. Alternatively, if other nodes have the data, remove the node from the ' +
  'cluster, and add it again with a new data directory. Keep this one until it has caught up';
