import fs from 'node:fs';

import { isOutOfRoom } from '../../base/disk/out-of-room.ts';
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
  /** Whether the file is shorter than it was made. A missing byte means outdated. */
  #isCut = false;

  constructor(path: string) {
    // The file has its full size from the start, so that most full disks refuse no byte.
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
    try {
      if (this.#isCut) this.#refill();
      if (!this.#isCut) fs.writeSync(this.#descriptor, BYTE[isOutdated ? 1 : 0], 0, 1, handle);
    } catch (error) {
      if (!isOutOfRoom(error)) throw error;
      if (this.#isCut) return;
      // Even an overwrite needs room on btrfs. Until there is some, all connections ask the node.
      fs.ftruncateSync(this.#descriptor, 0);
      this.#isCut = true;
    }
  }

  close(): void {
    fs.closeSync(this.#descriptor);
  }

  #refill(): void {
    const outdated = Buffer.alloc(HANDLES_MAX, BYTE[1]);
    this.#isCut = fs.writeSync(this.#descriptor, outdated, 0, HANDLES_MAX, 0) < HANDLES_MAX;
  }
}
