import type { ConfirmedRead } from '../raft/effects.ts';
import type { Index } from '../raft/entry.ts';
import type { ReadOutcome } from './outcome.ts';

interface Waiter {
  readonly deadline: number;
  readonly done: (outcome: ReadOutcome) => void;
}

interface Batch {
  readonly waiters: readonly Waiter[];
  readonly askedAt: number;
}

interface Confirmed {
  readonly waiters: readonly Waiter[];
  readonly index: Index;
}

/**
 * Tracks linearizable reads. For each batch of reads, this node requests the leader's commit index
 * (the read index). The batch is served once this node has applied that index.
 *
 * Each request has an id, called its context. A retry gets a new id, so that a late response to an
 * earlier request is not mistaken for the response to the retry (etcd #20418).
 */
export class Reads {
  /** A read index request is retried after this long without a response. */
  readonly #retryMs: number;
  #context = 0;
  #fresh: Waiter[] = [];
  readonly #asked = new Map<number, Batch>();
  #confirmed: Confirmed[] = [];
  /** The size of the last non-empty batch. */
  #lastTaken = 0;

  constructor(options: { readonly retryMs: number }) {
    this.#retryMs = options.retryMs;
  }

  /** The number of reads that have not been answered yet. */
  get outstanding(): number {
    let count = this.#fresh.length;
    for (const { waiters } of this.#asked.values()) count += waiters.length;
    for (const { waiters } of this.#confirmed) count += waiters.length;
    return count;
  }

  /**
   * Whether read load is low: at most one read is pending, and the last batch had at most one read.
   */
  get isAlone(): boolean {
    return this.#lastTaken <= 1 && this.outstanding <= 1;
  }

  /** Queues a read for the next batch. Returns a function that makes the read time out early. */
  push({ deadline, done }: Waiter): () => void {
    const waiter = { deadline, done };
    this.#fresh.push(waiter);
    return () => {
      waiter.deadline = -Infinity;
    };
  }

  /**
   * Moves the queued reads into a new batch. Returns the id to use for the batch's read index
   * request, or null if no reads are queued.
   */
  take(now: number): number | null {
    if (this.#fresh.length === 0) return null;
    const context = ++this.#context;
    this.#lastTaken = this.#fresh.length;
    this.#asked.set(context, { waiters: this.#fresh, askedAt: now });
    this.#fresh = [];
    return context;
  }

  /** Records the confirmed read index of a batch. Returns the number of reads in the batch. */
  confirmed(read: ConfirmedRead, applied: Index): number {
    const batch = this.#asked.get(read.context);
    if (batch === undefined) return 0;
    this.#asked.delete(read.context);
    if (read.index <= applied) serve(batch.waiters, read.index);
    else this.#confirmed.push({ waiters: batch.waiters, index: read.index });
    return batch.waiters.length;
  }

  /** Requeues the reads of a batch whose read index request failed. */
  failed(context: number): void {
    const batch = this.#asked.get(context);
    if (batch === undefined) return;
    this.#asked.delete(context);
    this.#fresh.push(...batch.waiters);
  }

  /** Serves the reads that wait for indexes up to `applied`. */
  applied(applied: Index): void {
    if (this.#confirmed.length === 0) return;
    const waiting: Confirmed[] = [];
    for (const read of this.#confirmed) {
      if (read.index <= applied) serve(read.waiters, read.index);
      else waiting.push(read);
    }
    this.#confirmed = waiting;
  }

  /**
   * Fails the reads whose deadline has passed, and requeues those that the leader has not confirmed
   * within the retry interval. Returns whether any reads are now queued.
   */
  expire(now: number): boolean {
    const alive = (waiter: Waiter): boolean => {
      if (waiter.deadline > now) return true;
      waiter.done({ kind: 'timeout' });
      return false;
    };
    this.#fresh = this.#fresh.filter(alive);
    this.#confirmed = this.#confirmed
      .map((read) => ({ index: read.index, waiters: read.waiters.filter(alive) }))
      .filter((read) => read.waiters.length > 0);
    for (const [context, batch] of this.#asked) {
      const waiters = batch.waiters.filter(alive);
      if (waiters.length > 0 && now - batch.askedAt < this.#retryMs) {
        if (waiters.length < batch.waiters.length) {
          this.#asked.set(context, { waiters, askedAt: batch.askedAt });
        }
        continue;
      }
      this.#asked.delete(context);
      this.#fresh.push(...waiters);
    }
    return this.#fresh.length > 0;
  }

  /** Requeues all unconfirmed reads after a leader change. Returns whether any are queued. */
  askAgain(): boolean {
    for (const context of this.#asked.keys()) this.failed(context);
    return this.#fresh.length > 0;
  }

  /** Fails all pending reads with the outcome `kind`. */
  close(kind: 'stopping' | 'outside' | 'timeout' = 'stopping'): void {
    const all = [...this.#fresh];
    for (const { waiters } of this.#asked.values()) all.push(...waiters);
    for (const { waiters } of this.#confirmed) all.push(...waiters);
    this.#fresh = [];
    this.#asked.clear();
    this.#confirmed = [];
    for (const { done } of all) done({ kind });
  }
}

function serve(waiters: readonly Waiter[], index: Index): void {
  for (const { done } of waiters) done({ kind: 'ready', index });
}
