import { assert } from '../base/assert.ts';
import { NO_BYTES } from '../base/bytes.ts';
import type { Clock } from '../base/clock.ts';
import type { Histogram } from '../base/histogram.ts';
import type { Core } from './core.ts';
import type { Finished, Machine } from './machine.ts';
import type { RefusalReason } from './outcome.ts';
import type { Executed, Pending, Proposals, Transaction } from './proposals.ts';

/** How long commands are executed before other events get their turn. */
const TURN_MS = 5;

/** A long command may have taken all its time: so long it may wait for its entries at least. */
const COMMIT_MS = 1000;

/** Entries of a long transaction on their way into the log. */
interface Appending {
  readonly entries: Iterator<Uint8Array>;
  /** Made, and not in the log; null when all are there. */
  next: Uint8Array | null;
  readonly outcome: Finished;
}

/**
 * The leader's part of a replica: executes commands on the newest state, and appends what a turn
 * changed as one entry.
 *
 * Log order is execution order: nothing is executed before the first entry of the leader's term is
 * applied, nor while the log would refuse the entry, nor beside a command that runs on a thread, or
 * a transaction that one has left open.
 */
export class Execution {
  readonly #machine: Machine;
  readonly #core: Core;
  readonly #proposals: Proposals;
  readonly #clock: Clock;
  readonly #schedule: () => void;
  readonly #writes: Histogram;
  #ready = false;
  /** The command that runs on a thread. */
  #long: Pending | null = null;
  #longSince = 0;
  /** The transaction that waits for its next command. */
  #open: Transaction | null = null;
  /** What the thread gave, until all of it is in the log. */
  #finished: Appending | null = null;
  /** The log is full of entries of a long command: what waits behind it is not refused for that. */
  #isFilled = false;
  /** The last turn took all its time: other events come first. */
  #resting = false;
  /** Writes are refused: the disk is full. */
  refuses = false;

  constructor(options: {
    readonly machine: Machine;
    readonly core: Core;
    readonly proposals: Proposals;
    readonly clock: Clock;
    readonly schedule: () => void;
    /** Gets how long each command took. */
    readonly writes: Histogram;
  }) {
    this.#machine = options.machine;
    this.#core = options.core;
    this.#proposals = options.proposals;
    this.#clock = options.clock;
    this.#schedule = options.schedule;
    this.#writes = options.writes;
  }

  /** Whether this node leads, and has applied everything that was acknowledged before it did. */
  get ready(): boolean {
    return this.#ready;
  }

  /**
   * Whether the disk is full for another reason than a long command, which may fill it for a while
   * and would be lost with the leadership.
   */
  get lacksSpace(): boolean {
    return this.refuses && !this.#isBusy;
  }

  /** Nothing is executed or waits for that, and no transaction is open. */
  get isIdle(): boolean {
    return !this.#isBusy && this.#finished === null && this.#proposals.waiting === 0;
  }

  /** The first entry of this leader's term is applied. */
  begin(): void {
    this.#ready = true;
    this.#schedule();
  }

  /** This node does not lead any more. */
  end(): void {
    if (!this.#ready) return;
    this.#machine.follow();
    this.#stop('the leader changed while the write was executed');
  }

  /** The replica ends, maybe because the machine failed: it is not touched any more. */
  close(): void {
    this.#stop('the node stopped while the write was executed');
  }

  /**
   * Has the next command of an open transaction executed; it waits for no other. One that gives its
   * result at once has changed nothing: the transaction stays open.
   */
  resume(pending: Pending): void {
    const { transaction, done } = pending;
    if (transaction === undefined || transaction !== this.#open) {
      this.#clock.defer(() => {
        this.#refuse([{ done }], 'ended');
      });
      return;
    }
    const result = pending.run?.() ?? null;
    if (result !== null) {
      const index = this.#machine.applied;
      this.#clock.defer(() => {
        done({ kind: 'applied', index, result });
      });
      return;
    }
    this.#open = null;
    this.#long = pending;
    this.#longSince = this.#clock.now();
    this.#finish();
  }

  /** Executes what waits, as far as the turn allows. */
  turn(): void {
    if (this.#resting) return;
    if (this.#finished !== null) this.#append(this.#finished);
    if (this.#proposals.waiting === 0) return;
    const reason = this.#core.refusal ?? (this.refuses ? 'disk-full' : null);
    if (reason !== 'overloaded') this.#isFilled = false;
    if (this.#isFilled) return;
    if (reason !== null) this.#refuse(this.#proposals.take(), reason);
    else if (this.#ready && !this.#isBusy) this.#execute(this.#proposals.take());
  }

  get #isBusy(): boolean {
    return this.#long !== null || this.#open !== null;
  }

  #stop(reason: string): void {
    this.#ready = false;
    const long = this.#long;
    const transaction = this.#open ?? long?.transaction;
    // Of a transaction that was open, nothing is in the log before its last command has ended.
    const isKnown = transaction?.state === 'open' && this.#finished === null;
    if (transaction !== undefined) transaction.state = 'lost';
    this.#long = null;
    this.#open = null;
    this.#finished = null;
    if (long === null) return;
    if (isKnown) this.#refuse([long], 'ended');
    // Statements before the one that was under way may be in the log.
    else long.done({ kind: 'unknown', reason });
  }

  #refuse(pending: readonly Pick<Pending, 'done'>[], reason: RefusalReason): void {
    const { leader } = this.#core;
    for (const { done } of pending) done({ kind: 'refused', reason, leader });
  }

  #execute(pending: readonly Pending[]): void {
    let now = this.#clock.now();
    const until = now + TURN_MS;
    const executed: Executed[] = [];
    let at = 0;
    while (at < pending.length && this.#long === null) {
      const command = pending[at++];
      if (command === undefined) break;
      const { run, deadline, done, isEarly } = command;
      const result = run === null ? NO_BYTES : run();
      const reason = this.#ready ? this.#core.refusal : 'stopping';
      if (reason !== null) {
        // The machine failed under the command: nothing of this turn is in the log, nor will it be.
        this.#refuse(pending, reason);
        return;
      }
      if (result === null) {
        this.#long = command;
        this.#longSince = now;
      } else executed.push({ result, deadline, done, isEarly });
      if (run === null) continue;
      const since = now;
      now = this.#clock.now();
      if (result !== null) this.#writes.observe(now - since);
      if (now >= until) break;
    }
    if (at < pending.length) {
      this.#proposals.putBack(pending.slice(at));
      if (this.#long === null) this.#rest();
    }
    // Before a long command goes on, what was done so far has its place in the log.
    if (executed.length > 0 || this.#machine.hasChanges || this.#mayBeReplaced(now)) {
      const entry = this.#machine.seal();
      if (!this.#ready) {
        // It failed: nothing of this turn is in the log, nor will it be.
        this.#refuse(executed, 'stopping');
        return;
      }
      this.#add(entry, executed);
    }
    if (this.#long !== null) this.#finish();
  }

  /**
   * A long command that changes nothing has no entry of its own. A head that is cut off never steps
   * down, so without a lease it needs an empty entry to prove that its state is the newest.
   */
  #mayBeReplaced(now: number): boolean {
    return this.#core.protocol === 'chain' && !this.#core.isReadable(now);
  }

  /** Has a thread execute the long command, or what is left of it. */
  #finish(): void {
    this.#machine.finish((outcome) => {
      if (outcome.result !== null) this.#writes.observe(this.#clock.now() - this.#longSince);
      const entries = outcome.entries[Symbol.iterator]();
      const next = nextOf(entries);
      this.#finished = { entries, next, outcome };
      if (next === null) this.#append(this.#finished);
      this.#schedule();
    });
  }

  #rest(): void {
    this.#resting = true;
    this.#clock.defer(() => {
      this.#resting = false;
      this.#schedule();
    });
  }

  /** Entries of a long transaction, as many as the log takes now and the turn allows. */
  #append(finished: Appending): void {
    const until = this.#clock.now() + TURN_MS;
    this.#isFilled = finished.next !== null;
    while (finished.next !== null && this.#core.refusal === null) {
      const entry = finished.next;
      finished.next = nextOf(finished.entries);
      this.#add(entry, []);
      // The machine may have failed, which has ended everything here.
      if (this.#finished !== finished) return;
      if (this.#clock.now() >= until) break;
    }
    if (finished.next !== null) {
      // Without room in the log there is nothing to do before the next commit, which brings a turn.
      if (this.#core.refusal === null) this.#rest();
      return;
    }
    this.#finished = null;
    this.#end(finished.outcome);
  }

  /** All that a thread has changed is in the log. */
  #end({ result, transaction: state }: Finished): void {
    const long = this.#long;
    assert(long !== null, () => 'A thread has executed a command that nobody gave it');
    if (result === null) {
      this.#finish();
      return;
    }
    this.#long = null;
    const { transaction, done } = long;
    if (transaction !== undefined) transaction.state = state;
    if (state === 'open') this.#open = transaction ?? null;
    // It stands on all that is in the log, and is true once that is committed.
    const { currentTerm, last: index } = this.#core;
    if (index <= this.#machine.applied) {
      done({ kind: 'applied', index, result });
      return;
    }
    const deadline = Math.max(long.deadline, this.#clock.now() + COMMIT_MS);
    this.#proposals.join({ result, deadline, done, isEarly: long.isEarly }, index, currentTerm);
  }

  #add(data: Uint8Array, executed: readonly Executed[]): void {
    const accepted = this.#core.propose([data]);
    assert(accepted.ok, () => 'The log refused an entry that it had room for');
    if (executed.length > 0) this.#proposals.accepted(executed, accepted.first, accepted.term);
    // If this fails, the replica is closed, and has to know who waits.
    this.#machine.added(accepted.first, data);
  }
}

function nextOf(entries: Iterator<Uint8Array>): Uint8Array | null {
  const next = entries.next();
  return next.done === true ? null : next.value;
}
