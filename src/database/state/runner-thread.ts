import { must } from '../../base/pure/assert.ts';
import type { Clock } from '../../base/pure/clock.ts';
import { mapSharedMemory, memoryShare } from '../../base/system/memory.ts';
import { PAGE_BYTES } from '../../sqlite/pages/base-file.ts';
import type { Connection } from '../../sqlite/wasm/connection.ts';
import type { FileSystem } from '../../sqlite/wasm/files.ts';
import { Sqlite, type SqliteOptions } from '../../sqlite/wasm/sqlite.ts';
import type { Connections } from './lazy-runner.ts';

/** Options of `RunnerThread`. */
export interface RunnerThreadOptions extends Pick<
  SqliteOptions,
  'module' | 'functions' | 'random' | 'timeZone'
> {
  /** Approximate size of each log entry that a large write is split into, before compression. */
  readonly entryBytes: number;
  readonly clock: Pick<Clock, 'now' | 'calendar'>;
  /** Polled during a statement, which stops if it returns true. Default: never. */
  readonly isInterrupted?: () => boolean;
}

/** The database for which SQLite runs at the moment. */
export interface ThreadUser {
  readonly files: Pick<FileSystem, 'open'>;
  /** Returns the time for SQL's 'now', in milliseconds since 1970. */
  readonly calendar: () => number;
}

/** What the `LongRunner`s of one thread share: SQLite, and the memory for changed pages. */
export class RunnerThread {
  /** The `Dating.correctionMs` of the running job. The clock in `options` includes it. */
  correctionMs = 0;
  readonly options: RunnerThreadOptions;
  readonly #sqlite: Sqlite;
  #user: ThreadUser | null = null;
  /** The only connection that may have cached pages. The heap has no room for several caches. */
  #cached: Connection | null = null;
  /** Unused buffers. A SharedArrayBuffer cannot be freed, and garbage would pile up. */
  readonly #memories: SharedArrayBuffer[] = [];

  constructor(options: RunnerThreadOptions) {
    const user = (): ThreadUser => must(this.#user, () => 'SQLite runs for no database');
    const { clock } = options;
    const calendar = (): number => clock.calendar() + this.correctionMs;
    this.options = { ...options, clock: { now: () => clock.now(), calendar } };
    this.#sqlite = new Sqlite({
      ...options,
      heapBytesMax: memoryShare('workerHeap'),
      files: { exists: null, open: (...given) => user().files.open(...given), remove: () => {} },
      clock: () => user().calendar(),
    });
  }

  /** Returns SQLite, which has the files and the time of `user` until the next call. */
  sqliteFor(user: ThreadUser): Sqlite {
    this.#user = user;
    this.#sqlite.forgetFailure();
    return this.#sqlite;
  }

  /** Returns a factory for one connection at a time to the current user's file `name`. */
  connectionsTo(name: string, readOnly: boolean): Connections {
    let connection: Connection | null = null;
    return {
      open: () => {
        connection = this.#sqlite.open(name, { readOnly });
        this.#cacheFor(connection);
        return connection;
      },
      used: () => this.#cacheFor(connection),
      closed: () => {
        if (this.#cached === connection) this.#cached = null;
      },
    };
  }

  /** Returns a buffer for the changed pages of one transaction. */
  takeMemory(): SharedArrayBuffer {
    return this.#memories.pop() ?? mapSharedMemory(memoryShare('changedPages') & -PAGE_BYTES);
  }

  returnMemory(memory: SharedArrayBuffer): void {
    this.#memories.push(memory);
  }

  /** Frees the cached pages of all connections. */
  dropCache(): void {
    if (this.#cached?.isLost === false) this.#cached.exec('PRAGMA shrink_memory');
    this.#cached = null;
  }

  #cacheFor(connection: Connection | null): void {
    if (connection !== this.#cached) this.dropCache();
    this.#cached = connection;
  }
}
