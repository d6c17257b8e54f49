import { type FSWatcher, realpathSync, statSync, watch } from 'node:fs';

import type { AppFile } from './app-file.ts';

/** Notifications can be missing, so the file is also polled: at least this often. */
const POLL_MS_MAX = 1000;

/** A busy file is only polled: a notification for each write would cost more. */
const WATCH_AFTER_MS = 8;

/** Tells when another connection has committed. */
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
      // The system has no watches left, or none for this file system. Polling goes on.
    }
    try {
      const version = this.#file.number('PRAGMA data_version');
      if (version !== this.#version) {
        this.#version = version;
        this.#activeAt = performance.now();
        this.#onCommit();
      }
    } catch {
      // The next step of the replicator meets the same error, and reports it.
    }
    const delayMs = Math.min(POLL_MS_MAX, Math.ceil(performance.now() - this.#activeAt));
    this.#timer = setTimeout(() => this.#poll(), delayMs);
  }

  #watch(): FSWatcher {
    const onEvent = (): void => {
      this[Symbol.dispose]();
      // Right after a write of the sidecar, that write is the likely cause: few polls will do.
      const now = performance.now();
      const isOwn = now - this.#file.writtenAt < WATCH_AFTER_MS / 2;
      this.#activeAt = Math.max(this.#activeAt, isOwn ? now - WATCH_AFTER_MS : now);
      this.#poll();
    };
    return watch(`${realpathSync(this.#file.path)}-wal`, onEvent).on('error', onEvent);
  }
}
