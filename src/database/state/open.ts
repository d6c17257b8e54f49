import type { Disk } from '../../base/disk/disk.ts';
import type { Clock } from '../../base/pure/clock.ts';
import type { Logger } from '../../base/pure/logger.ts';
import { memoryShare } from '../../base/system/memory.ts';
import { MainFile } from '../../sqlite/pages/main-file.ts';
import type { PageVersions } from '../../sqlite/pages/versions.ts';
import type { TimeZone } from '../../sqlite/wasm/system.ts';
import { type FileWork, type FileWorkParts, threadedFileWork } from '../load/file-work.ts';
import type { LongWork } from './long-work.ts';
import type { DatabaseMachineOptions } from './machine-options.ts';
import { DatabaseMachine } from './machine.ts';
import type { SharedSqlite } from './shared-sqlite.ts';
import type { ThreadSlots } from './thread-slots.ts';
import { ThreadedWork } from './threaded-work.ts';

/**
 * Maximum disk space for old page versions that long-running reads still need. If it runs out, the
 * oldest read fails.
 */
const SPILL_BYTES_MAX = 4_294_967_296;

/** What a database needs to run long statements. */
export interface WorkerParts extends Pick<
  OpenDatabaseOptions,
  'directory' | 'clock' | 'readWorkers' | 'slots'
> {
  readonly versions: PageVersions;
  readonly main: MainFile;
  /** URL of the module with user-defined functions, or null if there is none. */
  readonly functions: string | null;
}

/** The threads, memory and randomness that SQL uses. The simulator supplies its own. */
export interface SqlPort {
  /** The source of SQL's `random()` on the main thread. Default: the operating system's. */
  readonly random?: (into: Uint8Array) => void;
  /** The time zone of SQL on the main thread. It must be that of `workers`. Default: UTC. */
  readonly timeZone?: TimeZone;
  /** Memory limit for cached pages and for pages that changed since the last checkpoint. */
  readonly pageMemoryBytes: number;
  /** Returns the temporary file for the page versions of the database in `directory`. */
  spillPath(directory: string): string;
  workers(parts: WorkerParts): LongWork;
  files(parts: FileWorkParts): FileWork;
  /** A smaller script is never run on a copy of its database. */
  readonly copiedScriptBytes: number;
}

/** Runs long statements on worker threads. */
export const THREADED_SQL: SqlPort = {
  timeZone: 'system',
  get pageMemoryBytes() {
    return memoryShare('pages');
  },
  spillPath: (directory) => `${directory}/versions.tmp`,
  workers: (parts) => new ThreadedWork({ ...parts, main: parts.main.share }),
  files: threadedFileWork,
  copiedScriptBytes: 16_777_216,
};

/** Options of `openDatabase`. */
export interface OpenDatabaseOptions {
  /** An existing directory used only by this database. */
  readonly directory: string;
  /** Whether this process closed the database cleanly earlier, so crash cleanup can be skipped. */
  readonly isSettled: boolean;
  readonly disk: Disk;
  readonly clock: Clock;
  readonly logger: Logger;
  /** Maximum number of worker threads for long reads. Long writes use a separate thread. */
  readonly readWorkers: number;
  readonly writeTimeoutMs: number;
  readonly limits: DatabaseMachineOptions['limits'];
  readonly makeRecorder?: DatabaseMachineOptions['makeRecorder'];
  readonly sqlite: SharedSqlite;
  readonly slots: ThreadSlots;
  readonly sql: SqlPort;
}

/**
 * Opens the database in a directory, or creates one there.
 *
 * @throws {QuorliteError} `wrong-version`, `disk`
 */
export async function openDatabase(options: OpenDatabaseOptions): Promise<DatabaseMachine> {
  const { directory, isSettled, disk, clock, logger, writeTimeoutMs, sqlite } = options;
  const { readWorkers, slots, limits, sql } = options;
  const main = await new Promise<MainFile>((resolve, reject) => {
    MainFile.open({ disk, clock, path: directory, isSettled }, ({ error, result }) => {
      if (error === null) resolve(result);
      else reject(error);
    });
  });
  if (main.problem !== null) {
    const text = 'The database is unusable until another node sends a copy of it';
    logger.warn?.(text, { reason: main.problem });
  }
  return new DatabaseMachine({
    main,
    clock,
    logger,
    spillPath: sql.spillPath(directory),
    memoryBytes: sql.pageMemoryBytes,
    spillBytesMax: SPILL_BYTES_MAX,
    writeTimeoutMs,
    limits,
    makeRecorder: options.makeRecorder,
    freeBytes: () => disk.freeBytes(directory),
    sqlite,
    makeLongWork: (versions) => {
      const functions = sqlite.functions?.url ?? null;
      return sql.workers({ directory, functions, clock, readWorkers, slots, versions, main });
    },
  });
}
