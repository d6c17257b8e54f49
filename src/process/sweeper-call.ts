/** How the node calls the program in sweeper.ts. */

import fs from 'node:fs/promises';
import { fileURLToPath } from 'node:url';

import { isSystemError, nullIf } from '../base/system/failures.ts';
import { programFile } from '../base/system/package-files.ts';
import { runtimeDescriptor } from '../base/system/runtime.ts';
import { SYSTEM_ENVIRONMENT } from '../base/system/system-programs.ts';

/** A line of the sweeper's input. The end of the input kills all processes. */
export interface SweepOrder {
  readonly to: 'first' | 'all';
  readonly signal: NodeJS.Signals;
}

/** A line of the sweeper's output. Its other lines are lists of the remaining processes. */
export interface SweepLogLine {
  readonly level: 'info' | 'warn';
  readonly message: string;
  readonly fields: { readonly count: number; readonly processes: string };
  /** The ids of the processes. Release 0.7 lacks them. */
  readonly pids?: readonly number[];
}

/** The message of the line that names the bystanders with open files. */
export const STALE_READERS =
  'Programs keep files of an ended mount open, and may read old data. Restart them';

/** The sweeper's descriptor of the node's standard error. */
export const NODE_LOG = 8;

/** While the sweeper has this descriptor open, no call on the instance's volumes fails. */
export const MOUNT_HOLD = 3;

/**
 * Returns the sweeper's variables. As arguments, its paths would make `pkill -f` match a watchdog.
 */
export function sweeperEnvironment(
  subject: object,
): NodeJS.ProcessEnv & { readonly SWEEPER: string } {
  const { NODE_OPTIONS: _ofApplication, ...inherited } = process.env;
  return {
    ...inherited,
    ...SYSTEM_ENVIRONMENT,
    RUNTIME: process.execPath,
    SWEEPER: fileURLToPath(programFile('run/sweeper')),
    SUBJECT: JSON.stringify(subject),
    // Each read that is stuck occupies a thread.
    UV_THREADPOOL_SIZE: '32',
  };
}

/** Resolves with why the sweeper cannot start, or with null. */
export async function lackOfSweeper(): Promise<string | null> {
  const runtime = runtimeDescriptor() === 'ignore' ? [process.execPath] : [];
  for (const file of [...runtime, fileURLToPath(programFile('run/sweeper'))])
    if ((await fs.stat(file).catch(nullIf(isSystemError))) === null)
      return `${file} is missing, as after an upgrade of quorlite or Node. Restart the node`;
  return null;
}
