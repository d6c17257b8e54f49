import { closeSync, openSync, writeFileSync } from 'node:fs';

import { messageOf, QuorliteError } from '../../base/errors.ts';
import type { Progress } from '../progress.ts';

/** The output of a shell session: standard output, or a file set by `.output` or `.once`. */
export class Output {
  /** The current output file, or null for standard output. */
  file: string | null = null;
  /** The progress bar to erase before writing to standard output. */
  progress: Pick<Progress, 'clear'> | null = null;
  #descriptor: number | null = null;
  /** State of `.once`: `next` while that command runs, `last` until the following result ends. */
  #until: 'closed' | 'next' | 'last' = 'closed';
  readonly #write: (text: string | Uint8Array) => void;

  /** `write` receives the output while no file is open. */
  constructor(write: (text: string | Uint8Array) => void) {
    this.#write = write;
  }

  /** @throws {QuorliteError} `disk` when the file cannot be written */
  write(text: string | Uint8Array): void {
    if (this.#descriptor === null) {
      this.progress?.clear();
      this.#write(text);
    } else this.#try(() => writeFileSync(this.#descriptor ?? 0, text));
  }

  /**
   * Redirects output to `file`, overwriting it, or to standard output if `file` is null. With
   * `isOnce`, the redirection ends after the next statement or command.
   */
  open(file: string | null, isOnce: boolean): void {
    this.close();
    if (file === null) return;
    this.file = file;
    this.#descriptor = this.#try(() => openSync(file, 'w'));
    if (isOnce) this.#until = 'next';
  }

  /** Called after each statement or command, including the `.once` that opened the file. */
  next(): void {
    if (this.#until === 'last') this.close();
    else if (this.#until === 'next') this.#until = 'last';
  }

  /** Goes back to the standard output. */
  close(): void {
    if (this.#descriptor !== null) closeSync(this.#descriptor);
    this.#descriptor = null;
    this.file = null;
    this.#until = 'closed';
  }

  #try<T>(use: () => T): T {
    const { file } = this;
    try {
      return use();
    } catch (cause) {
      this.close();
      throw new QuorliteError('disk', `Cannot write ${file}: ${messageOf(cause)}`, { cause });
    }
  }
}
