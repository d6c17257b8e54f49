import fs from 'node:fs';

import { QuorliteError } from '../../base/pure/errors.ts';

/** More open connections mean that the application does not close them. */
const HANDLES_MAX = 100_000;

const BYTE = [Uint8Array.of(0), Uint8Array.of(1)] as const;

/** The numbers of the open connections, and the file that says whose snapshot is outdated. */
export class Handles {
  /** The databases that have been set to WAL mode, which in SQLite holds for all connections. */
  readonly inWalMode: Set<string> = new Set();
  readonly #descriptor: number;
  readonly #free: number[] = [];
  #count = 0;

  constructor(path: string) {
    // The file has its full size from the start, so that a full disk cannot refuse a byte.
    fs.writeFileSync(path, Buffer.alloc(HANDLES_MAX, BYTE[1]), { mode: 0o600 });
    this.#descriptor = fs.openSync(path, 'r+');
  }

  /** @throws {QuorliteError} `too-large` */
  take(): number {
    if (this.#free.length === 0 && this.#count === HANDLES_MAX)
      throw new QuorliteError('too-large', `${HANDLES_MAX} connections are open: close some`);
    return this.#free.pop() ?? this.#count++;
  }

  free(handle: number): void {
    this.#free.push(handle);
  }

  setOutdated(handle: number, isOutdated: boolean): void {
    fs.writeSync(this.#descriptor, BYTE[isOutdated ? 1 : 0], 0, 1, handle);
  }

  close(): void {
    fs.closeSync(this.#descriptor);
  }
}
