import { assert } from '../../base/pure/assert.ts';
import { NO_BYTES } from '../../base/pure/bytes.ts';
import type { Clock } from '../../base/pure/clock.ts';
import type { Histogram } from '../../base/pure/histogram.ts';
import type { Core } from './core.ts';
import type { Finished, Machine } from './machine.ts';
import type { RefusalReason } from './outcome.ts';
import type { Executed, Pending, Proposals, Transaction } from './proposals.ts';

/** Maximum time spent executing commands before yielding to the event loop. */
const TURN_MS = 5;

/**
 * A command that ran on a worker thread gets at least this long for its changes to commit, even if
 * its deadline has passed.
 */
const COMMIT_MS = 1000;

/** The log entries that a worker thread produced, and the progress of appending them to the log. */
interface Appending {
  readonly entries: Iterator<Uint8Array>;
  /** The next entry to append, or null if all are in the log. */
  next: Uint8Array | null;
  readonly outcome: Finished;
}

/**
 * Executes commands on the leader, and appends the changes of each batch to the log as one entry.
 * Commands see all earlier changes, including uncommitted ones.
 *
 * Changes must enter the log in the order of execution. A command therefore runs only if:
 * - the leader has applied the first entry of its term,
 * - the log accepts new entries,
 * - no command is running on a worker thread, and
 * - no transaction is open, except the command's own.
 */
export class Execution {
  readonly #machine: Machine;
  readonly #core: Core;
  readonly #proposals: Proposals;
  readonly #clock: Clock;
  readonly #schedule: () => void;
  readonly #writes: Histogram;
  #ready = false;
  /** The command that is running on a worker thread (a "long" command), or null if none is. */
  #long: Pending | null = null;
  #longSince = 0;
  /** The last log index at the time when the latest batch of commands started to execute. */
  #lastBeforeBatch = 0;
  /** The open transaction that is waiting for its client's next command, if any. */
  #open: Transaction | null = null;
  /** The last transaction that `abort` has ended. */
  #aborted: Transaction | null = null;
  /** The worker thread's output, kept until all its entries are in the log. */
  #finished: Appending | null = null;
  /**
   * Whether queued commands should wait, instead of being refused, when the log holds too much
   * uncommitted data. Set when a worker thread's entries are appended, since they can fill the log.
   */
  #isFilled = false;
  /** Whether execution is yielding to the event loop after using up its time slice. */
  #isYielding = false;
  /** Whether new writes are refused because the disk is full. */
  refuses = false;

  constructor(options: {
    readonly machine: Machine;
    readonly core: Core;
    readonly proposals: Proposals;
    readonly clock: Clock;
    readonly schedule: () => void;
    /** Records the execution time of each command. */
    readonly writes: Histogram;
  }) {
    this.#machine = options.machine;
    this.#core = options.core;
    this.#proposals = options.proposals;
    this.#clock = options.clock;
    this.#schedule = options.schedule;
    this.#writes = options.writes;
  }

  /** Whether this node is the leader and has applied all entries from earlier terms. */
  get ready(): boolean {
    return this.#ready;
  }

  /**
   * Whether this node should give up leadership because its disk is full. Always false while a
   * command runs on a worker thread or a transaction is open. A leader change would abort that
   * work, and disk space may become free again when the work ends.
   */
  get lacksSpace(): boolean {
    return this.refuses && !this.isBusy;
  }

  /** Whether no command is running or queued, and no transaction is open. */
  get isIdle(): boolean {
    return !this.isBusy && this.#finished === null && this.#proposals.waiting === 0;
  }

  /** Starts executing commands. Called once the first entry of the leader's term is applied. */
  begin(): void {
    this.#ready = true;
    this.#schedule();
  }

  /** Stops executing and discards uncommitted changes. Called when leadership is lost. */
  end(): void {
    if (!this.#ready) return;
    this.#machine.follow();
    this.#stop('the leader changed while the write was being executed');
  }

  /**
   * Ends an open transaction, because the database is damaged. Execution stays stopped: only
   * another leader can repair this node.
   */
  abort(): void {
    const transaction = this.#open ?? this.#long?.transaction;
    if (transaction?.state !== 'open') return;
    this.#aborted = transaction;
    this.end();
  }

  /** Stops executing without calling the state machine, which may have failed. */
  close(): void {
    this.#stop('the node stopped while the write was being executed');
  }

  /**
   * Executes the next command of the open transaction, bypassing the queue. `pending.run` may
   * return a result directly only if the command changes nothing and leaves the transaction open.
   * Otherwise it returns null, and the command runs on a worker thread.
   */
  resume(pending: Pending): void {
    const { transaction, done } = pending;
    if (transaction === undefined || transaction !== this.#open || this.#core.role !== 'leader') {
      this.#clock.defer(() => {
        this.#refuseEnded(pending);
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

  /** Executes queued commands until the time slice is used up. */
  turn(): void {
    if (this.#isYielding) return;
    if (this.#finished !== null) this.#append(this.#finished);
    if (this.#proposals.waiting === 0) return;
    const reason = this.#core.refusal ?? (this.refuses ? 'disk-full' : null);
    if (reason !== 'overloaded') this.#isFilled = false;
    if (this.#isFilled) return;
    if (reason !== null) this.#refuse(this.#proposals.take(), reason);
    else if (this.#ready && !this.isBusy) this.#execute(this.#proposals.take());
  }

  /** Whether a long command runs, or a transaction is open. */
  get isBusy(): boolean {
    return this.#long !== null || this.#open !== null;
  }

  #stop(reason: string): void {
    this.#ready = false;
    const long = this.#long;
    const transaction = this.#open ?? long?.transaction;
    // An open transaction has nothing in the log yet, so it is known not to have committed.
    const isKnown = transaction?.state === 'open' && this.#finished === null;
    if (transaction !== undefined) transaction.state = 'lost';
    this.#long = null;
    this.#open = null;
    this.#finished = null;
    if (long === null) return;
    if (isKnown) this.#refuseEnded(long);
    // The outcome is unknown, because some of the command's changes may already be in the log.
    else long.done({ kind: 'unknown', reason });
  }

  #refuseEnded(pending: Pending): void {
    this.#refuse([pending], pending.transaction === this.#aborted ? 'damaged' : 'ended');
  }

  #refuse(pending: readonly Pick<Pending, 'done'>[], reason: RefusalReason): void {
    const { leader } = this.#core;
    for (const { done } of pending) done({ kind: 'refused', reason, leader });
  }

  #execute(pending: readonly Pending[]): void {
    let now = this.#clock.now();
    const until = now + TURN_MS;
    const executed: Executed[] = [];
    this.#lastBeforeBatch = this.#core.last;
    let at = 0;
    while (at < pending.length && this.#long === null) {
      const command = pending[at++];
      if (command === undefined) break;
      const { run, deadline, done, isEarly } = command;
      const result = run === null ? NO_BYTES : run();
      const reason = this.#ready ? this.#core.refusal : 'stopping';
      if (reason !== null) {
        // The state machine failed during the command. No command of this batch will be logged.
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
      if (this.#long === null) this.#yieldToEventLoop();
    }
    // Append this batch's changes to the log before any command moves to a worker thread.
    if (executed.length > 0 || this.#machine.hasChanges || this.#mayBeReplaced(now)) {
      const entry = this.#machine.seal();
      if (!this.#ready) {
        // The state machine failed to build the entry, so no command of this batch reaches the log.
        this.#refuse(executed, 'stopping');
        return;
      }
      this.#add(entry, executed);
    }
    if (this.#long !== null) this.#finish();
  }

  /**
   * Whether another node may have replaced this one as the leader of a replication chain. That is
   * possible once this node's lease has expired. Its data may then be stale, so it must prove that
   * it still leads, by committing an empty entry, before a transaction reads.
   */
  #mayBeReplaced(now: number): boolean {
    return this.#core.protocol === 'chain' && !this.#core.isReadable(now);
  }

  /** Hands the current command to a worker thread, which continues to execute it. */
  #finish(): void {
    this.#machine.finish((outcome) => {
      if (outcome.result !== null) this.#writes.observe(this.#clock.now() - this.#longSince);
      const entries = outcome.entries[Symbol.iterator]();
      // A command that changed nothing must still commit an entry. Otherwise a leader that has been
      // replaced without knowing it could report success based on stale data.
      const isComplete = outcome.result !== null && outcome.transaction === 'none';
      const needsEntry = isComplete && this.#core.last === this.#lastBeforeBatch;
      const next = nextOf(entries) ?? (needsEntry ? this.#machine.seal() : null);
      this.#finished = { entries, next, outcome };
      if (next === null) this.#append(this.#finished);
      this.#schedule();
    });
  }

  #yieldToEventLoop(): void {
    this.#isYielding = true;
    this.#clock.defer(() => {
      this.#isYielding = false;
      this.#schedule();
    });
  }

  /** Appends the worker thread's entries to the log, until the log is full or `TURN_MS` passes. */
  #append(finished: Appending): void {
    const until = this.#clock.now() + TURN_MS;
    this.#isFilled = finished.next !== null;
    while (finished.next !== null && this.#core.refusal === null) {
      const entry = finished.next;
      finished.next = nextOf(finished.entries);
      this.#add(entry, []);
      // A state machine failure in `#add` may have stopped execution.
      if (this.#finished !== finished) return;
      if (this.#clock.now() >= until) break;
    }
    if (finished.next !== null) {
      // Entries remain. If the log has room, continue after yielding to the event loop. If the log
      // is full, appending resumes when the next entry commits.
      if (this.#core.refusal === null) this.#yieldToEventLoop();
      return;
    }
    this.#finished = null;
    this.#end(finished.outcome);
  }

  /**
   * Called once the worker thread's changes are in the log. A null `result` means that the command
   * has more to do, so the worker thread resumes it. Otherwise the command is complete.
   */
  #end({ result, transaction: state, isSettled = false }: Finished): void {
    const long = this.#long;
    assert(long !== null, () => 'A worker thread returned a result that no command is waiting for');
    const { transaction, done } = long;
    if (transaction !== undefined) transaction.state = state;
    if (result === null) {
      this.#finish();
      return;
    }
    this.#long = null;
    if (state === 'open') this.#open = transaction ?? null;
    // The command may have read uncommitted changes, so hold its result back until every entry now
    // in the log is committed. That also proves to the head of a chain that it still leads.
    const { currentTerm, last, protocol } = this.#core;
    const index = isSettled && protocol === 'raft' ? this.#machine.applied : last;
    if (index <= this.#machine.applied) {
      done({ kind: 'applied', index, result });
      return;
    }
    const deadline = Math.max(long.deadline, this.#clock.now() + COMMIT_MS);
    this.#proposals.join({ result, deadline, done, isEarly: long.isEarly }, index, currentTerm);
  }

  #add(data: Uint8Array, executed: readonly Executed[]): void {
    const accepted = this.#core.propose([data]);
    assert(accepted.ok, () => 'The log rejected an entry after reporting that it would accept one');
    if (executed.length > 0) this.#proposals.accepted(executed, accepted.first, accepted.term);
    // Tell the state machine last, because a failure there closes the replica. The commands must
    // already be registered in `#proposals` by then, or their clients would get no response.
    this.#machine.added(accepted.first, data);
  }
}

function nextOf(entries: Iterator<Uint8Array>): Uint8Array | null {
  const next = entries.next();
  return next.done === true ? null : next.value;
}
