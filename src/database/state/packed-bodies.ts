import { QuorliteError } from '../../base/pure/errors.ts';
import { memoryShare } from '../../base/system/memory.ts';
import { ChangedPages, SMALL_TRANSACTION_BYTES } from './changed-pages.ts';
import { type PackedBody, packBody, packBodyThoroughly } from './entry.ts';

/** From this size on, a write saves space wherever it can, to stay within its limits. */
const THOROUGH_FROM_BYTES = 2_097_152;

interface BodiesOptions {
  readonly keepsUnpacked: boolean;
}

const PACKED_ONLY: BodiesOptions = { keepsUnpacked: false };

/** The compressed page changes of one long write, each for one log entry. */
export class PackedBodies {
  readonly all: PackedBody[] = [];
  readonly #freeBytes: () => number;
  readonly #keepsUnpacked: boolean;
  #bytes = 0;
  readonly #pages = new ChangedPages();

  /**
   * `freeBytes` returns the free disk space. A small write never asks for it. `keepsUnpacked` saves
   * the leader the decompression. It suits a write whose bodies enter the log as they are made.
   */
  constructor(freeBytes: () => number, { keepsUnpacked }: BodiesOptions = PACKED_ONLY) {
    this.#keepsUnpacked = keepsUnpacked;
    this.#freeBytes = freeBytes;
  }

  /**
   * Adds `body`, which the caller must not use afterwards.
   *
   * @throws {QuorliteError} `too-large` if the entries take too much memory; `disk-full`
   *   if the disk could not take them and their checkpoint
   */
  add(body: Uint8Array<ArrayBuffer>): void {
    const packed = this.#bytes < THOROUGH_FROM_BYTES ? packBody(body) : packBodyThoroughly(body);
    this.#pages.add(body);
    this.#bytes += packed.bytes.length;
    this.#checkRoom();
    // Free the uncompressed buffer now. The garbage collector does not know how large it is, so it
    // might keep it for a long time.
    const isCompressed = packed.bytes !== body;
    if (isCompressed && !this.#keepsUnpacked) body.buffer.transfer(0);
    // Every node holds the entries in memory until it has applied them.
    const bytesMax = memoryShare('logOfRequest');
    if (this.#bytes > bytesMax) {
      const text = `the request would create more than ${bytesMax} bytes of log entries`;
      throw new QuorliteError('too-large', `${text}; split it into smaller requests`);
    }
    this.all.push(isCompressed && this.#keepsUnpacked ? { ...packed, unpacked: body } : packed);
  }

  /** Removes all bodies but the last, and returns them. The limits count only later ones. */
  takeEarlier(): PackedBody[] {
    this.#bytes = 0;
    this.#pages.clear();
    return this.all.splice(0, this.all.length - 1);
  }

  /** A disk must hold the entries and the changed pages at the same time. */
  get diskBytes(): number {
    return this.#bytes + this.#pages.diskBytes + this.#pages.spilledBytes(memoryShare('pages'));
  }

  #checkRoom(): void {
    const { diskBytes } = this;
    if (diskBytes <= SMALL_TRANSACTION_BYTES) return;
    const freeBytes = Math.max(0, this.#freeBytes());
    if (diskBytes <= freeBytes) return;
    const text = `no space left on device for a change this large (${freeBytes} bytes are free)`;
    throw new QuorliteError('disk-full', `${text}; free some space, or split the request`);
  }
}

/** Returns the error for a transaction that changes more than a full disk allows. */
export function tooLargeForFullDisk(bytesMax: number): QuorliteError {
  const text = `database or disk is full: a transaction may change ${Math.floor(bytesMax)} bytes`;
  return new QuorliteError('disk-full', `${text}. Free some space, or delete fewer rows at a time`);
}
