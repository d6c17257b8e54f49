import assert from 'node:assert/strict';
import { hash } from 'node:crypto';

import type { MemoryDisk } from '../../base/disk/memory-disk.ts';
import { decodeText, encodeText, NO_BYTES } from '../../base/pure/bytes.ts';
import type { Entry, Index } from '../raft/entry.ts';
import type { Exclusive, Executed, Finished, Machine, SnapshotOutcome } from './machine.ts';

/** A state machine that stays at one index and does nothing. */
export class IdleMachine implements Machine {
  readonly digest: string = '';
  readonly hasChanges: boolean = false;
  readonly applied: Index;
  onFatal = (): void => {};
  onDamaged = (): void => {};

  constructor(applied: Index) {
    this.applied = applied;
  }

  finish(): Uint8Array {
    return NO_BYTES;
  }
  added(): void {}
  follow(): void {}
  apply(_entries: readonly Entry[], _through: Index): boolean {
    return true;
  }
  persist(_done: (durable: Index) => void): void {}
  snapshot(): void {}
  restore(_path: string, _done: (applied: Index) => void): void {}
  close(): Promise<void> {
    return Promise.resolve();
  }
}

/** The content of a `CountingMachine` log entry. */
interface Change {
  /** Digest of the state on which this entry's commands were executed. */
  readonly base: string;
  /** The entry's position in its transaction, starting at 1. */
  readonly part: number;
  /** The number of entries in the transaction. No change is visible until all are applied. */
  readonly parts: number;
  readonly counts: Readonly<Record<string, number>>;
}

/** The content of a snapshot. */
interface Copy {
  readonly applied: Index;
  readonly digest: string;
  readonly counts: Readonly<Record<string, number>>;
}

/**
 * A test state machine with named counters and JSON log entries. Each entry records a digest of the
 * state from which the leader computed it. Applying the entry to any other state fails the test.
 */
export class CountingMachine implements Machine {
  applied: Index = 0;
  digest = '';
  /** The committed counters, as readers see them. */
  counts: Readonly<Record<string, number>> = {};
  /** The number of `persist` calls. */
  persists = 0;
  /** The number of `follow` calls. */
  follows = 0;
  /** Set this to simulate disk corruption. */
  isDamaged = false;
  onFatal: (error: Error) => void = () => {};
  onDamaged: () => void = () => {};
  readonly #disk: Pick<MemoryDisk, 'replace' | 'readAll'>;
  /** The leader's uncommitted counter values. */
  #newest: Record<string, number> = {};
  /** Digest of the state including uncommitted changes. */
  #head = '';
  /** The counter changes that have not been put into a log entry yet. */
  #changes: Record<string, number> = {};
  /** Entries in the log that are not committed. */
  #added: { readonly index: Index; readonly text: string }[] = [];
  /** The changes collected from the entries of an incomplete transaction. */
  #open: Record<string, number> = {};
  /** The names of the counters to increment when the simulated slow command finishes. */
  #slow: readonly string[] = [];
  #finish: ((outcome: Finished) => void) | null = null;

  constructor(disk: Pick<MemoryDisk, 'replace' | 'readAll'>) {
    this.#disk = disk;
  }

  /** Returns a command that increments the counter `name`. Its result is the new count. */
  count(name: string): () => Executed {
    return () => ({ kind: 'done', result: encodeText(String(this.#count(name))) });
  }

  /**
   * Returns a command that keeps running until the test calls `finishLong`. It increments each
   * counter in `names`, with one log entry per counter. Pass no names to simulate a command that
   * begins a transaction and does not commit it.
   */
  countSlowly(...names: readonly string[]): () => Exclusive {
    return () => {
      this.#slow = names;
      return this.#exclusive(false);
    };
  }

  /** Whether a command from `countSlowly` has started and is waiting for `finishLong`. */
  get isBusy(): boolean {
    return this.#finish !== null;
  }

  /** Completes the command from `countSlowly`, or with 'part' only its first part. */
  finishLong(end: 'none' | 'open' | 'part' = this.#slow.length > 0 ? 'none' : 'open'): void {
    const done = this.#finish;
    assert(done !== null, 'no long command is running');
    this.#finish = null;
    const entries = this.#entries(this.#slow);
    const result = encodeText('all');
    if (end === 'part') done({ kind: 'part', entries, rest: this.#exclusive(true) });
    else done({ kind: 'whole', entries, result, transaction: end, isSettled: false });
  }

  get hasChanges(): boolean {
    return Object.keys(this.#changes).length > 0;
  }

  finish(): Uint8Array {
    assert.equal(this.isBusy, false, 'finish() was called during a long command');
    return this.#entry(1, 1);
  }

  added(index: Index, data: Uint8Array): void {
    assert(index > Math.max(this.applied, this.#added.at(-1)?.index ?? 0));
    this.#added.push({ index, text: decodeText(data) });
  }

  #exclusive(isSplit: boolean): Exclusive {
    const run = (done: (finished: Finished) => void): void => {
      assert.equal(this.isBusy, false, 'a long command is already running');
      this.#finish = done;
    };
    return { kind: 'exclusive', isSplit, run };
  }

  follow(): void {
    this.follows++;
    this.#drop();
  }

  apply(entries: readonly Entry[], through: Index): boolean {
    if (this.isDamaged) return false;
    for (const { index, data } of entries) this.#apply(index, decodeText(data));
    assert(through > this.applied);
    this.applied = through;
    return true;
  }

  persist(done: (durable: Index) => void): void {
    this.persists++;
    done(this.applied);
  }

  snapshot(path: string, done: (outcome: SnapshotOutcome) => void): void {
    const { applied, digest, counts } = this;
    const bytes = encodeText(JSON.stringify({ applied, digest, counts } satisfies Copy));
    this.#disk.replace(path, bytes);
    done({ ok: true, index: applied, bytes: bytes.length });
  }

  restore(path: string, done: (applied: Index) => void): void {
    const copy = JSON.parse(decodeText(this.#disk.readAll(path))) as Copy;
    this.applied = copy.applied;
    this.digest = copy.digest;
    this.counts = copy.counts;
    this.isDamaged = false;
    this.#drop();
    done(this.applied);
  }

  close(): Promise<void> {
    return Promise.resolve();
  }

  #drop(): void {
    this.#newest = { ...this.counts };
    this.#head = this.digest;
    this.#changes = {};
    this.#added = [];
    this.#finish = null;
  }

  #count(name: string): number {
    const count = (this.#newest[name] ?? 0) + 1;
    this.#newest[name] = count;
    this.#changes[name] = count;
    return count;
  }

  *#entries(names: readonly string[]): Iterable<Uint8Array> {
    const { follows } = this;
    for (const [at, name] of names.entries()) {
      assert.equal(this.follows, follows, 'this node is not the leader any more');
      this.#count(name);
      yield this.#entry(at + 1, names.length);
    }
  }

  #entry(part: number, parts: number): Uint8Array {
    const change: Change = { base: this.#head, part, parts, counts: this.#changes };
    const text = JSON.stringify(change);
    this.#changes = {};
    this.#head = hash('sha256', text);
    return encodeText(text);
  }

  #apply(index: Index, text: string): void {
    const { base, part, parts, counts } = JSON.parse(text) as Change;
    assert.equal(
      base,
      this.digest,
      `entry ${index} was executed on a state other than the current one`,
    );
    const own = this.#added.shift();
    if (own !== undefined)
      assert.deepEqual(own, { index, text }, 'the leader must apply the entry it appended');
    this.digest = hash('sha256', text);
    this.#open = part === 1 ? counts : { ...this.#open, ...counts };
    if (part === parts) this.counts = { ...this.counts, ...this.#open };
    // If another node created the entry, discard this node's uncommitted changes.
    if (own === undefined) this.#drop();
  }
}
