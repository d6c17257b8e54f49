import type { AccessOptions } from '../options/access.ts';

/** Options of the commands that take a moment. */
export interface PastOptions extends AccessOptions {
  /** A time in RFC 3339, or a log index. */
  readonly at: string | null;
}

/** Options of `quorlite database restore`. */
export interface RestoreOptions extends PastOptions {
  readonly force: boolean;
}

/** Options of `quorlite database history`. */
export interface HistoryOptions extends PastOptions {
  readonly limit: number;
  readonly schema: boolean;
  readonly json: boolean;
}

/** Options of `quorlite database migrate`. */
export interface MigrateOptions extends AccessOptions {
  readonly first: string | null;
  readonly concurrency: number;
  readonly timeout: number;
}
