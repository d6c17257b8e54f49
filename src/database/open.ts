import { randomFillSync } from 'node:crypto';
import { dirname } from 'node:path';

import { accountOf } from '../base/disk/account.ts';
import type { Disk } from '../base/disk/disk.ts';
import { toHex } from '../base/pure/bytes.ts';
import type { Clock } from '../base/pure/clock.ts';
import type { Logger } from '../base/pure/logger.ts';
import { hasRoomForThread } from '../base/system/memory-watch.ts';
import { memoryShare, pageCacheBytes, pageFramesBytes } from '../base/system/memory.ts';
import type { FunctionsFile } from '../sqlite/functions/declare.ts';
import { PageFrames } from '../sqlite/pages/frames.ts';
import { MainFile } from '../sqlite/pages/main-file.ts';
import { PageCache } from '../sqlite/pages/page-cache.ts';
import type { TimeZone } from '../sqlite/wasm/system.ts';
import { databaseDiskOf } from './machine/database-disk.ts';
import { DatabaseMachine } from './machine/machine.ts';
import type { DatabaseMachineOptions } from './machine/options.ts';
import { LEFT_BY_LEADER_BYTES } from './machine/page-room.ts';
import type { SharedSqlite } from './state/shared-sqlite.ts';
import { WorkerPool, type WorkerPoolOptions } from './workers/pool.ts';
import type { StartThread, ThreadEvents, WorkerThread } from './workers/protocol.ts';
import { startThread } from './workers/threads.ts';
import { longWorkOf } from './workers/work.ts';

/**
 * Maximum disk space for old page versions that long-running reads still need. If it runs out, the
 * oldest read fails.
 */
const SPILL_BYTES_MAX = 4_294_967_296;

/** A smaller database fits into SQLite's own cache, and takes no memory once it sleeps. */
const CACHED_FILE_BYTES_MIN = 2_097_152;

/** The `RELEASE_FORMAT` that added version 2 of `main.state`. */
const INCREMENTS_FORMAT = 8;

/** The cache of this process. It is made when the first database opens, and the budget is set. */
let pageCache: PageCache | null | undefined;
let pageFrames: PageFrames | undefined;

/** The threads, memory and randomness that SQL uses. The simulator supplies its own. */
export interface SqlPort {
  /** The source of ids, and of SQL's `random()` on the main thread. Default: the system's. */
  readonly random?: (into: Uint8Array) => void;
  /** The time zone of SQL on the main thread. It must be that of the workers. Default: UTC. */
  readonly timeZone?: TimeZone;
  /** Memory limit for cached pages and for pages that changed since the last checkpoint. */
  readonly pageMemoryBytes: number;
  /** The memory that all databases share for those pages. */
  readonly pageFrames: PageFrames;
  /** The cache that all databases share, or null if there is no memory for one. */
  readonly pageCache: PageCache | null;
  /** Returns the temporary file for the page versions of the database in `directory`. */
  spillPath(directory: string): string;
  readonly threadsMax: number;
  /** `functions` is the module with user-defined functions, or null. */
  startThread(functions: FunctionsFile | null, events: ThreadEvents): WorkerThread;
  /** A smaller script is never run on a copy of its database. */
  readonly copiedScriptBytes: number;
  /** A smaller SQLite file always moves into a volume through the log. */
  readonly copiedFileBytes: number;
  /** A smaller `main.state` is always written whole, which costs less than appending. */
  readonly appendedStateBytes: number;
}

/** Runs long statements on worker threads. */
export const THREADED_SQL: SqlPort = {
  timeZone: 'system',
  get pageMemoryBytes() {
    return memoryShare('pages');
  },
  get pageFrames() {
    return (pageFrames ??= new PageFrames(pageFramesBytes()));
  },
  get pageCache() {
    if (pageCache === undefined) pageCache = makePageCache();
    return pageCache;
  },
  spillPath: (directory) => `${directory}/versions.tmp`,
  get threadsMax() {
    return memoryShare('threads');
  },
  startThread,
  copiedScriptBytes: 16_777_216,
  copiedFileBytes: 16_777_216,
  appendedStateBytes: 65_536,
};

/** Returns so many random bytes as hexadecimal digits. */
export function drawDigits({ random = randomFillSync }: SqlPort, bytes: number): string {
  const drawn = new Uint8Array(bytes);
  random(drawn);
  return toHex(drawn);
}

/** Returns the worker threads of a node. */
export function poolOf(
  sql: SqlPort,
  {
    clock,
    readWorkers,
    functions,
  }: Pick<WorkerPoolOptions, 'clock' | 'readWorkers'> & {
    readonly functions: FunctionsFile | null;
  },
): WorkerPool {
  const start: StartThread = (events) => sql.startThread(functions, events);
  return new WorkerPool({
    clock,
    readWorkers,
    threadsMax: sql.threadsMax,
    startThread: start,
    hasRoom: hasRoomForThread,
  });
}

/** Options of `openDatabase`. */
export interface OpenDatabaseOptions {
  /** An existing directory used only by this database. */
  readonly directory: string;
  /** Whether this process closed the database cleanly earlier, so crash cleanup can be skipped. */
  readonly isSettled: boolean;
  readonly disk: Disk;
  readonly clock: Clock;
  readonly logger: Logger;
  readonly writeTimeoutMs: number;
  readonly limits: DatabaseMachineOptions['limits'];
  readonly isInternal?: DatabaseMachineOptions['isInternal'];
  readonly rules?: DatabaseMachineOptions['rules'];
  readonly reserve?: DatabaseMachineOptions['reserve'];
  readonly runSource?: DatabaseMachineOptions['runSource'];
  readonly makeRecorder?: DatabaseMachineOptions['makeRecorder'];
  readonly admitChange?: DatabaseMachineOptions['admitChange'];
  readonly refusalOfBlobs?: DatabaseMachineOptions['refusalOfBlobs'];
  readonly largeWrites?: DatabaseMachineOptions['largeWrites'];
  readonly isAlone?: DatabaseMachineOptions['isAlone'];
  readonly handOverChanges?: DatabaseMachineOptions['handOverChanges'];
  readonly onSnapshot?: DatabaseMachineOptions['onSnapshot'];
  readonly onDamagedPage?: DatabaseMachineOptions['onDamagedPage'];
  /** Tries to repair files that cannot be opened. Default: another node sends a copy. */
  readonly repairUnusable?: (() => Promise<void>) | undefined;
  /** Returns the `RELEASE_FORMAT` below which no member can go back. Default: 0. */
  readonly leastFormat?: () => number;
  readonly sqlite: SharedSqlite;
  readonly pool: WorkerPool;
  readonly sql: SqlPort;
}

/**
 * Opens the database in a directory, or creates one there.
 *
 * @throws {QuorliteError} `wrong-version`, `disk`
 */
export async function openDatabase(options: OpenDatabaseOptions): Promise<DatabaseMachine> {
  const { directory, isSettled, disk, clock, logger, sql, leastFormat = () => 0 } = options;
  const takesIncrements = (stateBytes: number): boolean =>
    stateBytes >= sql.appendedStateBytes && leastFormat() >= INCREMENTS_FORMAT;
  const place = { disk, clock, path: directory, isSettled, takesIncrements };
  const main = await new Promise<MainFile>((resolve, reject) => {
    MainFile.open(place, ({ error, result }) => {
      if (error === null) resolve(result);
      else reject(error);
    });
  });
  if (main.problem !== null && options.repairUnusable !== undefined) {
    main.close();
    await options.repairUnusable();
    return openDatabase({ ...options, repairUnusable: undefined });
  }
  if (main.problem !== null) {
    const text = 'The database is unusable until another node sends a copy of it';
    logger.warn?.(text, { reason: main.problem });
  }
  try {
    return machineOn(main, options);
  } catch (error) {
    main.close();
    throw error;
  }
}

function machineOn(main: MainFile, options: OpenDatabaseOptions): DatabaseMachine {
  const { directory, disk, clock, logger, writeTimeoutMs, sqlite, pool, limits, sql } = options;
  if (sql.pageCache !== null) main.useCache(sql.pageCache);
  const spillPath = sql.spillPath(directory);
  const account = accountOf(disk);
  const room = databaseDiskOf(account, directory);
  const mayStayBehind = options.reserve !== undefined;
  return new DatabaseMachine({
    main,
    clock,
    logger,
    spillPath,
    memoryBytes: sql.pageMemoryBytes,
    frames: sql.pageFrames,
    spillBytesMax: SPILL_BYTES_MAX,
    writeTimeoutMs,
    limits,
    rules: options.rules,
    isInternal: options.isInternal,
    reserve: options.reserve,
    runSource: options.runSource,
    makeRecorder: options.makeRecorder,
    admitChange: options.admitChange,
    refusalOfBlobs: options.refusalOfBlobs,
    largeWrites: options.largeWrites,
    isAlone: options.isAlone,
    handOverChanges: options.handOverChanges,
    onSnapshot: options.onSnapshot,
    onDamagedPage: options.onDamagedPage,
    freeBytes: () => account.freeBytes(directory),
    roomBytes: () => room.leftBytes() - LEFT_BY_LEADER_BYTES,
    account: mayStayBehind ? account : undefined,
    sqlite,
    makeLongWork: (versions) =>
      longWorkOf(pool, { versions, main, directory: dirname(spillPath), rules: options.rules }),
  });
}

function makePageCache(): PageCache | null {
  const bytes = pageCacheBytes();
  if (bytes < CACHED_FILE_BYTES_MIN) return null;
  try {
    return new PageCache({ bytes, fileBytesMin: CACHED_FILE_BYTES_MIN });
  } catch (error) {
    // Work without a cache if the system does not overcommit memory, or limits the data size.
    if (error instanceof RangeError) return null;
    throw error;
  }
}
