import { type FileHandle, open } from 'node:fs/promises';
import { Writable } from 'node:stream';

/**
 * The file is synced each time this many bytes have been written. A large amount of unsynced data
 * slows down the syncs of other files on the same disk. For example, 600 MB delayed them by 0.6 s.
 */
const SYNC_EVERY_BYTES = 16_777_216;

/**
 * Writes a new file of any length, without slowing down other writes to the same disk. The file is
 * durable when the stream has finished. Only its owner can read it.
 */
export class LargeFile extends Writable {
  /** Bytes written so far. */
  length = 0;
  readonly #path: string;
  #file: FileHandle | null = null;
  #synced = 0;

  constructor(path: string) {
    super();
    this.#path = path;
  }

  override _construct(done: (error?: Error | null) => void): void {
    open(this.#path, 'wx', 0o600).then((file) => {
      this.#file = file;
      done();
    }, done);
  }

  override _write(piece: Buffer, _encoding: string, done: (error?: Error | null) => void): void {
    this.#append(piece).then(() => done(), done);
  }

  override _final(done: (error?: Error | null) => void): void {
    Promise.resolve(this.#file?.sync()).then(() => done(), done);
  }

  override _destroy(error: Error | null, done: (error?: Error | null) => void): void {
    Promise.resolve(this.#file?.close()).then(() => done(error), done);
  }

  async #append(piece: Buffer): Promise<void> {
    await this.#file?.writeFile(piece);
    this.length += piece.length;
    if (this.length - this.#synced < SYNC_EVERY_BYTES) return;
    await this.#file?.datasync();
    this.#synced = this.length;
  }
}
