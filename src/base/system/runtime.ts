/**
 * Starts the executable of this process again, also after an upgrade has deleted it. A child gets
 * it as a descriptor, because /proc/PID/exe ends with this process, and a child in a user
 * namespace may not open that.
 */

import fs from 'node:fs';

import { O_PATH } from './open-flags.ts';

let descriptor: number | 'ignore' | null = null;

/** Returns the entry of `stdio` that passes the executable to a child. */
export function runtimeDescriptor(): number | 'ignore' {
  descriptor ??= fs.existsSync('/proc/self/exe') ? fs.openSync('/proc/self/exe', O_PATH) : 'ignore';
  return descriptor;
}

/** Returns the executable's path for a child that has `runtimeDescriptor()` at `index`. */
export function runtimePath(index: number): string {
  const isHeldOnly = !fs.existsSync(process.execPath) && runtimeDescriptor() !== 'ignore';
  return isHeldOnly ? `/proc/self/fd/${index}` : process.execPath;
}
