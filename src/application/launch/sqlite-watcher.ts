/**
 * Notices that a command writes a SQLite file on this machine only. It needs no help from the
 * command, so it also works when the protection has failed. It has two sources: the files that the
 * command's processes hold open, and the journals that appear in its folders. The second shows
 * connections that are too short for the first, but cannot tell which process has written.
 */

import fs from 'node:fs';
import path from 'node:path';

import { messageOf } from '../../base/pure/errors.ts';
import type { Logger } from '../../base/pure/logger.ts';
import { problemsOf } from '../../base/pure/problems/list.ts';
import { unprotectedProblem } from '../../base/pure/problems/views.ts';
import { isSystemError, nullIf } from '../../base/system/failures.ts';
import { Scope } from '../../base/system/scope.ts';
import { SYSTEM_CLOCK } from '../../base/system/system.ts';
import {
  FOLDERS_MAX,
  foldersUnder,
  type IsIgnored,
  ServedPoints,
  withoutLinks,
} from '../../process/folders.ts';
import { inspectProcesses } from '../../process/process-thread.ts';
import type { CommandFiles } from '../../process/processes.ts';
import { FILE_HEADER_BYTES, isDatabase } from '../../sqlite/load/file-header.ts';

/** What a `SqliteWatcher` watches, and where it reports. */
export interface SqliteWatcherOptions {
  /** The absolute path of the command's working directory. */
  readonly directory: string;
  /** Asked before a path, or a folder on the way to it, is touched in any way. */
  readonly isIgnored: IsIgnored;
  readonly remedy: string;
  readonly logger: Logger;
}

const REASON = 'this SQLite file is written on this machine only, and is not replicated';

const SCAN_MS = 1000;

/** Between two scans, this many changed paths are remembered. */
const PENDING_MAX = 1000;

/** Each watched folder uses one of the kernel's watches, which all programs of a user share. */
const WATCHED_MAX = 2 * FOLDERS_MAX;

/** The kernel stamps files with a clock that lags by up to one tick. */
const TICK_MS = 10;

const JOURNAL = /-(?:journal|wal)$/;

/** One watcher serves all starts of a command, so that a report outlasts a restart. */
export class SqliteWatcher implements AsyncDisposable {
  readonly #options: SqliteWatcherOptions;
  readonly #scope: Scope;
  readonly #watched = new Map<string, fs.FSWatcher>();
  /** Files that SQLite has used since the last scan. */
  readonly #used = new Set<string>();
  /** Paths that have appeared since the last scan, and may be folders. */
  readonly #created = new Set<string>();
  readonly #reported = new Set<string>();
  /** When each open file had last been written, as of the previous scan. */
  #open = new Map<string, number>();
  #command: { readonly pid: number; readonly sinceMs: number } | null = null;
  #running: Promise<void> = Promise.resolve();

  /** Resolves when the folders are watched. Call it before the command starts. */
  static async start(options: SqliteWatcherOptions): Promise<SqliteWatcher> {
    const watcher = new SqliteWatcher(options);
    await watcher.#watchTree(options.directory, new ServedPoints());
    watcher.#running = watcher.#run();
    return watcher;
  }

  constructor(options: SqliteWatcherOptions) {
    this.#options = options;
    this.#scope = new Scope({ clock: SYSTEM_CLOCK, logger: options.logger });
  }

  /**
   * Reports what the process `pid` and its descendants have written since `sinceMs`, in Unix time.
   * Resolves after `exited` and a last scan. Never rejects unless `exited` does.
   */
  async follow(
    { pid, exited }: { readonly pid: number; readonly exited: Promise<unknown> },
    sinceMs: number,
  ): Promise<void> {
    const command = { pid, sinceMs: sinceMs - TICK_MS };
    this.#command = command;
    await this.#scan();
    await exited;
    await this.#scan();
    if (this.#command === command) this.#command = null;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#scope.stop();
    await this.#running;
    for (const watcher of this.#watched.values()) watcher.close();
  }

  async #run(): Promise<void> {
    for (;;) {
      await this.#scope.sleep(SCAN_MS);
      if (this.#scope.isStopped) return;
      await this.#scan();
    }
  }

  async #scan(): Promise<void> {
    const { remedy, logger } = this.#options;
    const command = this.#command;
    try {
      const files = command && (await inspectProcesses('filesOfCommand', command.pid));
      // The mounts are read after the files, so that they include each one with such a file.
      const served = new ServedPoints();
      for (const created of take(this.#created)) await this.#watchTree(created, served);
      if (files !== null) await this.#scanFiles(files, served);
      for (const file of take(this.#used)) {
        const writtenMs = await this.#writtenMs(file, served);
        if (command === null || writtenMs === null || writtenMs < command.sinceMs) continue;
        if (this.#reported.size === PENDING_MAX) break;
        this.#reported.add(file);
      }
      for (const file of this.#reported) {
        if ((await this.#writtenMs(file, served)) !== null) continue;
        this.#reported.delete(file);
      }
    } catch (error) {
      logger.warn?.('Cannot look for unprotected files', { reason: messageOf(error) });
    }
    const files = [...this.#reported].map((file) => ({ path: file, reason: REASON, remedy }));
    problemsOf(logger).replace(this, files.map(unprotectedProblem));
  }

  async #scanFiles(files: CommandFiles, served: ServedPoints): Promise<void> {
    const open = new Map<string, number>();
    for (const file of files.named) this.#watch(path.dirname(file), served);
    for (const { path: file, isLocked } of files.open) {
      const writtenMs = await this.#writtenMs(file, served);
      if (writtenMs === null) continue;
      open.set(file, writtenMs);
      this.#watch(path.dirname(file), served);
      // A file that keeps changing without a lock or a journal is a copy that is being made.
      if (isLocked || this.#open.get(file) === writtenMs) this.#used.add(file);
    }
    this.#open = open;
  }

  async #watchTree(root: string, served: ServedPoints): Promise<void> {
    for await (const folder of foldersUnder(root, this.#options.isIgnored, served))
      this.#watch(folder.path, served);
  }

  #watch(given: string, served: ServedPoints): void {
    const folder = withoutLinks(given, this.#options.isIgnored, served);
    if (folder === null || this.#watched.has(folder) || this.#watched.size === WATCHED_MAX) return;
    try {
      const watcher = fs.watch(folder, { persistent: false }, (event, name) => {
        if (name !== null) this.#onChange(event, path.join(folder, name));
      });
      watcher.on('error', () => this.#unwatch(folder));
      this.#watched.set(folder, watcher);
    } catch (error) {
      // The folder is gone, or the kernel has no watch left. Open files are still found.
      this.#options.logger.debug?.('Cannot watch a folder', { folder, reason: messageOf(error) });
    }
  }

  #unwatch(folder: string): void {
    this.#watched.get(folder)?.close();
    this.#watched.delete(folder);
  }

  #onChange(event: fs.WatchEventType, file: string): void {
    if (JOURNAL.test(file) && this.#used.size < PENDING_MAX)
      this.#used.add(file.replace(JOURNAL, ''));
    const isInside = file.startsWith(path.join(this.#options.directory, '/'));
    if (event !== 'rename' || !isInside || this.#created.size === PENDING_MAX) return;
    this.#unwatch(file);
    this.#created.add(file);
  }

  /** Returns when a SQLite file was last written. Null for any other file, or an ignored one. */
  async #writtenMs(file: string, served: ServedPoints): Promise<number | null> {
    if (withoutLinks(file, this.#options.isIgnored, served) !== file) return null;
    const found = await fs.promises.lstat(file).catch(nullIf(isSystemError));
    if (found?.isFile() !== true) return null;
    await using handle = await fs.promises.open(file).catch(nullIf(isSystemError));
    const head = await handle?.read(Buffer.alloc(FILE_HEADER_BYTES));
    if (head === undefined || !isDatabase(head.buffer)) return null;
    const wal = await fs.promises.lstat(`${file}-wal`).catch(nullIf(isSystemError));
    return wal === null || wal.size === 0 ? found.mtimeMs : Math.max(found.mtimeMs, wal.mtimeMs);
  }
}

function take(paths: Set<string>): readonly string[] {
  const taken = [...paths];
  paths.clear();
  return taken;
}
