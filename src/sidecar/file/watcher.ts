import { type FSWatcher, realpathSync, statSync, watch } from 'node:fs';

import type { AppFile } from './app-file.ts';

/** The maximum polling interval. The file is polled because notifications can be lost. */
const POLL_MS_MAX = 1000;

/** Idle time before notifications are enabled. For a busy file, polling is cheaper. */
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

  /** The path no longer names the file that is open. */
  get isReplaced(): boolean {
    return statSync(this.#file.path, { bigint: true, throwIfNoEntry: false })?.ino !== this.#inode;
  }

  [Symbol.dispose](): void {
    clearTimeout(this.#timer);
    this.#watcher?.close();
    this.#watcher = null;
  }

  /** A notification comes before the commit is visible, so it starts a series of polls. */
  #poll(): void {
    try {
      if (performance.now() - this.#activeAt >= WATCH_AFTER_MS) this.#watcher ??= this.#watch();
    } catch {
      // The watch limit is reached, or the file system cannot be watched. Polling continues.
    }
    try {
      const version = this.#file.number('PRAGMA data_version');
      if (version !== this.#version) {
        this.#version = version;
        this.#activeAt = performance.now();
        this.#onCommit();
      }
    } catch {
      // The next step of the replicator gets the same error, and reports it.
    }
    const delayMs = Math.min(POLL_MS_MAX, Math.ceil(performance.now() - this.#activeAt));
    this.#timer = setTimeout(() => this.#poll(), delayMs);
  }

  #watch(): FSWatcher {
    const onEvent = (): void => {
      this[Symbol.dispose]();
      // An event right after the sidecar's own write is probably caused by it, so poll less.
      const now = performance.now();
      const isOwn = now - this.#file.writtenAt < WATCH_AFTER_MS / 2;
      this.#activeAt = Math.max(this.#activeAt, isOwn ? now - WATCH_AFTER_MS : now);
      this.#poll();
    };
    return watch(`${realpathSync(this.#file.path)}-wal`, onEvent).on('error', onEvent);
  }
}
