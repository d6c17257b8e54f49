import { QuorliteError } from '../base/errors.ts';
import type { Disk } from './disk.ts';
import { segmentName } from './segment.ts';

/**
 * Deletes segments one at a time, syncing the directory after each. A crash therefore never leaves
 * a gap in the segment numbers, and recovery can treat a gap as a lost file.
 */
export class Retirement {
  readonly #disk: Disk;
  readonly #directory: string;
  readonly #onFatal: (error: QuorliteError) => void;
  readonly #queue: number[] = [];
  #busy = false;
  #stopped = false;

  constructor(options: {
    readonly disk: Disk;
    readonly directory: string;
    readonly onFatal: (error: QuorliteError) => void;
  }) {
    this.#disk = options.disk;
    this.#directory = options.directory;
    this.#onFatal = options.onFatal;
  }

  /** Queues a segment for deletion. Segments must be added oldest first. */
  add(segment: number): void {
    this.#queue.push(segment);
    if (!this.#busy) this.#next();
  }

  /** Stops deleting segments, because another process may soon own the directory. */
  stop(): void {
    this.#stopped = true;
    this.#queue.length = 0;
  }

  #next(): void {
    const segment = this.#queue.shift();
    this.#busy = segment !== undefined;
    if (segment === undefined) return;
    try {
      this.#disk.remove(`${this.#directory}/${segmentName(segment)}`);
      this.#disk.syncDirectorySoon(this.#directory, (error) => {
        if (this.#stopped) return;
        if (error) this.#onFatal(QuorliteError.from(error, 'disk'));
        else this.#next();
      });
    } catch (error) {
      this.#onFatal(QuorliteError.from(error, 'disk'));
    }
  }
}
