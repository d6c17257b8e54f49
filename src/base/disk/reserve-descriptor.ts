import { QuorliteError } from '../pure/errors.ts';
import type { Disk, DiskFile } from './disk.ts';
import { isOutOfFiles } from './out-of-files.ts';

/** Holds a file descriptor back for work that must open a file, and cannot wait or be repeated. */
export class ReserveDescriptor {
  readonly #disk: Disk;
  readonly #path: string;
  #state: 'free' | 'closed' | DiskFile = 'free';

  /** `path` is any file that stays. It is only opened. */
  constructor(disk: Disk, path: string) {
    this.#disk = disk;
    this.#path = path;
  }

  /** Takes the descriptor, unless it is held already. @throws {QuorliteError} `disk` */
  take(): void {
    if (this.#state === 'free') this.#state = this.#disk.open(this.#path, 'existing');
  }

  /** Runs `use`, and once more with the descriptor if that was all it lacked. */
  lendTo<T>(use: () => T): T {
    try {
      return use();
    } catch (error) {
      const isShort = error instanceof QuorliteError && isOutOfFiles(error);
      if (!isShort || typeof this.#state === 'string') throw error;
      this.#state.close();
      this.#state = 'free';
    }
    const result = use();
    this.take();
    return result;
  }

  /** `take` does nothing afterwards. */
  close(): void {
    if (typeof this.#state !== 'string') this.#state.close();
    this.#state = 'closed';
  }
}
