/**
 * A volume that was mounted without a command has users that nobody has named. They are never
 * killed, and a call of theirs that waits when the tenure ends must not fail either: it hangs until
 * its process is killed.
 */

import fs from 'node:fs';

import type { InstanceScope } from './members.ts';
import { allProcesses, threadsInFuseCalls } from './processes.ts';

/** Returns the file in a volume's scratch directory that says that the volume has such users. */
export function unknownCallersFile(scratch: string): string {
  return `${scratch}/unknown-callers`;
}

/** Makes the file that `expectUnknownCallers` renames, because a full disk may have no inode. */
export function makeKnownCallersFile(scratch: string): void {
  fs.writeFileSync(knownCallersFile(scratch), '');
}

/** Records that a volume has such users. */
export function expectUnknownCallers(scratch: string): void {
  const file = unknownCallersFile(scratch);
  if (!fs.existsSync(file)) fs.renameSync(knownCallersFile(scratch), file);
}

/** The threads that may wait for the volumes of a tenure that has ended. */
export class UnknownCallers {
  readonly #areExpected: boolean;
  #waiting: ReadonlySet<number> | null = null;

  constructor({ volumes }: InstanceScope) {
    this.#areExpected = volumes.some(({ scratch }) => fs.existsSync(unknownCallersFile(scratch)));
  }

  /**
   * Whether a living thread has waited at this look and at the one before. The kernel does not say
   * for which mount, but calls on other mounts return.
   */
  mayWait(): boolean {
    if (!this.#areExpected) return false;
    const living = allProcesses().filter(({ isKilled }) => !isKilled);
    const waiting = new Set(living.flatMap(({ pid }) => threadsInFuseCalls(pid)));
    const before = this.#waiting ?? waiting;
    this.#waiting = waiting;
    return !waiting.isDisjointFrom(before);
  }
}

function knownCallersFile(scratch: string): string {
  return `${scratch}/known-callers`;
}
