import type { Readers, State } from './readers.ts';

/**
 * Keeps one version of the database readable until `release` is called. To read that version on
 * another thread, send it the pin's `version` and `pageCount`.
 */
export interface Pin extends State {
  release(): void;
}

/**
 * Tracks the database versions that must stay readable: the newest committed one, and every version
 * that a thread has pinned.
 */
export class Pins {
  readonly #readers: Readers;
  readonly #owned = new Set<State>();
  /** The database versions in use at the last call of `collect`, oldest first. */
  readonly #states: State[] = [];

  constructor(readers: Readers) {
    this.#readers = readers;
  }

  /** Keeps a database version readable until the caller releases the returned pin. */
  pin({ version, pageCount }: State): Pin {
    const pin = { version, pageCount, release: () => void this.#owned.delete(pin) };
    this.#owned.add(pin);
    return pin;
  }

  /** Whether `version` was pinned with `pin()` and is not yet released. */
  isOwned(version: number): boolean {
    for (const pin of this.#owned) if (pin.version === version) return true;
    return false;
  }

  /** Whether a version older than `version` was pinned with `pin()` and is not yet released. */
  isOwnedBefore(version: number): boolean {
    for (const pin of this.#owned) if (pin.version < version) return true;
    return false;
  }

  /** Rebuilds the list of database versions that are in use. */
  collect(committed: State): void {
    this.#states.length = 0;
    this.#add(committed);
    for (const pin of this.#owned) this.#add(pin);
    this.#readers.forEachPin((version, pageCount) => this.#add({ version, pageCount }));
  }

  has(version: number): boolean {
    return this.#states.some((state) => state.version === version);
  }

  /**
   * Returns the oldest pinned version in the range [`from`, `until`) in which the database is large
   * enough to contain `page`. Returns -1 if there is none.
   */
  find(page: number, from: number, until: number): number {
    for (const { version, pageCount } of this.#states) {
      if (version >= until) return -1;
      if (version >= from && pageCount >= page) return version;
    }
    return -1;
  }

  #add(state: State): void {
    let at = this.#states.length;
    this.#states.push(state);
    for (; at > 0; at--) {
      const before = this.#states[at - 1];
      if (before === undefined || before.version <= state.version) break;
      this.#states[at] = before;
    }
    this.#states[at] = state;
  }
}
