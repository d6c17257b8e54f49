import { must } from '../../base/pure/assert.ts';
import { decodeConfig } from './config-codec.ts';
import type { Config } from './config.ts';
import type { SnapshotMark } from './effects.ts';
import type { Entry, Index } from './entry.ts';

interface Point {
  readonly index: Index;
  readonly config: Config;
}

/**
 * Tracks the configurations in the log. The current one is the last one appended, whether or not it
 * is committed (Raft thesis 4.1).
 *
 * Compaction keeps the configuration that is in effect at the start of the remaining log. If a
 * truncation later removes all newer configurations, the node reverts to the kept one (see
 * canonical/raft #250 and #323).
 */
export class ConfigHistory {
  #base: Point;
  #later: Point[] = [];
  /** The newest configuration, cached because it is read very often. */
  #latest: Point;

  constructor({ index, config }: SnapshotMark, entries: readonly Entry[]) {
    this.#base = { index, config };
    this.#latest = this.#base;
    this.appended(entries, 0);
  }

  /** The current configuration. */
  get current(): Config {
    return this.#latest.config;
  }

  /**
   * The index of the log entry that holds the current configuration. If compaction has removed that
   * entry, this is the index of the last compacted entry.
   */
  get currentIndex(): Index {
    return this.#latest.index;
  }

  /** Returns the configuration in effect at `index`, or null if the log starts after `index`. */
  at(index: Index): Config | null {
    const point = this.#later.findLast((later) => later.index <= index);
    if (point !== undefined) return point.config;
    return index < this.#base.index ? null : this.#base.config;
  }

  /** Records the configuration entries in `entries[from..]`. */
  appended(entries: readonly Entry[], from: number): void {
    for (let at = from; at < entries.length; at++) {
      const entry = entries[at];
      if (entry === undefined || entry.kind !== 'config') continue;
      const config = must(
        decodeConfig(entry.data),
        () => `Entry ${entry.index} has a malformed configuration`,
      );
      this.#later.push({ index: entry.index, config });
    }
    this.#changed();
  }

  /** Drops the configurations from `index` onward. Call it when the log is truncated there. */
  truncated(index: Index): void {
    while ((this.#later.at(-1)?.index ?? -1) >= index) this.#later.pop();
    this.#changed();
  }

  /** Drops the history up to `index` and returns the configuration in effect at that index. */
  compacted(index: Index): Config {
    const keep = this.#later.findIndex((point) => point.index > index);
    const gone = keep < 0 ? this.#later.length : keep;
    const base = this.#later[gone - 1] ?? this.#base;
    this.#base = { index, config: base.config };
    this.#later = this.#later.slice(gone);
    this.#changed();
    return base.config;
  }

  /** Replaces the history with the configuration of an installed snapshot. */
  reset({ index, config }: SnapshotMark): void {
    this.#base = { index, config };
    this.#later = [];
    this.#changed();
  }

  #changed(): void {
    this.#latest = this.#later.at(-1) ?? this.#base;
  }
}
