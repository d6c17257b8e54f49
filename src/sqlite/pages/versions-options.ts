import type { BaseFile } from './base-file.ts';
import type { FileTail } from './file-tail.ts';
import type { PageFrames } from './frames.ts';

/** Options of `PageVersions`. */
export interface PageVersionsOptions {
  /** The database file, `main.db`, as of the last checkpoint. */
  readonly base: BaseFile;
  /** The tail of that file. Default: new pages go to the temporary file too. */
  readonly tail?: FileTail;
  /** The Raft index of the last log entry that `base` includes. */
  readonly committed: number;
  /** Temporary file for pages that do not fit in memory. An existing file is removed. */
  readonly spillPath: string;
  /** The free space of the disk with the temporary file. Default: plenty. */
  readonly freeBytes?: () => number;
  /** The memory that the databases share. Default: memory of its own. */
  readonly frames?: PageFrames;
  /** The most that this database takes of it. */
  readonly memoryBytes: number;
  /** When the temporary file exceeds this size, the oldest reads are aborted to free space. */
  readonly spillBytesMax: number;
}

/** Statistics for deciding whether a checkpoint is due. */
export interface PageUsage {
  /** Number of pages whose newest committed version is not in `main.db` yet. */
  readonly unsavedPages: number;
  /** The fraction of page memory that is in use, from 0 to 1. */
  readonly memoryShare: number;
  readonly spilledBytes: number;
}
