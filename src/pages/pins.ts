import type { Readers, State } from './readers.ts';

/** Keeps a state readable until released. Its version and page count can be sent to any thread. */
export interface Pin extends State {
  release(): void;
}

/**
 * Tracks the visible states: the committed one, and those pinned by readers or the owner thread.
 */
export class Pins {
  readonly #readers: Readers;
  readonly #owned = new Set<State>();
  /** The states that `collect` found, sorted by version. */
  readonly #states: State[] = [];

  constructor(readers: Readers) {
    this.#readers = readers;
  }

  /** Pins a state for the thread that owns the index. Such a pin is never revoked. */
  pin({ version, pageCount }: State): Pin {
    const pin = { version, pageCount, release: () => void this.#owned.delete(pin) };
    this.#owned.add(pin);
    return pin;
  }

  /** Whether the thread that owns the page index has pinned `version`. */
  isOwned(version: number): boolean {
    for (const pin of this.#owned) if (pin.version === version) return true;
    return false;
  }

  /** Whether the thread that owns the page index has pinned a version older than `version`. */
  isOwnedBefore(version: number): boolean {
    for (const pin of this.#owned) if (pin.version < version) return true;
    return false;
  }

  /** Rebuilds the list of pinned states. */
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
   * The oldest pinned version from `from` up to but not including `until` whose database has the
   * page `page`; -1 if there is none.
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
