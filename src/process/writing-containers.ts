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

/** Makes that file, without a record. */
export function makeWritingContainersFile(scratch: string): void {
  fs.writeFileSync(writingContainersFile(scratch), '\n'.repeat(FILE_BYTES));
}

/** The writer of that file. When the file is full, new records replace the oldest. */
export class WritingContainers {
  readonly #descriptor: number;
  readonly #persist: (write: () => void) => void;
  readonly #callers = new Set<number>();
  readonly #keys = new Set<string>();
  #forgetAt = 0;
  #position = 0;

  /** `persist` repeats a write, which needs room on a file system that copies on write. */
  constructor(scratch: string, persist: (write: () => void) => void) {
    this.#descriptor = fs.openSync(writingContainersFile(scratch), 'r+');
    this.#persist = persist;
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
    this.#persist(() => {
      this.#position += fs.writeSync(this.#descriptor, line, this.#position);
    });
  }
}
