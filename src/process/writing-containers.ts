/**
 * Records which containers have changed a volume. A container that binds a parent folder may be the
 * application or a backup, and only its writes show which.
 */

import fs from 'node:fs';

import { containerKeyOf, readMountTable } from './mount-table.ts';

/** Process ids are used again, so a caller is looked up anew after this time. */
const REMEMBER_MS = 5000;

/** The file has its full size from the start, so that a full disk cannot refuse a record. */
const FILE_BYTES = 65_536;

/** Returns the file in a volume's scratch directory, with a line of `containerKeyOf` for each. */
export function writingContainersFile(scratch: string): string {
  return `${scratch}/containers`;
}

/** The writer of that file. When the file is full, new records replace the oldest. */
export class WritingContainers {
  readonly #descriptor: number;
  readonly #callers = new Set<number>();
  readonly #keys = new Set<string>();
  #forgetAt = 0;
  #position = 0;

  constructor(scratch: string) {
    this.#descriptor = fs.openSync(writingContainersFile(scratch), 'w');
    fs.writeFileSync(this.#descriptor, '\n'.repeat(FILE_BYTES));
  }

  /** Records the container of a thread whose call changes the volume. Call it before the reply. */
  add(thread: number): void {
    const now = performance.now();
    if (now >= this.#forgetAt) {
      this.#callers.clear();
      this.#forgetAt = now + REMEMBER_MS;
    }
    if (this.#callers.has(thread)) return;
    this.#callers.add(thread);
    const key = containerKeyOf(readMountTable(thread));
    if (key !== null && !this.#keys.has(key)) this.#record(key);
  }

  #record(key: string): void {
    const line = `${key}\n`;
    if (this.#position + Buffer.byteLength(line) > FILE_BYTES) {
      this.#position = 0;
      this.#keys.clear();
    }
    this.#keys.add(key);
    this.#position += fs.writeSync(this.#descriptor, line, this.#position);
  }
}
