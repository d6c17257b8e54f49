import type { RunOptions } from '../run-command/options.ts';

/** Options of `quorlite doctor node`. */
export interface NodeCheckOptions extends RunOptions {
  readonly running: boolean;
}
