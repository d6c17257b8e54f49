import { closeSync, openSync, statSync, writeFileSync } from 'node:fs';
import { isatty } from 'node:tty';

import { syncName, syncPath } from '../../base/disk/durable.ts';
import { messageOf, QuorliteError } from '../../base/pure/errors.ts';
import type { Progress } from '../../base/system/progress.ts';
import { stderr, type StyledText, TerminalText, unstyled } from '../../base/system/stdio.ts';

/** The output of a shell session: standard output, or a file set by `.output` or `.once`. */
export class Output {
  /** The current output file, or null for standard output. */
  file: string | null = null;
  /** The progress bar to erase before writing to standard output. */
  progress: Pick<Progress, 'clear'> | null = null;
  #descriptor: number | null = null;
  /**
   * When the output file will be closed:
   * - `closed`: only when `close()` is called.
   * - `next`: after the next statement or command. This is the state while `.once` itself runs.
   * - `last`: after the current statement or command, which is the one that follows `.once`.
   */
  #until: 'closed' | 'next' | 'last' = 'closed';
  readonly #terminal = new TerminalText();
  readonly #write: (text: StyledText | Uint8Array) => void;

  /** `write` receives the output while no file is open. */
  constructor(write: (text: StyledText | Uint8Array) => void) {
    this.#write = write;
  }

  /** Writes to the current output. @throws {QuorliteError} `disk` if the file cannot be written */
  write(text: StyledText | Uint8Array): void {
    if (this.#descriptor === null) {
      this.progress?.clear();
      this.#write(text);
      return;
    }
    const descriptor = this.#descriptor;
    const data = text instanceof Uint8Array ? text : unstyled(text);
    // The file may be a terminal, such as /dev/tty.
    const shown = isatty(descriptor) ? this.#terminal.escape(data) : data;
    this.#try(() => writeFileSync(descriptor, shown));
  }

  /** Writes a remark to standard error, so that it stays out of the results. */
  warn(message: string): void {
    this.progress?.clear();
    stderr.line(`Warning: ${message}`);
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

  /**
   * Ends a `.once` redirection when its one result has been written. Must be called after every
   * statement or command, including `.once` itself.
   */
  next(): void {
    if (this.#until === 'last') this.close();
    else if (this.#until === 'next') this.#until = 'last';
  }

  /**
   * Syncs and closes the output file, if any, and switches back to standard output.
   *
   * @throws {QuorliteError} `disk`
   */
  close(): void {
    const { file } = this;
    // The output may go to a pipe or a terminal, or its file may have been moved away.
    if (file !== null && statSync(file, { throwIfNoEntry: false })?.isFile() === true)
      this.#try(() => {
        syncPath(file);
        syncName(file);
      });
    this.#release();
  }

  #release(): void {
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
      this.#release();
      throw new QuorliteError('disk', `Cannot write ${file}: ${messageOf(cause)}`, { cause });
    }
  }
}
