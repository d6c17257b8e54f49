import { type FSWatcher, realpathSync, statSync, watch } from 'node:fs';

import type { AppFile } from './app-file.ts';

/** The maximum polling interval. The file is polled because notifications can be lost. */
const POLL_MS_MAX = 1000;

/**
 * How long the file must be idle before file system notifications are enabled. While the file
 * changes often, polling is cheaper than handling a notification for every write.
 */
const WATCH_AFTER_MS = 8;

/** Detects commits by other connections. */
export class FileWatcher implements Disposable {
  readonly #file: AppFile;
  readonly #onCommit: () => void;
  readonly #inode: bigint;
  #version = 0;
  #activeAt = performance.now();
  #timer: NodeJS.Timeout | undefined;
  #watcher: FSWatcher | null = null;

  constructor(file: AppFile, onCommit: () => void) {
    this.#file = file;
    this.#onCommit = onCommit;
    this.#inode = statSync(file.path, { bigint: true }).ino;
    this.#poll();
  }

  /** Whether the file was deleted or replaced by another file since it was opened. */
  get isReplaced(): boolean {
    return statSync(this.#file.path, { bigint: true, throwIfNoEntry: false })?.ino !== this.#inode;
  }

  [Symbol.dispose](): void {
    clearTimeout(this.#timer);
    this.#watcher?.close();
    this.#watcher = null;
  }

  /**
   * Checks for a new commit and schedules the next check. One check per file system notification
   * would not be enough, because the notification arrives before the commit is visible.
   */
  #poll(): void {
    try {
      if (performance.now() - this.#activeAt >= WATCH_AFTER_MS) this.#watcher ??= this.#watch();
    } catch {
      // The OS allows no more file watchers, or cannot watch this file system. Rely on polling.
    }
    try {
      const version = this.#file.number('PRAGMA data_version');
      if (version !== this.#version) {
        this.#version = version;
        this.#activeAt = performance.now();
        this.#onCommit();
      }
    } catch {
      // Ignore the error here. The replicator's next access to the file fails too and reports it.
    }
    const delayMs = Math.min(POLL_MS_MAX, Math.ceil(performance.now() - this.#activeAt));
    this.#timer = setTimeout(() => this.#poll(), delayMs);
  }

  #watch(): FSWatcher {
    const onEvent = (): void => {
      this[Symbol.dispose]();
      // A notification normally starts a period of rapid polling. If the sidecar has just written
      // to the file, that write probably caused the notification, so poll at longer intervals.
      const now = performance.now();
      const isOwn = now - this.#file.writtenAt < WATCH_AFTER_MS / 2;
      this.#activeAt = Math.max(this.#activeAt, isOwn ? now - WATCH_AFTER_MS : now);
      this.#poll();
    };
    return watch(`${realpathSync(this.#file.path)}-wal`, onEvent).on('error', onEvent);
  }
}
