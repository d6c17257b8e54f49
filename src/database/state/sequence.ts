import { assert } from '../../base/pure/assert.ts';
import type { Clock, Dating } from '../../base/pure/clock.ts';
import { QuorliteError } from '../../base/pure/errors.ts';
import { timeAfter } from '../../base/pure/readings.ts';
import type { Entry, Index } from '../../replication/raft/entry.ts';
import {
  type DecodedEntry,
  decodeEntry,
  digestOf,
  encodeEntry,
  ENTRY_FORMAT,
  type EntryHeader,
  FIRST_DIGEST,
  type PackedBody,
} from './entry.ts';
import type { Header } from './header.ts';
import { ancestryOf, NO_RUNS, type Runs, runsAfter } from './runs.ts';

/** The database's metadata as of one log entry. */
export interface State {
  readonly index: Index;
  readonly digest: string;
  /** The time of the entry. It is earlier than the one before only after a jump of the clock. */
  readonly clockMs: number;
  readonly settings: number;
  readonly header: Header | null;
  /** Whether the entry was the last of its transaction. */
  readonly ends: boolean;
  readonly runs: Runs;
}

/** The header fields that the caller supplies for a new entry. */
export type Fields = Omit<EntryHeader, 'base' | 'run'>;

/** What one process needs to give the entries of one log their runs. It outlasts a sleep. */
export interface RunSource {
  /** The digest of the last entry that the process has made, or null. */
  lastDigest: string | null;
  /** Whether all members can read an entry that begins a run. */
  isSupported(): boolean;
  drawId(): string;
}

/** An entry that this node created as leader. It gets its index when it is added to the log. */
interface Own extends State, Pick<Fields, 'holds' | 'replies' | 'rows'> {
  index: Index;
  readonly isChange: boolean;
}

/** Describes how to apply a committed entry. */
export interface Step extends Pick<Fields, 'clockMs' | 'ends' | 'holds' | 'replies' | 'rows'> {
  /** Whether the entry changes the database. */
  readonly isChange: boolean;
  /** The page changes to apply, or null if this node created the entry and already has them. */
  readonly body: Uint8Array | null;
  /** Whether the changes of an earlier, incomplete transaction must be discarded first. */
  readonly drops: boolean;
}

/** The state before the first entry. */
export const FIRST_STATE: State = {
  index: 0,
  digest: FIRST_DIGEST,
  clockMs: 0,
  settings: 0,
  header: null,
  ends: true,
  runs: NO_RUNS,
};

/**
 * Tracks the log entries that this node has applied, and the uncommitted entries that it created as
 * leader. Also checks each entry's digest (a hash) to detect nodes whose databases have diverged.
 */
export class Sequence {
  /** The state after the last committed entry. */
  #last: State;
  /** The state after the last entry that completed a transaction. */
  #complete: State;
  /** The value of `#complete` before the last one. */
  #earlier: State;
  /** The state after the newest entry, committed or not. */
  #tip: State;
  /** The uncommitted entries that this node created as leader, oldest first. */
  #own: Own[] = [];
  /** How many of the entries in `#own` have been appended to the log. */
  #addedCount = 0;
  readonly #recent = new RecentDigests();
  readonly #runSource: RunSource | null;

  /** Without `runSource`, the entries that this node makes begin no run. */
  constructor(start: State, runSource: RunSource | null = null) {
    this.#runSource = runSource;
    this.#last = start;
    this.#complete = start;
    this.#earlier = start;
    this.#tip = start;
    this.#recent.add(this.#last.index, this.#last.digest);
  }

  get last(): State {
    return this.#last;
  }

  get complete(): State {
    return this.#complete;
  }

  get tip(): State {
    return this.#tip;
  }

  /** The memory of the recent digests. */
  get memoryBytes(): number {
    return this.#recent.memoryBytes;
  }

  get hasUncommitted(): boolean {
    return this.#own.length > 0;
  }

  /** Whether the newest entry is in the middle of a transaction. */
  get isOpen(): boolean {
    return !this.#tip.ends;
  }

  /** Returns the time for SQL's 'now'. It does not follow a small step back of `clock`. */
  time(clock: Clock): number {
    return timeAfter(this.#tip.clockMs, Math.floor(clock.calendar()));
  }

  /** Returns the time for the next entry, and tells `clock` if the last one is in the future. */
  stamp(clock: Clock & Partial<Dating>): number {
    const clockMs = this.time(clock);
    if (clockMs < this.#tip.clockMs) clock.noteAhead?.(this.#tip.clockMs);
    return clockMs;
  }

  /** Abandons the transaction that an earlier leader left incomplete. */
  abandon(): void {
    this.#last = { ...this.#last, ends: true };
    this.#complete = this.#last;
    this.#tip = this.#last;
  }

  /** Returns to the end of the last transaction, or of the one before. Later entries come again. */
  rewind(index: Index): void {
    const state = this.#complete.index === index ? this.#complete : this.#earlier;
    assert(state.index === index && this.#own.length === 0, () => `Cannot go back to ${index}`);
    this.#last = state;
    this.#complete = state;
    this.#tip = state;
    this.#recent.add(state.index, state.digest);
  }

  /** Returns the hexadecimal state digest at log index `index`, or null if it is too old. */
  digestAt(index: Index): string | null {
    return this.#recent.at(index);
  }

  /** Encodes the next log entry. The caller must append it to the log and then call `added`. */
  make(body: PackedBody, fields: Fields): Uint8Array {
    // Here and in `take`, the fields are listed, because spreading them is much slower.
    const { begins, ends, holds, clockMs, settings, replies, rows, newHeader, blobs } = fields;
    const base = this.#tip.digest;
    const run = this.#nextRun();
    const data = encodeEntry(
      { begins, ends, holds, clockMs, settings, base, replies, rows, newHeader, blobs, run },
      body,
    );
    const isChange = body.bytes.length > 0;
    const header = newHeader ?? this.#tip.header;
    const digest = digestOf(data);
    const own = {
      index: 0,
      digest,
      clockMs,
      settings,
      header,
      ends,
      runs: runsOfNext(this.#tip, run),
      holds,
      replies,
      rows,
      isChange,
    };
    if (this.#runSource !== null) this.#runSource.lastDigest = digest;
    this.#own.push(own);
    this.#tip = own;
    return data;
  }

  /** Assigns `index` to the oldest entry created by `make` that has no log index yet. */
  added(index: Index): void {
    const own = this.#own[this.#addedCount++];
    assert(own !== undefined, () => `Entry ${index} was added without a prior call of make()`);
    own.index = index;
  }

  /** Discards the uncommitted entries that this node created. */
  follow(): void {
    this.#own = [];
    this.#addedCount = 0;
    this.#tip = this.#last;
  }

  /**
   * Advances past a committed entry, and returns how to apply it.
   *
   * @throws {QuorliteError} `diverged` if the entry is based on a different state; `wrong-version`
   *   if it needs a newer quorlite
   */
  take({ index, data }: Entry): Step {
    const own = this.#own.shift();
    if (own !== undefined) {
      assert(own.index === index, () => `Entry ${index} was committed before entry ${own.index}`);
      this.#addedCount--;
      this.#advance(own);
      const { clockMs, ends, holds, replies, rows, isChange } = own;
      return { clockMs, ends, holds, replies, rows, isChange, body: null, drops: false };
    }
    const entry = decodeOrThrow(index, data);
    const { base, body, begins, ends, holds, clockMs, settings, replies, rows } = entry;
    if (base !== this.#last.digest) throw this.#diverged(index, base);
    const drops = begins && this.isOpen;
    const header = entry.newHeader ?? this.#last.header;
    const runs = runsOfNext(this.#last, entry.run);
    this.#advance({ index, digest: digestOf(data), clockMs, settings, header, ends, runs });
    this.#tip = this.#last;
    return { clockMs, ends, holds, replies, rows, isChange: body.length > 0, body, drops };
  }

  /** Returns the id of the run that the next entry must begin, if any. */
  #nextRun(): string | undefined {
    const source = this.#runSource;
    if (source === null) return undefined;
    const { digest, runs } = this.#tip;
    if (runs.id !== null) return digest === source.lastDigest ? undefined : source.drawId();
    // The run before must end at a known index, which an entry gets only when it is appended.
    const isPlaced = this.#addedCount === this.#own.length;
    return isPlaced && source.isSupported() ? source.drawId() : undefined;
  }

  #advance(state: State): void {
    this.#last = state;
    if (state.ends) {
      this.#earlier = this.#complete;
      this.#complete = state;
    }
    this.#recent.add(state.index, state.digest);
  }

  #diverged(index: Index, base: string): QuorliteError {
    const { digest, index: own } = this.#last;
    return new QuorliteError(
      'diverged',
      `Cannot apply entry ${index}: it expects the state digest ${base}, but this node has ` +
        `${digest} at index ${own}. This is a bug. Please report it. ` +
        'Run `quorlite verify` to check that the other nodes have identical data. ' +
        'If so, replace this node. Keep its data directory',
    );
  }
}

/** Returns the runs after the entry that follows `state`. `run` is the one that it begins. */
export function runsOfNext(
  state: Pick<State, 'index' | 'digest' | 'runs'>,
  run: string | undefined,
): Runs {
  return run === undefined ? state.runs : runsAfter(ancestryOf(state), run);
}

function decodeOrThrow(index: Index, data: Uint8Array): DecodedEntry {
  const entry = decodeEntry(data);
  if (entry === 'newer') {
    throw new QuorliteError(
      'wrong-version',
      `Cannot apply entry ${index}: it was written by a newer quorlite (this node supports ` +
        `format ${ENTRY_FORMAT}). Update this node`,
    );
  }
  if (entry === null) {
    throw new QuorliteError('corrupt', `Cannot apply entry ${index}: its bytes are malformed`);
  }
  return entry;
}

/** Digests of this many entries are remembered. */
const COUNT = 16_384;

const DIGEST_BYTES = 16;

/** Initial size of the digest buffer. It starts small, because most databases get few writes. */
const FIRST_BYTES = 1024;

/** Remembers the state digest at each recent log index, so that nodes can be compared. */
class RecentDigests {
  /** A ring buffer that holds the log index of each digest in `#digests`. */
  readonly #indexes: number[] = [];
  #digests = Buffer.alloc(FIRST_BYTES);
  #next = 0;

  get memoryBytes(): number {
    return this.#digests.length + Float64Array.BYTES_PER_ELEMENT * this.#indexes.length;
  }

  /** Records the state digest as of log entry `index`. A lower index hides the higher ones. */
  add(index: Index, digest: string): void {
    const at = this.#next++ % COUNT;
    this.#indexes[at] = index;
    if (at * DIGEST_BYTES === this.#digests.length)
      this.#digests = Buffer.concat([this.#digests, this.#digests]);
    this.#digests.write(digest, at * DIGEST_BYTES, 'hex');
  }

  /**
   * Returns the hexadecimal state digest at log index `index`, or null if that entry is too old.
   * No-op and configuration entries have no digest of their own, and get that of the entry before.
   */
  at(index: Index): string | null {
    for (let number = this.#next - 1; number >= Math.max(0, this.#next - COUNT); number--) {
      const at = number % COUNT;
      if ((this.#indexes[at] ?? 0) > index) continue;
      return this.#digests.toString('hex', at * DIGEST_BYTES, (at + 1) * DIGEST_BYTES);
    }
    return null;
  }
}
