/** Measures the transaction in a WAL before its commit. Only the room for it depends on this. */

import { PAGE_BYTES } from './protocol.ts';
import { viewOf, WAL } from './sqlite-format.ts';

/** A write to a WAL. */
export interface WalWrite {
  readonly position: number;
  readonly data: Uint8Array;
}

/** Where the last commit ends in the WAL, and the size of the database after it. */
export interface CommittedWal {
  readonly walBytes: number;
  readonly pageCount: number;
}

/** A transaction up to the end of a write. */
export interface OpenTransaction {
  readonly bytes: number;
  /** How many of its pages lie after the end of the database. It may have more. */
  readonly addedPages: number;
  /** The size of the database that the write announces in a commit frame, or else the old size. */
  readonly pageCount: number;
}

const FRAME_BYTES = WAL.frameHeaderBytes + PAGE_BYTES;

/** A frame begins with the number of its page, and with the size of the database if it commits. */
const FIELDS_BYTES = 8;

/** Follows the frames after the last commit. It reads no checksum, since those can come last. */
export class OpenFrames {
  /** For each frame, how many of the frames up to it add a page. */
  readonly #added: number[] = [];

  /** Call it before each write. */
  measure({ position, data }: WalWrite, committed: CommittedWal): OpenTransaction {
    const start = position - committed.walBytes;
    const end = start + data.length;
    let { pageCount } = committed;
    let frame = Math.max(0, Math.ceil(start / FRAME_BYTES));
    for (; frame * FRAME_BYTES + FIELDS_BYTES <= end; frame++) {
      const at = frame * FRAME_BYTES - start;
      const view = viewOf(data);
      this.#note(frame, view.getUint32(at) > committed.pageCount);
      pageCount = view.getUint32(at + 4) || pageCount;
    }
    if (end <= 0) return { bytes: 0, addedPages: 0, pageCount };
    const last = Math.floor((end - 1) / FRAME_BYTES);
    return { bytes: end, addedPages: this.#added[last] ?? 0, pageCount };
  }

  /** A header ends all later frames, as after a rollback. A frame after a gap adds nothing. */
  #note(frame: number, isAdded: boolean): void {
    if (frame > this.#added.length) return;
    this.#added.length = frame;
    this.#added.push((this.#added.at(-1) ?? 0) + Number(isAdded));
  }
}
