import type { Clock } from '../base/clock.ts';
import type { Histogram } from '../base/histogram.ts';
import type { Entry, Index, Term } from '../raft/entry.ts';
import type { TransactionState } from './machine.ts';
import type { ProposalOutcome } from './outcome.ts';

/** A client's transaction over several commands, for as long as the client knows of it. */
export interface Transaction {
  /** Kept up to date by the replica. */
  state: TransactionState;
}

/** A command for the leader to execute, and who waits for it. */
export interface Pending {
  /**
   * Executes it on the newest state of the machine and returns its result; null when it takes too
   * long for the event loop, and `Machine.finish` must bring it to its end. A command without `run`
   * only takes a place in the log.
   */
  readonly run: (() => Uint8Array | null) | null;
  /** What it may leave open, or goes on with; missing: it is complete by itself. */
  readonly transaction?: Transaction;
  /** On a chain: answer once the entry is on the head's disk. It may be lost after that. */
  readonly isEarly?: boolean | undefined;
  /** Monotonic milliseconds after which the outcome is reported as unknown. */
  readonly deadline: number;
  readonly done: (outcome: ProposalOutcome) => void;
}

/** A command that was executed; its result is true once its entry is committed. */
export interface Executed extends Pick<Pending, 'deadline' | 'done' | 'isEarly'> {
  readonly result: Uint8Array;
}

interface Waiters {
  readonly term: Term;
  readonly since: number;
  executed: readonly Executed[];
}

/**
 * Commands that wait to be executed, and results that wait for their entry. Everybody is answered
 * exactly once: by the entry that is applied at the index, by the deadline, or by the end of the
 * replica. A change of leader alone decides nothing: the entry may still commit under the next one.
 */
export class Proposals {
  readonly #clock: Pick<Clock, 'now'>;
  readonly #commits: Histogram;
  readonly #waiters = new Map<Index, Waiters>();
  #inbox: Pending[] = [];
  #owed = 0;
  /** How many the last turn with any had. */
  #lastTaken = 0;
  /** Nobody is answered later than this: this node led, and does not any more. */
  #patience = Infinity;

  /** `commits` gets how long each entry took to be applied. */
  constructor(options: { readonly clock: Pick<Clock, 'now'>; readonly commits: Histogram }) {
    this.#clock = options.clock;
    this.#commits = options.commits;
  }

  /** How many outcomes are owed. */
  get outstanding(): number {
    return this.#owed + this.#inbox.length;
  }

  /** How many commands wait to be executed. */
  get waiting(): number {
    return this.#inbox.length;
  }

  /** At most one is on its way, and the last was by itself. */
  get isAlone(): boolean {
    return this.#lastTaken <= 1 && this.outstanding <= 1;
  }

  /** Collects for the next turn. */
  push(pending: Pending): void {
    this.#inbox.push(pending);
  }

  /** Everything collected since the last call. */
  take(): readonly Pending[] {
    const taken = this.#inbox;
    if (taken.length === 0) return taken;
    this.#inbox = [];
    this.#lastTaken = taken.length;
    return taken;
  }

  /** These were taken too early: they come first the next time. */
  putBack(pending: readonly Pending[]): void {
    this.#inbox = [...pending, ...this.#inbox];
  }

  /** What was executed is in the log, as entry `index` of `term`. */
  accepted(executed: readonly Executed[], index: Index, term: Term): void {
    // Who still waits there proposed in an earlier term: that entry may live on elsewhere.
    this.#unknown(index, () => true, 'leadership changed twice');
    this.#waiters.set(index, { term, since: this.#clock.now(), executed });
    this.#owed += executed.length;
    this.#patience = Infinity;
  }

  /** What changed nothing is true once entry `index` of `term` is, on which it was executed. */
  join(executed: Executed, index: Index, term: Term): void {
    const waiters = this.#waiters.get(index);
    if (waiters?.term !== term) {
      this.accepted([executed], index, term);
      return;
    }
    waiters.executed = [...waiters.executed, executed];
    this.#owed++;
  }

  /** An entry was applied. */
  applied(entry: Entry): void {
    const waiters = this.#waiters.get(entry.index);
    if (waiters === undefined) return;
    this.#waiters.delete(entry.index);
    this.#owed -= waiters.executed.length;
    const { index } = entry;
    if (waiters.term === entry.term) this.#commits.observe(this.#clock.now() - waiters.since);
    for (const { result, done } of waiters.executed) {
      if (waiters.term === entry.term) done({ kind: 'applied', index, result });
      else done({ kind: 'superseded' });
    }
  }

  /** The head of the epoch `term` has its entries up to `durable` on its disk. */
  stored(durable: Index, term: Term): void {
    for (const [index, waiters] of this.#waiters) {
      if (index > durable || waiters.term !== term) continue;
      const early = this.#remove(index, ({ isEarly }) => isEarly === true);
      for (const { result, done } of early) done({ kind: 'applied', index, result });
    }
  }

  /** The state jumped to `index` by a snapshot: what happened on the way is not known here. */
  skipped(index: Index): void {
    for (const waiting of this.#waiters.keys()) {
      if (waiting > index) continue;
      this.#unknown(
        waiting,
        () => true,
        'a snapshot covered the entry before its outcome was seen here',
      );
    }
  }

  /** Leadership ended: outcomes are waited for no longer than `deadline`. */
  bound(deadline: number): void {
    this.#patience = deadline;
  }

  /** Reports what has waited too long. */
  expire(now: number): void {
    const late = ({ deadline }: { readonly deadline: number }): boolean =>
      Math.min(deadline, this.#patience) <= now;
    for (const index of this.#waiters.keys()) {
      this.#unknown(
        index,
        late,
        'no majority confirmed the write in time; it may still be applied',
      );
    }
    const expired = this.#inbox.filter(({ deadline }) => deadline <= now);
    if (expired.length === 0) return;
    this.#inbox = this.#inbox.filter(({ deadline }) => deadline > now);
    for (const { done } of expired) done({ kind: 'refused', reason: 'busy', leader: null });
  }

  /** The replica ends: nothing more will be known. */
  close(): void {
    for (const { done } of this.take()) done({ kind: 'refused', reason: 'stopping', leader: null });
    for (const index of this.#waiters.keys()) {
      this.#unknown(index, () => true, 'the node stopped while the write was under way');
    }
  }

  #unknown(index: Index, picks: (executed: Executed) => boolean, reason: string): void {
    for (const { done } of this.#remove(index, picks)) done({ kind: 'unknown', reason });
  }

  #remove(index: Index, picks: (executed: Executed) => boolean): readonly Executed[] {
    const waiters = this.#waiters.get(index);
    if (waiters === undefined) return [];
    const picked = waiters.executed.filter(picks);
    if (picked.length === 0) return [];
    waiters.executed = waiters.executed.filter((executed) => !picked.includes(executed));
    if (waiters.executed.length === 0) this.#waiters.delete(index);
    this.#owed -= picked.length;
    return picked;
  }
}
