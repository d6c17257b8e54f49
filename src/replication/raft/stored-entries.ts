/**
 * The entries of a group that is not open. An object for each entry takes about 200 bytes, so the
 * journal leaves all but the shortest logs packed, within the node's limit for logs.
 */

import { must } from '../../base/pure/assert.ts';
import { NO_BYTES } from '../../base/pure/bytes.ts';
import type { Entry, Position } from './entry.ts';
import type { LogPlace } from './log-memory.ts';
import { Log } from './log.ts';

/** An array, or `PackedEntries`. Do not keep an entry beyond the current turn. */
export interface StoredEntries extends Iterable<Entry> {
  readonly length: number;
  at(offset: number): Entry | undefined;
  findLast(holds: (entry: Entry) => boolean): Entry | undefined;
  filter(holds: (entry: Entry) => boolean): Entry[];
}

/**
 * A log that waits for its group to open. A node asks at any time where its logs ended at its
 * start, and for their members. So the last entry of each kind stays after `take`, a write without
 * its data.
 */
export class PackedEntries implements StoredEntries {
  #log: Log | null;
  /** It is read at once, because the journal forgets a removed group before `take`. */
  readonly #outline: readonly Entry[];

  constructor(log: Log) {
    this.#log = log;
    this.#outline = log.lastOfEachKind().map((entry) => {
      const { index, term, kind } = entry;
      return { index, term, kind, data: kind === 'config' ? entry.data.slice() : NO_BYTES };
    });
  }

  get isTaken(): boolean {
    return this.#log === null;
  }

  get length(): number {
    return this.#log === null ? this.#outline.length : this.#log.last - this.#log.start.index;
  }

  at(offset: number): Entry | undefined {
    if (this.#log === null) return this.#outline.at(offset);
    const at = offset < 0 ? this.length + offset : offset;
    return at >= 0 && at < this.length ? this.#log.lazyEntry(this.#log.first + at) : undefined;
  }

  findLast(holds: (entry: Entry) => boolean): Entry | undefined {
    for (let at = this.length - 1; at >= 0; at--) {
      const entry = must(this.at(at), () => `No entry at ${at}`);
      if (holds(entry)) return entry;
    }
    return undefined;
  }

  filter(holds: (entry: Entry) => boolean): Entry[] {
    const found: Entry[] = [];
    for (const entry of this) if (holds(entry)) found.push(entry);
    return found;
  }

  *[Symbol.iterator](): Generator<Entry> {
    for (let at = 0; at < this.length; at++) yield must(this.at(at), () => `No entry at ${at}`);
  }

  /** Returns the log to the first caller, who must close it. */
  take(): Log | null {
    const log = this.#log;
    this.#log = null;
    return log;
  }
}

/** Returns the log of a group that opens. */
export function openLog(start: Position, entries: StoredEntries, place?: LogPlace): Log {
  if (entries instanceof PackedEntries)
    return must(entries.take(), () => `The log after entry ${start.index} was opened before`);
  const log = new Log({ index: start.index, term: start.term }, [...entries], place);
  // The first entry of a new group may still be on its way to the disk.
  if (place?.memory.journal.has(place.group, log.last) === true) log.setDurable(log.last);
  return log;
}

/** Whether only the last entry of each kind is left, because the group has opened or gone. */
export function isOutline(entries: StoredEntries): boolean {
  return entries instanceof PackedEntries && entries.isTaken;
}

/** Frees the memory of entries, unless their group has opened them. */
export function discardEntries(entries: StoredEntries | undefined): void {
  if (entries instanceof PackedEntries) entries.take()?.close();
}
