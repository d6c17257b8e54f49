import type { Disk } from '../../src/base/disk/disk.ts';
import { QuorliteError } from '../../src/base/pure/errors.ts';

/** A completion callback. It receives the error, or null on success. */
type Done = (error: Error | null) => void;

/** A file whose contents are replaced atomically, one replacement at a time. */
export class StateFile {
  readonly #disk: Disk;
  readonly #directory: string;
  readonly #path: string;
  readonly #waiting: (() => void)[] = [];
  #busy = false;

  constructor(disk: Disk, directory: string) {
    this.#disk = disk;
    this.#directory = directory;
    this.#path = `${directory}/main`;
  }

  /** Returns the contents; null if the file does not exist. */
  read(): Uint8Array | null {
    return this.#disk.exists(this.#path) ? this.#disk.readAll(this.#path) : null;
  }

  /**
   * Replaces the file with the bytes that `contents` returns, once earlier replacements have
   * finished. Calls `done` when the new file is durable.
   */
  replace(contents: () => Uint8Array, done: Done): void {
    this.#waiting.push(() => {
      const path = `${this.#path}.tmp`;
      writeFile(this.#disk, { path, bytes: contents() }, (error) => {
        if (error === null) this.#name(path, (failure) => this.#end(done, failure));
        else this.#end(done, error);
      });
    });
    if (!this.#busy) this.#next();
  }

  #next(): void {
    const run = this.#waiting.shift();
    this.#busy = run !== undefined;
    run?.();
  }

  #end(done: Done, error: Error | null): void {
    done(error);
    this.#next();
  }

  #name(path: string, done: Done): void {
    try {
      this.#disk.rename(path, this.#path);
      this.#disk.syncDirectorySoon(this.#directory, done);
    } catch (error) {
      done(QuorliteError.from(error, 'disk'));
    }
  }
}

/** Creates a file with `bytes`, and calls `done` when its contents are durable. */
export function writeFile(
  disk: Disk,
  { path, bytes }: { readonly path: string; readonly bytes: Uint8Array },
  done: Done,
): void {
  try {
    if (disk.exists(path)) disk.remove(path);
    const file = disk.open(path, 'create');
    file.write(bytes, 0);
    file.syncSoon((error) => {
      file.close();
      done(error);
    });
  } catch (error) {
    done(QuorliteError.from(error, 'disk'));
  }
}
