import type { UnprotectedFile } from '../../base/pure/application-report.ts';
import type { Logger } from '../../base/pure/logger.ts';

/** Further files are not reported, so that the log and `/status` stay readable. */
const FILES_MAX = 100;

/** The files that this node reports in its log, `/status` and `/metrics`. */
export class UnprotectedFiles {
  readonly #logger: Logger;
  readonly #files = new Map<string, UnprotectedFile>();

  constructor(logger: Logger) {
    this.#logger = logger;
  }

  get all(): readonly UnprotectedFile[] {
    return [...this.#files.values()];
  }

  /** Reports a file until `remove` is called. A repeated report is not logged again. */
  add(file: UnprotectedFile): void {
    const known = this.#files.get(file.path);
    if (known === undefined && this.#files.size === FILES_MAX) return;
    this.#files.set(file.path, file);
    if (known?.reason !== file.reason)
      this.#logger.warn?.('A file of the application is not protected', { ...file });
  }

  remove(path: string): void {
    this.#files.delete(path);
  }
}
