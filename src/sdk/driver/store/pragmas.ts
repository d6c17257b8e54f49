/** The PRAGMAs that a replicated file answers itself, because their effects would break it. */

/** What such a PRAGMA returns: one value in one column, or nothing. */
export interface Answer {
  readonly column: string;
  readonly value: string | number | null;
}

/**
 * SQLite's cache has at least 64 MiB, because a page that it lacks comes from another process. A
 * negative size is in KiB.
 */
export const CACHE_SIZE = -65_536;

const JOURNAL_MODES = ['delete', 'truncate', 'persist', 'memory', 'wal', 'off'];
const LOCKING_MODES = ['normal', 'exclusive'];

/** The databases that have been set to WAL mode, which in SQLite holds for all connections. */
const inWalMode = new Set<string>();

/** The settings of one connection. */
export class Pragmas {
  timeoutMs: number;
  #journalMode = 'delete';
  #lockingMode = 'normal';
  /** The size that the application has set, if it is less than the real one. */
  #cacheSize: number | null = -2000;

  constructor(timeoutMs: number) {
    this.timeoutMs = timeoutMs;
  }

  /** Returns null if SQLite runs the PRAGMA. `name` and `value` are in lower case. */
  answer(database: string, name: string, value: string | null): Answer | null {
    switch (name) {
      case 'journal_mode':
        return { column: name, value: this.#setJournalMode(database, value) };
      case 'locking_mode':
        this.#lockingMode = LOCKING_MODES.find((mode) => mode === value) ?? this.#lockingMode;
        return { column: name, value: this.#lockingMode };
      case 'busy_timeout':
        if (value !== null) this.timeoutMs = Math.max(0, integerOf(value));
        return { column: 'timeout', value: this.timeoutMs };
      case 'page_size':
        return value === null ? null : { column: name, value: null };
      case 'cache_size':
        return this.#setCacheSize(value);
      default:
        return null;
    }
  }

  #setJournalMode(database: string, value: string | null): string {
    if (value === 'wal') inWalMode.add(database);
    else if (value !== null && JOURNAL_MODES.includes(value)) {
      inWalMode.delete(database);
      this.#journalMode = value;
    }
    return inWalMode.has(database) ? 'wal' : this.#journalMode;
  }

  #setCacheSize(value: string | null): Answer | null {
    const column = 'cache_size';
    if (value === null) return this.#cacheSize === null ? null : { column, value: this.#cacheSize };
    const size = integerOf(value);
    const isLarger = size < CACHE_SIZE || size > -CACHE_SIZE / 4;
    this.#cacheSize = isLarger ? null : size;
    return isLarger ? null : { column, value: null };
  }
}

function integerOf(value: string): number {
  return Number.parseInt(value, 10) | 0;
}
