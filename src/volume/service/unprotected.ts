import type { UnprotectedFile } from '../../base/pure/application-report.ts';
import type { Logger } from '../../base/pure/logger.ts';

/** Further files are not reported, so that the log and `/status` stay readable. */
const FILES_MAX = 100;

/** The files that this node reports in its log, `/status` and `/metrics`. */
export class UnprotectedFiles {
  readonly #logger: Logger;
  readonly #files = new Map<string, UnprotectedFile>();
  /** The reports of `replace`, by their sources. */
  readonly #lists = new Map<object, readonly UnprotectedFile[]>();

  constructor(logger: Logger) {
    this.#logger = logger;
  }

  /** Errors come first, so that warnings cannot crowd them out. */
  get all(): readonly UnprotectedFile[] {
    const files = [...this.#files.values(), ...this.#lists.values().flatMap((list) => list)];
    const distinct = new Map(files.map((file) => [textOf(file), file]));
    const { error = [], warning = [] } = Object.groupBy(
      distinct.values(),
      ({ level }) => level ?? 'warning',
    );
    return [...error, ...warning].slice(0, FILES_MAX);
  }

  /** Reports a file until `remove` is called. A repeated report is not logged again. */
  add(file: UnprotectedFile): void {
    const known = this.#files.get(file.path);
    if (known === undefined && this.#files.size === FILES_MAX) return;
    this.#files.set(file.path, file);
    if (known?.reason !== file.reason) this.#log(file);
  }

  remove(path: string): void {
    this.#files.delete(path);
  }

  /** Replaces all reports of `source`, and logs the new ones. Several can have the same path. */
  replace(source: object, files: readonly UnprotectedFile[]): void {
    const known = new Set(this.all.map(textOf));
    if (files.length === 0) this.#lists.delete(source);
    else this.#lists.set(source, files);
    for (const file of this.all) if (!known.has(textOf(file))) this.#log(file);
  }

  #log({ level, ...file }: UnprotectedFile): void {
    this.#logger[level ?? 'warn']?.('A file of the application is not protected', file);
  }
}

function textOf({ path, reason }: UnprotectedFile): string {
  return `${path}\0${reason}`;
}
