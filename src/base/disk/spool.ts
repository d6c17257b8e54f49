import { assert } from '../pure/assert.ts';
import { QuorliteError } from '../pure/errors.ts';
import type { SpooledBytes } from '../pure/spooled.ts';
import { checksum } from './crc.ts';
import type { Disk, DiskFile } from './disk.ts';

/**
 * A file is full with this size and this share of the spool. Space is freed file by file, but a
 * disk frees only a few files in the background.
 */
const FULL = { bytes: 33_554_432, share: 1 / 3 };

interface SpoolFile {
  readonly path: string;
  size: number;
  /** The pieces that are not released. */
  readonly pieces: Set<SpooledBytes>;
}

/** Keeps bytes that do not fit in memory in temporary files, which are never synced. */
export class Spool implements Disposable {
  readonly #disk: Disk;
  readonly #prefix: string;
  /** Oldest first. */
  readonly #files: SpoolFile[] = [];
  #made = 0;

  /** The files are named `PREFIX-NUMBER.tmp`. The owner deletes those that a crash has left. */
  constructor(disk: Disk, prefix: string) {
    this.#disk = disk;
    this.#prefix = prefix;
  }

  /** Writes a copy of `bytes`. @throws {QuorliteError} `disk`, `disk-full` */
  add(bytes: Uint8Array): SpooledBytes {
    const file = this.#fileWithRoom();
    const position = file.size;
    const { length } = bytes;
    const sum = checksum(bytes);
    const piece: SpooledBytes = {
      length,
      read: () => {
        assert(file.pieces.has(piece), () => `Byte ${position} of ${file.path} was released`);
        return this.#read(file, { position, length, sum });
      },
      release: () => {
        if (file.pieces.delete(piece)) this.#removeIfUnused(file);
      },
    };
    try {
      this.#write(file, bytes);
      file.pieces.add(piece);
    } finally {
      this.#removeIfUnused(file);
    }
    return piece;
  }

  /** Releases all bytes so far. */
  [Symbol.dispose](): void {
    for (const piece of this.#files.flatMap(({ pieces }) => [...pieces])) piece.release();
  }

  #fileWithRoom(): SpoolFile {
    const newest = this.#files.at(-1);
    const bytes = this.#files.reduce((sum, { size }) => sum + size, 0);
    const fullBytes = Math.max(FULL.bytes, FULL.share * bytes);
    if (newest !== undefined && newest.size < fullBytes) return newest;
    const path = `${this.#prefix}-${this.#made++}.tmp`;
    const file: SpoolFile = { path, size: 0, pieces: new Set() };
    this.#disk.open(path, 'create').close();
    this.#files.push(file);
    return file;
  }

  /** This is not a part of `add`, whose closures would then keep `bytes` in memory. */
  #write(file: SpoolFile, bytes: Uint8Array): void {
    this.#withOpen(file, (open) => open.write(bytes, file.size));
    file.size += bytes.length;
  }

  #read(file: SpoolFile, place: Record<'position' | 'length' | 'sum', number>): Uint8Array {
    const bytes = new Uint8Array(place.length);
    this.#withOpen(file, (open) => open.read(bytes, place.position));
    if (checksum(bytes) === place.sum) return bytes;
    const text = `Cannot read the temporary file ${file.path}: its bytes have changed`;
    throw new QuorliteError('disk', `${text}. Check the disk`);
  }

  #withOpen({ path }: SpoolFile, use: (open: DiskFile) => void): void {
    const open = this.#disk.open(path, 'existing');
    try {
      use(open);
    } finally {
      open.close();
    }
  }

  #removeIfUnused(file: SpoolFile): void {
    if (file.pieces.size > 0) return;
    this.#files.splice(this.#files.indexOf(file), 1);
    if (this.#disk.exists(file.path)) this.#disk.remove(file.path);
  }
}
