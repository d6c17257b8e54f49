/**
 * Programs may read the `main.db` of a SQL database, so that file follows within a minute. The
 * databases of a volume are read through its mount, and can save the fixed costs of a checkpoint.
 */

/** The longest time between a commit and its checkpoint. */
const DELAY_MS_MAX = 900_000;

/** History expires from checkpoint to checkpoint, so its window has at least this many. */
const CHECKPOINTS_PER_WINDOW = 48;

/** From this size of the changed pages, or of the space to give back, a checkpoint pays. */
const WORTHWHILE_BYTES = 4_194_304;

/** What the next checkpoint of a database would do. */
export interface DueCheckpoint {
  readonly isOfVolume: boolean;
  readonly unsavedBytes: number;
  /** The sizes of `main.db` before and after it. */
  readonly fileBytes: number;
  readonly bytes: number;
  /** The window of the history, or Infinity if none is recorded. */
  readonly windowMs: number;
}

/** See `Machine.checkpointDelayMs`. */
export function checkpointDelayMsOf(due: DueCheckpoint): number {
  const shrinks = due.fileBytes - due.bytes > Math.min(WORTHWHILE_BYTES, due.fileBytes / 8);
  if (!due.isOfVolume || shrinks || due.unsavedBytes >= WORTHWHILE_BYTES) return 0;
  return longestCheckpointDelayMs(due.windowMs);
}

/** Returns the most that `checkpointDelayMsOf` allows with a window of history. */
export function longestCheckpointDelayMs(windowMs: number): number {
  return Math.min(DELAY_MS_MAX, windowMs / CHECKPOINTS_PER_WINDOW);
}
