/** The PRAGMAs that a replicated file answers itself, because their effects would break it. */

import { foldName } from '../../../base/pure/text.ts';
import { namesIn, tokensIn, unquote } from '../../../sqlite/text/names.ts';
import type { RemotePages } from './remote-pages.ts';

/** The parts of a PRAGMA statement, in lower case. */
export interface Pragma {
  readonly hasSchema: boolean;
  readonly name: string;
  readonly value: string | null;
}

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
  answer(pages: RemotePages, name: string, value: string | null): Answer | null {
    switch (name) {
      case 'journal_mode':
        return { column: name, value: this.#setJournalMode(pages, value) };
      case 'locking_mode':
        return this.setLockingMode(value);
      case 'busy_timeout':
        return this.setTimeout(value);
      case 'page_size':
        return value === null ? null : { column: name, value: null };
      case 'cache_size':
        return this.#setCacheSize(value);
      default:
        return null;
    }
  }

  setLockingMode(value: string | null): Answer {
    this.#lockingMode = LOCKING_MODES.find((mode) => mode === value) ?? this.#lockingMode;
    return { column: 'locking_mode', value: this.#lockingMode };
  }

  setTimeout(value: string | null): Answer {
    if (value !== null) this.timeoutMs = Math.max(0, integerOf(value));
    return { column: 'timeout', value: this.timeoutMs };
  }

  #setJournalMode(pages: RemotePages, value: string | null): string {
    const mode = JOURNAL_MODES.find((known) => known === value);
    if (mode === undefined) return pages.setWalMode('keep') ? 'wal' : this.#journalMode;
    pages.setWalMode(mode === 'wal' ? 'on' : 'off');
    if (mode !== 'wal') this.#journalMode = mode;
    return mode;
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

/** Parses a statement that SQLite has accepted. Returns null unless it is a PRAGMA. */
export function pragmaOf(sql: string): Pragma | null {
  const [first] = namesIn(sql);
  if (first === undefined || foldName(first.text) !== 'pragma') return null;
  const words = tokensIn(sql).map(({ text }) => foldName(text));
  const after = words.slice(words.indexOf('pragma') + 1).filter((word) => !'=();'.includes(word));
  const hasSchema = after[1] === '.';
  const [name, ...value] = after.slice(hasSchema ? 2 : 0).map(unquote);
  return { hasSchema, name: name as string, value: value.length === 0 ? null : value.join('') };
}

/** Returns a statement that gives `answer`. */
export function statementOf({ column, value }: Answer): string {
  if (value === null) return 'PRAGMA does_nothing';
  return `SELECT ${typeof value === 'string' ? `'${value}'` : value} AS ${column}`;
}

function integerOf(value: string): number {
  return Number.parseInt(value, 10) | 0;
}
