import type { Clock } from '../base/clock.ts';
import type { QuorliteError } from '../base/errors.ts';
import type { Disk } from './disk.ts';
import type { Identity } from './segment.ts';
import type { SyncMode } from './sync-policy.ts';

/** Options for opening a journal; see `JOURNAL_DEFAULTS`. */
export interface JournalOptions {
  readonly disk: Disk;
  readonly clock: Clock;
  /** The directory for segment files. It is created if it does not exist. */
  readonly directory: string;
  /** The file `meta`, outside `directory`. */
  readonly metaPath: string;
  readonly identity: Identity;
  /** Size of a segment file. Must be a multiple of 4096 and at least 8192. */
  readonly segmentBytes: number;
  /** Number of empty segments to preallocate. */
  readonly spares: number;
  readonly sync: SyncMode;
  readonly syncInlineMaxMs: number;
  readonly syncInlineWorstMs: number;
  /** Called once if a write or sync fails. The node must then stop. */
  readonly onFatal: (error: QuorliteError) => void;
  /**
   * Called with true when the disk is too full for a spare segment, and with false when space is
   * available again. The node should reject proposals in between.
   */
  readonly onSpace: (low: boolean) => void;
}

/** Default values of the journal's tuning options. */
export const JOURNAL_DEFAULTS: Pick<
  JournalOptions,
  'segmentBytes' | 'spares' | 'sync' | 'syncInlineMaxMs' | 'syncInlineWorstMs'
> = {
  segmentBytes: 16 * 1024 * 1024,
  spares: 2,
  sync: 'adaptive',
  // A background sync adds a few tenths of a millisecond on a busy machine. With 64 clients, inline
  // syncs gave 1.2 times the throughput at 0.2 ms per sync; at 1 ms, background was faster.
  syncInlineMaxMs: 0.5,
  // A tenth of the heartbeat interval. Blocking the event loop for this long is harmless.
  syncInlineWorstMs: 10,
};

/** The journal's current state and statistics. */
export interface JournalStatus {
  /** Number of the segment that is written to. */
  readonly segment: number;
  readonly segments: number;
  readonly spares: number;
  /** Total size of the segment files, excluding spares. */
  readonly bytes: number;
  /** An upper bound on the size of the entries that are not compacted yet. */
  readonly liveBytes: number;
  readonly durableSeq: number;
  readonly syncMode: 'inline' | 'background';
  /** Moving average of the sync duration. */
  readonly syncMs: number;
  readonly spaceLow: boolean;
  readonly state: 'open' | 'failed' | 'closed';
}
