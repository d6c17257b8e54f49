import type { Disk } from '../../base/disk/disk.ts';
import type { Clock } from '../../base/pure/clock.ts';
import type { QuorliteError } from '../../base/pure/errors.ts';
import type { LogMemoryLimits } from '../raft/log-memory.ts';
import type { Identity } from './segment.ts';
import type { SyncMode } from './sync-policy.ts';

/** Options for opening a journal; see `JOURNAL_DEFAULTS`. */
export interface JournalOptions {
  readonly disk: Disk;
  readonly clock: Clock;
  /** The directory for segment files. It is created if it does not exist. */
  readonly directory: string;
  /**
   * Path of the meta file, which holds a copy of the terms and votes. It must be outside
   * `directory`.
   */
  readonly metaPath: string;
  readonly identity: Identity;
  /** Full size of a segment file. Must be a multiple of 4096 and at least 8192. */
  readonly segmentBytes: number;
  /** Number of empty segments to preallocate. */
  readonly spares: number;
  /** Default: no limit. */
  readonly logMemory?: LogMemoryLimits;
  readonly sync: SyncMode;
  readonly syncInlineMaxMs: number;
  readonly syncInlineWorstMs: number;
  /** Called once if a write or sync fails. The node must then stop. */
  readonly onFatal: (error: QuorliteError) => void;
  /**
   * Called with true when the disk is too full to preallocate a segment, and with false when space
   * is available again. The node should reject new writes while space is low.
   */
  readonly onSpace: (low: boolean) => void;
}

/** Default values of the journal's tuning options. */
export const JOURNAL_DEFAULTS: Pick<
  JournalOptions,
  'logMemory' | 'segmentBytes' | 'spares' | 'sync' | 'syncInlineMaxMs' | 'syncInlineWorstMs'
> = {
  segmentBytes: 16 * 1024 * 1024,
  spares: 2,
  sync: 'adaptive',
  // On a busy machine, handing a sync to a background thread adds a few tenths of a millisecond, so
  // fast syncs are better done inline. Measured with 64 clients: when a sync took 0.2 ms, inline
  // syncs gave 1.2 times the throughput. When it took 1 ms, background syncs were faster.
  syncInlineMaxMs: 0.5,
  // An inline sync blocks the event loop. Up to 10 ms is harmless, since that is only a tenth of
  // the heartbeat interval.
  syncInlineWorstMs: 10,
};

/** The journal's current state and statistics. */
export interface JournalStatus {
  /** Sequence number of the segment that is currently being written. */
  readonly segment: number;
  readonly segments: number;
  readonly spares: number;
  readonly spareBytes: number;
  /** The part of the current segment that is written, from 0 to 1. */
  readonly usedShare: number;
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
