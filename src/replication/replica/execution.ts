import { assert, must } from '../../base/pure/assert.ts';
import { NO_BYTES } from '../../base/pure/bytes.ts';
import type { Clock } from '../../base/pure/clock.ts';
import type { Histogram } from '../../base/pure/histogram.ts';
import type { Index } from '../raft/entry.ts';
import type { Core } from './core.ts';
import { DONE, type Exclusive, type Executed, type Finished, type Machine } from './machine.ts';
import type { ProposalOutcome, RefusalReason } from './outcome.ts';
import type { Pending, Proposals, Waiter } from './proposals.ts';

/** Maximum time spent executing commands before yielding to the event loop. */
const TURN_MS = 5;

/**
 * An exclusive command gets at least this long for its changes to commit, even if its deadline has
 * passed.
 */
const COMMIT_MS = 1000;

const SPLIT = 'the leader changed, and the first statements may have been committed';

/** What keeps all other commands from being executed. */
type Holder =
  | Running
  | Appending
  /** A transaction waits for its client's next command. */
  | { readonly kind: 'open'; readonly owner: symbol };

/** An exclusive command that is being executed. */
interface Running {
  readonly kind: 'running';
  readonly command: Pending;
  readonly since: number;
  /** Whether it continues an open transaction, of which nothing is in the log. */
  readonly isInside: boolean;
  readonly isSplit: boolean;
}

type Start = Pick<Running, 'command' | 'since' | 'isInside'>;

/** An exclusive command whose entries are being appended to the log. */
interface Appending extends Pick<Running, 'command' | 'since' | 'isSplit'> {
  readonly kind: 'appending';
  readonly finished: Finished;
  readonly entries: Iterator<Uint8Array>;
  /** The next entry to append, or null if all are in the log. */
  next: Uint8Array | null;
}

/**
 * Executes commands on the leader, and appends the changes of each batch to the log as one entry.
 * Commands see all earlier changes, including uncommitted ones.
 *
 * Changes must enter the log in the order of execution. A command therefore runs only if:
 * - the leader has applied the first entry of its term,
 * - the log accepts new entries, and
 * - no other command or transaction holds the database (`Holder`).
 */
export class Execution {
  readonly #machine: Machine;
  readonly #core: Core;
  readonly #proposals: Proposals;
  readonly #clock: Clock;
  readonly #schedule: () => void;
  readonly #admitsToLog: (bytes: number) => boolean;
  readonly #writes: Histogram;
  #ready = false;
  /** Set by `discardForRoom`. Execution begins again once the entry `last` is applied. */
  #discarded: { readonly last: Index } | null = null;
  #holder: Holder | null = null;
  /** The last log index at the time when the latest batch of commands started to execute. */
  #lastBeforeBatch = 0;
  /** The owner of the last transaction that `abort` has ended. */
  #aborted: symbol | null = null;
  /**
   * Whether queued commands should wait, instead of being refused, when the log holds too much
   * uncommitted data. Set when a long write's entries are appended, since they can fill the log.
   */
  #isFilled = false;
  /** Whether execution is yielding to the event loop after using up its time slice. */
  #isYielding = false;
  /** Whether new writes are refused because the disk is full. */
  refuses = false;
  /** Is called once, before the next command, when no command runs and no transaction is open. */
  whenFree: (() => void) | null = null;

  constructor(options: {
    readonly machine: Machine;
    readonly core: Core;
    readonly proposals: Proposals;
    readonly clock: Clock;
    readonly schedule: () => void;
    /** Whether the journal has room for an entry of that size. */
    readonly admitsToLog: (bytes: number) => boolean;
    /** Records the execution time of each command. */
    readonly writes: Histogram;
  }) {
    this.#machine = options.machine;
    this.#core = options.core;
    this.#proposals = options.proposals;
    this.#clock = options.clock;
    this.#schedule = options.schedule;
    this.#admitsToLog = options.admitsToLog;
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
    return !this.isBusy && this.#proposals.waiting === 0;
  }

  /** Starts executing commands. Called once the first entry of the leader's term is applied. */
  begin(): void {
    if (this.#machine.applied < (this.#discarded?.last ?? 0)) return;
    this.#discarded = null;
    this.#ready = true;
    this.#schedule();
  }

  /** Stops executing and discards uncommitted changes. Called when leadership is lost. */
  end(): void {
    this.#discarded = null;
    if (!this.#ready) return;
    this.#machine.follow();
    this.#stop('the leader changed while the write was being executed');
  }

  /**
   * Discards the changes that are not in the log, because the disk has no room for them. The node
   * then applies its own entries as a follower would, and begins again.
   */
  discardForRoom(): void {
    if (!this.#ready) return;
    const holder = this.#holder;
    // A transaction takes effect with its last entry.
    const isUndone = holder?.kind === 'appending' && holder.next !== null && !holder.isSplit;
    if (isUndone) this.#holder = null;
    this.#discarded = { last: this.#core.last };
    this.#machine.follow();
    this.#stop('the disk of the leader became full while the write was being executed');
    if (isUndone) this.#refuse([holder.command], 'disk-full');
    this.#schedule();
  }

  /**
   * Ends an open transaction, because the database is damaged. Execution stays stopped: only
   * another leader can repair this node.
   */
  abort(): void {
    const holder = this.#holder;
    if (holder?.kind === 'open') this.#aborted = holder.owner;
    else if (holder?.kind === 'running' && holder.isInside) this.#aborted = ownerOf(holder.command);
    else return;
    this.end();
  }

  /** Stops executing without calling the state machine, which may have failed. */
  close(): void {
    this.#stop('the node stopped while the write was being executed');
  }

  /** Executes the next command of the open transaction, bypassing the queue. */
  resume(command: Pending): void {
    const holder = this.#holder;
    const isOwner = holder?.kind === 'open' && holder.owner === command.owner;
    if (!isOwner || this.#core.role !== 'leader') {
      this.#clock.defer(() => {
        this.#refuseEnded(command);
      });
      return;
    }
    const executed = command.run?.() ?? DONE;
    assert(executed.kind !== 'done', () => 'A command of a transaction must be exclusive');
    if (executed.kind === 'exclusive') {
      this.#run(executed, { command, since: this.#clock.now(), isInside: true });
      return;
    }
    this.#clock.defer(() => {
      command.done({ kind: 'declined', error: executed.error, isCommitted: false });
    });
  }

  /** Executes queued commands until the time slice is used up. */
  turn(): void {
    if (this.#isYielding) return;
    if (this.#discarded !== null && this.#core.role === 'leader') this.begin();
    if (this.#holder?.kind === 'appending') this.#append(this.#holder);
    if (this.whenFree !== null && !this.isBusy) {
      this.whenFree();
      this.whenFree = null;
    }
    if (this.#proposals.waiting > 0 && this.#meetsFullDisk) this.#refuseForFullDisk();
    if (this.#proposals.waiting === 0) return this.#discardUnfinished();
    const reason = this.#core.refusal;
    if (reason !== 'overloaded') this.#isFilled = false;
    if (this.#isFilled) return;
    if (reason !== null) this.#refuse(this.#proposals.take(), reason);
    else if (this.#machine.room?.isWaiting) this.#refuse(this.#proposals.take(), 'disk-full');
    else if (this.#ready && !this.isBusy) this.#execute(this.#proposals.take());
  }

  /** Whether a long command runs, or a transaction is open. */
  get isBusy(): boolean {
    return this.#holder !== null;
  }

  /**
   * Ends a transaction that an earlier leader has left unfinished. No checkpoint can pass its
   * entries, and the next command, which would discard them too, may never come.
   */
  #discardUnfinished(): void {
    const isAbandoned = this.#ready && !this.isBusy && this.#machine.hasUnfinished === true;
    if (!isAbandoned || this.#core.refusal !== null) return;
    const entry = this.#machine.finish();
    if (this.#ready) this.#add(entry, []);
  }

  #stop(reason: string): void {
    this.#ready = false;
    const holder = this.#holder;
    this.#holder = null;
    if (holder === null || holder.kind === 'open') return;
    if (holder.kind === 'running' && holder.isInside) this.#refuseEnded(holder.command);
    // The outcome is unknown, because some of the command's changes may already be in the log.
    else holder.command.done({ kind: 'unknown', reason });
  }

  /** Why a command has no effect during which execution has stopped. */
  get #stopReason(): RefusalReason {
    return this.#discarded === null ? 'stopping' : 'disk-full';
  }

  get #meetsFullDisk(): boolean {
    const isFull = this.refuses || (this.#machine.fullDisk?.fullVoter ?? null) !== null;
    return isFull && this.#core.refusal === null;
  }

  #refuseForFullDisk(): void {
    const { admitted = [], refused = [] } = Object.groupBy(this.#proposals.take(), (command) =>
      command.fitsFullDisk?.() === true ? 'admitted' : 'refused',
    );
    this.#proposals.putBack(admitted);
    this.#refuse(refused, 'disk-full');
  }

  #refuseEnded(pending: Pending): void {
    this.#refuse([pending], pending.owner === this.#aborted ? 'damaged' : 'ended');
  }

  #refuse(pending: readonly Pick<Waiter, 'done'>[], reason: RefusalReason): void {
    const { leader } = this.#core;
    for (const { done } of pending) done({ kind: 'refused', reason, leader });
  }

  #execute(pending: readonly Pending[]): void {
    let now = this.#clock.now();
    const until = now + TURN_MS;
    const waiters: Waiter[] = [];
    let exclusive: { readonly rest: Exclusive; readonly running: Running } | null = null;
    this.#lastBeforeBatch = this.#core.last;
    let count = 0;
    for (const command of pending) {
      count++;
      const executed = command.run === null ? DONE : command.run();
      const reason = this.#ready ? this.#core.refusal : this.#stopReason;
      if (reason !== null) {
        // The state machine failed during the command. No command of this batch will be logged.
        this.#refuse(pending, reason);
        return;
      }
      if (executed.kind === 'exclusive') {
        const { isSplit } = executed;
        const running: Running = { kind: 'running', command, since: now, isInside: false, isSplit };
        exclusive = { rest: executed, running };
        this.#holder = running;
        break;
      }
      waiters.push(waiterOf(command, executed));
      if (command.run === null) continue;
      const since = now;
      now = this.#clock.now();
      this.#writes.observe(now - since);
      if (now >= until) break;
    }
    if (count < pending.length) {
      this.#proposals.putBack(pending.slice(count));
      if (exclusive === null) this.#yieldToEventLoop();
    }
    // Append this batch's changes to the log before an exclusive command runs.
    if (waiters.length > 0 || this.#machine.hasChanges || this.#mayBeReplaced(now)) {
      const entry = this.#machine.finish();
      if (!this.#admitsToLog(entry.length)) this.discardForRoom();
      if (!this.#ready) {
        // The entry could not be built or stored, so no command of this batch reaches the log.
        this.#refuse(waiters, this.#stopReason);
        return;
      }
      this.#add(entry, waiters);
    }
    if (exclusive !== null && this.#ready) this.#run(exclusive.rest, exclusive.running);
  }

  /**
   * Whether another node may have replaced this one as the leader of a replication chain. That is
   * possible once this node's lease has expired. Its data may then be stale, so it must prove that
   * it still leads, by committing an empty entry, before a transaction reads.
   */
  #mayBeReplaced(now: number): boolean {
    return this.#core.protocol === 'chain' && !this.#core.isReadable(now);
  }

  #run({ run, isSplit }: Exclusive, { command, since, isInside }: Start): void {
    this.#holder = { kind: 'running', command, since, isInside, isSplit };
    run((finished) => {
      const isWhole = finished.kind === 'whole';
      if (isWhole) this.#writes.observe(this.#clock.now() - since);
      const entries = finished.entries[Symbol.iterator]();
      // A command that changed nothing must still commit an entry. Otherwise a leader that has been
      // replaced without knowing it could report success based on stale data.
      const isComplete = isWhole && finished.transaction === 'none';
      const needsEntry = isComplete && this.#core.last === this.#lastBeforeBatch;
      const next = nextOf(entries) ?? (needsEntry ? this.#machine.finish() : null);
      // The state machine failed to build the entry, and the command has been answered.
      if (!this.#ready) return;
      this.#holder = { kind: 'appending', command, since, isSplit, finished, entries, next };
      if (next === null) this.#append(this.#holder);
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

  /** Appends an exclusive command's next entry. Other groups get a turn before the one after it. */
  #append(appending: Appending): void {
    this.#isFilled = appending.next !== null;
    if (appending.next !== null && this.#core.refusal === null) {
      const entry = appending.next;
      const isOverdrawn = this.#machine.room?.isOverdrawn() === true;
      if (isOverdrawn || !this.#admitsToLog(entry.length)) return this.discardForRoom();
      appending.next = nextOf(appending.entries);
      this.#add(entry, []);
      // A state machine failure in `#add` may have stopped execution.
      if (this.#holder !== appending) return;
    }
    // If entries remain and the log is full, appending resumes when the next entry commits.
    if (appending.next === null) this.#onAppended(appending);
    else if (this.#core.refusal === null) this.#yieldToEventLoop();
  }

  #onAppended({ command, since, isSplit, finished }: Appending): void {
    if (finished.kind === 'part') {
      this.#run(finished.rest, { command, since, isInside: false });
      return;
    }
    if (finished.kind === 'refused') {
      this.#holder = null;
      command.done({ kind: 'declined', error: finished.error, isCommitted: false });
      return;
    }
    const { result, transaction, isSettled } = finished;
    this.#holder = transaction === 'open' ? { kind: 'open', owner: ownerOf(command) } : null;
    const done = (outcome: ProposalOutcome): void => {
      const mayBeCommitted = isSplit && outcome.kind === 'superseded';
      if (outcome.kind === 'applied') command.done({ ...outcome, transaction });
      else command.done(mayBeCommitted ? { kind: 'unknown', reason: SPLIT } : outcome);
    };
    // The command may have read uncommitted changes, so hold its result back until every entry now
    // in the log is committed. That also proves to the head of a chain that it still leads.
    const { currentTerm, last, protocol } = this.#core;
    const index = isSettled && protocol === 'raft' ? this.#machine.applied : last;
    if (index <= this.#machine.applied) {
      done({ kind: 'applied', index, result });
      return;
    }
    const deadline = Math.max(command.deadline, this.#clock.now() + COMMIT_MS);
    this.#proposals.join({ result, deadline, done, isEarly: command.isEarly }, index, currentTerm);
  }

  #add(data: Uint8Array, executed: readonly Waiter[]): void {
    const accepted = this.#core.propose([data]);
    assert(accepted.ok, () => 'The log rejected an entry after reporting that it would accept one');
    if (executed.length > 0) this.#proposals.accepted(executed, accepted.first, accepted.term);
    // Tell the state machine last, because a failure there closes the replica. The commands must
    // already be registered in `#proposals` by then, or their clients would get no response.
    this.#machine.added(accepted.first, data);
  }
}

/** Returns what answers `command` once the entry of its batch is committed. */
function waiterOf(command: Pending, executed: Exclude<Executed, Exclusive>): Waiter {
  const { deadline, done, isEarly } = command;
  if (executed.kind === 'done') return { result: executed.result, deadline, done, isEarly };
  const decline = ({ kind }: ProposalOutcome): void => {
    done({ kind: 'declined', error: executed.error, isCommitted: kind === 'applied' });
  };
  return { result: NO_BYTES, deadline, done: decline, isEarly };
}

function ownerOf({ owner }: Pending): symbol {
  return must(owner, () => 'A command without an owner left a transaction open');
}

function nextOf(entries: Iterator<Uint8Array>): Uint8Array | null {
  const next = entries.next();
  return next.done === true ? null : next.value;
}
