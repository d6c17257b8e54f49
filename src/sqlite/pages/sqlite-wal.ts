import type { DiskFile } from '../../base/disk/disk.ts';
/**
 * Writes and reads SQLite's WAL format
 * (https://www.sqlite.org/fileformat.html#the_write_ahead_log). A Quorlite checkpoint saves the
 * changed database pages in a WAL file, as one committed transaction. Because the format is
 * standard, ordinary SQLite also sees those pages when it opens the database file.
 */
import { PAGE_BYTES } from './base-file.ts';
import type { PieceWriter } from './piece-writer.ts';

const HEADER_BYTES = 32;

/** What precedes the page in a frame. */
export const FRAME_HEADER_BYTES = 24;

/** What a page takes of a WAL. */
export const FRAME_BYTES: number = FRAME_HEADER_BYTES + PAGE_BYTES;

/** The WAL magic number that selects little-endian checksums. */
const MAGIC = 0x377f0682;
const VERSION = 3007000;

const WORD = 4;
const SALTS_AT = 16;

/** Writes WAL frames in sequence. Fill `page` before each call of `append`. */
export class WalWriter {
  /** The content of the next frame. */
  readonly page: Uint8Array;
  readonly #writer: PieceWriter;
  readonly #frame = new Uint8Array(FRAME_BYTES);
  readonly #words = new Int32Array(this.#frame.buffer);
  readonly #view = new DataView(this.#frame.buffer);
  #sum1 = 0;
  #sum2 = 0;

  /** Writes the WAL header. Its salt fields hold `stamp`, which identifies the checkpoint. */
  constructor(writer: PieceWriter, stamp: number) {
    this.#writer = writer;
    this.page = this.#frame.subarray(FRAME_HEADER_BYTES);
    const header = this.#frame.subarray(0, HEADER_BYTES);
    [MAGIC, VERSION, PAGE_BYTES, 0, stamp, stamp].forEach((value, at) =>
      this.#view.setUint32(at * WORD, value),
    );
    this.#add(0, SALTS_AT + 2 * WORD);
    this.#putSums(SALTS_AT + 2 * WORD);
    writer.append(header);
    this.#view.setUint32(2 * WORD, stamp);
    this.#view.setUint32(3 * WORD, stamp);
  }

  /**
   * Appends a frame with the content of `this.page` for page number `number`. For the last frame,
   * pass the database size as `pageCount`, which marks the commit. For other frames, pass 0.
   */
  append(number: number, pageCount: number): void {
    this.#view.setUint32(0, number);
    this.#view.setUint32(WORD, pageCount);
    this.#add(0, 2 * WORD);
    this.#add(FRAME_HEADER_BYTES, FRAME_BYTES);
    this.#putSums(SALTS_AT);
    this.#writer.append(this.#frame);
  }

  #add(from: number, until: number): void {
    const words = this.#words;
    let [sum1, sum2] = [this.#sum1, this.#sum2];
    for (let at = from / WORD; at < until / WORD; at += 2) {
      sum1 = (sum1 + (words[at] ?? 0) + sum2) | 0;
      sum2 = (sum2 + (words[at + 1] ?? 0) + sum1) | 0;
    }
    this.#sum1 = sum1;
    this.#sum2 = sum2;
  }

  #putSums(at: number): void {
    this.#view.setInt32(at, this.#sum1);
    this.#view.setInt32(at + WORD, this.#sum2);
  }
}

/**
 * Reads the frames of a complete WAL in sequence. The checksums in the frames are ignored, because
 * the caller verifies the pages with checksums that are stored separately.
 */
export class WalReader {
  /** The content of the current frame. */
  readonly page: Uint8Array;
  readonly #file: DiskFile;
  readonly #frame = new Uint8Array(FRAME_BYTES);
  readonly #view = new DataView(this.#frame.buffer);
  #position = HEADER_BYTES;
  /** The database size in pages, as given by the commit frame. It is 0 until that frame is read. */
  pageCount = 0;

  constructor(file: DiskFile) {
    this.#file = file;
    this.page = this.#frame.subarray(FRAME_HEADER_BYTES);
  }

  /** Advances to the next frame; returns the number of its page, 0 at the end. */
  next(): number {
    if (this.pageCount !== 0 || this.#file.read(this.#frame, this.#position) < FRAME_BYTES)
      return 0;
    this.#position += FRAME_BYTES;
    // Only a commit frame has a nonzero page count. Storing that count makes the next call return
    // 0. Quorlite writes one transaction per WAL, so any frames after the commit frame come from
    // another program, such as the sqlite3 shell, and are ignored.
    const page = this.#view.getUint32(0);
    if (page !== 0) this.pageCount = this.#view.getUint32(WORD);
    return page;
  }
}

/** Returns where a frame begins in its file. The first frame has the number 0. */
export function frameOffset(frame: number): number {
  return HEADER_BYTES + frame * FRAME_BYTES;
}

/** Whether `file` is the WAL of the checkpoint identified by `stamp`. */
export function isWalOf(file: DiskFile, stamp: number): boolean {
  const salts = new Uint8Array(2 * WORD);
  file.read(salts, SALTS_AT);
  const view = new DataView(salts.buffer);
  return view.getUint32(0) === stamp && view.getUint32(WORD) === stamp;
}
