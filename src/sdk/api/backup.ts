import type { Readable } from 'node:stream';

import type { BackupContent } from '../../sqlite/request/backup.ts';

export {
  BACKUP_FORMATS,
  type BackupContent,
  type BackupFormat,
} from '../../sqlite/request/backup.ts';

/** A backup request with all defaults filled in. */
export interface BackupQuestion extends BackupContent {
  /** `linearizable`: include every acknowledged write. `none`: use the node's local data. */
  readonly level: 'linearizable' | 'none';
  /**
   * Maximum wait for the node to be as up to date as `level` requires. The backup itself may take
   * longer.
   */
  readonly timeoutMs: number;
  readonly signal: AbortSignal | null;
}

/** A backup in progress. Its stream fails if the request is aborted. */
export interface BackupAnswer {
  /** Index of the newest log entry that the backup includes. */
  readonly index: number;
  /** The backup data. The caller must read or destroy this stream. */
  readonly pieces: Readable;
}

/** Options for a backup. */
export interface BackupOptions extends Partial<BackupContent> {
  /**
   * `linearizable` (default) includes all acknowledged writes. `none` backs up the node's local
   * data, which may be stale.
   */
  readonly level?: 'linearizable' | 'none';
  /** Maximum wait for the backup to start. Default: the database's timeout. */
  readonly timeoutMs?: number;
  /** Cancels the backup. */
  readonly signal?: AbortSignal;
}

/** Builds a backup request from `options`, filling in the defaults. */
export function backupOf(options: BackupOptions, timeoutMs: number): BackupQuestion {
  return {
    format: options.format ?? 'binary',
    vacuum: options.vacuum ?? false,
    compress: options.compress ?? false,
    tables: options.tables ?? [],
    level: options.level ?? 'linearizable',
    timeoutMs: options.timeoutMs ?? timeoutMs,
    signal: options.signal ?? null,
  };
}
