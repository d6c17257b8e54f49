import { assert } from '../../base/pure/assert.ts';
import type { GroupId, NodeId } from '../../base/pure/ids.ts';
import type { ConfigChange } from '../raft/config.ts';
import type { Effects, Leadership } from '../raft/effects.ts';
import type { Entry, Index } from '../raft/entry.ts';
import type { Raft, TransferOutcome } from '../raft/raft.ts';
import { AppliedWaits, Applier, LARGE_ENTRY_BYTES } from './applier.ts';
import { Carry } from './carry.ts';
import { Compaction } from './compaction.ts';
import { type ConfigDone, proposeChange } from './config-proposal.ts';
import { type Core, type CoreMessage, deliver, isDispensable } from './core.ts';
import { Execution } from './execution.ts';
import { LeaderChanges } from './leader-changes.ts';
import type { ReplicaOptions, ReplicaPort } from './options.ts';
import type { ReadOutcome } from './outcome.ts';
import { type Pending, Proposals } from './proposals.ts';
import { Reads } from './reads.ts';
import { Repair } from './repair.ts';
import { ReplicaRoom } from './room.ts';

/** Interval between checks for timed-out requests. */
const SWEEP_MS = 100;

/**
 * This node's replica of one database. It runs the consensus algorithm (`core`) and applies
 * committed log entries. On the leader, it also executes commands. Commands that arrive in the same
 * event loop iteration (a turn) share one log entry and one disk sync.
 */
export class Replica {
  readonly group: GroupId;
  readonly core: Core;
  /** Installs snapshots, and pauses the replica for them. */
  readonly repair: Repair;
  readonly room: ReplicaRoom;
  readonly #options: ReplicaOptions;
  readonly #port: ReplicaPort;
  readonly #carry: Carry;
  readonly #applier: Applier;
  readonly #execution: Execution;
  readonly #compaction: Compaction;
  readonly #proposals: Proposals;
  readonly #reads: Reads;
  readonly #appliedWaits = new AppliedWaits();
  readonly #observers = new AppliedWaits();
  readonly #leaderChanges: LeaderChanges;
  #leadership: Leadership;
  #sweepAt = 0;
  #isDiskSick = false;
  /** Set by `close`. */
  isClosed = false;
  /** Set by the host while it has to call `drain`. */
  isDirty = false;
  /** Set by the host while it calls only `tickQuietly`; see `raft/quiet.ts`. */
  isQuiet = false;
  /** A replaceable callback: whether a leader may be late because the members are still waking. */
  isWaking: () => boolean = () => false;

  constructor(options: ReplicaOptions) {
    const { core, machine, clock, port, measures } = options;
    this.group = options.group;
    this.core = core;
    this.#options = options;
    this.#port = port;
    this.#proposals = new Proposals({ clock, commits: measures.commits });
    this.#reads = new Reads({ retryMs: options.electionTimeoutMs / 2 });
    machine.onFatal = (error) => port.fatal(error);
    machine.onDamaged = () => this.repair.onDamaged();
    machine.onNoRoom = () => this.#onShortage();
    this.#carry = new Carry({
      group: options.group,
      send: (message) => port.send(message),
      append: (group, write, done) => port.append(group, write, done),
      durable: (ticket) => this.#onDurable(ticket),
    });
    this.#applier = new Applier({
      machine,
      clock,
      port: {
        entries: (after, through) =>
          core.entries(after, Math.min(through, core.throughWithin(after, LARGE_ENTRY_BYTES))),
        last: () => core.last,
        onApplied: (entries, through) => this.#onApplied(entries, through),
        onDamaged: () => this.repair.onDamagedEntry(),
      },
    });
    const { currentTerm: term, role, leader } = core;
    this.#leadership = { term, role, leader };
    this.#leaderChanges = new LeaderChanges(clock, term);
    const schedule = (): void => port.schedule();
    this.#execution = new Execution({
      machine,
      core,
      proposals: this.#proposals,
      clock,
      schedule,
      admitsToLog: (bytes) => port.admitsToLog?.(bytes) !== false,
      writes: measures.writes,
    });
    this.#compaction = new Compaction({ ...options, applied: () => this.applied, schedule });
    this.repair = new Repair({
      ...options,
      applier: this.#applier,
      compaction: this.#compaction,
      isClosed: () => this.isClosed,
      updateFitness: () => this.#updateFitness(),
      onReplaced: (applied) => this.#onReplaced(applied),
    });
    const isIntact = (): boolean => this.repair.isIdle;
    const onShortage = (): void => this.#onShortage();
    this.room = new ReplicaRoom({ ...options, applier: this.#applier, isIntact, onShortage });
    this.#updateFitness();
  }

  /** The group's Raft instance. Throws if the group uses chain replication. */
  get raft(): Raft {
    assert(
      this.core.protocol === 'raft',
      () => `Group ${this.group} uses chain replication, not Raft`,
    );
    return this.core;
  }

  get isChain(): boolean {
    return this.core.protocol === 'chain';
  }

  /** Whether the database uses chain replication and this node is not a member of the chain. */
  get isOutside(): boolean {
    return this.core.protocol === 'chain' && this.core.isOutside;
  }

  /** Whether this node may serve reads and has at most `versions` log entries left to apply. */
  isWithin(versions: number): boolean {
    const { core } = this;
    // Only chain replication supports this check.
    if (core.protocol !== 'chain') return false;
    this.#port.needLease?.();
    return core.isReadable(this.#options.clock.now()) && core.last - this.applied <= versions;
  }

  /** Index of the last applied entry. */
  get applied(): Index {
    return this.#applier.applied;
  }

  get leadership(): Leadership {
    return this.#leadership;
  }

  get isLeader(): boolean {
    return this.#leadership.role === 'leader';
  }

  /** Whether this node is the leader and has applied all entries from earlier terms. */
  get isReady(): boolean {
    return this.#execution.ready;
  }

  /** The number of elections in which this node was a candidate. */
  get elections(): number {
    return this.#leaderChanges.elections;
  }

  get leaderChanges(): number {
    return this.#leaderChanges.count;
  }

  /** The total size of the log entries. */
  get logBytes(): number {
    return this.#compaction.logBytes;
  }

  /** The number of unanswered writes and reads. */
  get outstanding(): number {
    return this.#proposals.outstanding + this.#reads.outstanding;
  }

  /** The number of writes waiting for execution or commit. */
  get writesWaiting(): number {
    return this.#proposals.outstanding;
  }

  /** Counts unanswered reads, plus callers waiting for a leader or for an entry to be applied. */
  get waiting(): number {
    return this.#leaderChanges.waiting + this.#appliedWaits.size + this.#reads.outstanding;
  }

  /**
   * Whether requests arrive one at a time, so that waiting to batch them would only add latency.
   * False if the last batch had several requests, because more are then likely to follow.
   */
  get isAlone(): boolean {
    return this.#proposals.isAlone && this.#reads.isAlone;
  }

  /** Whether no work is in progress and all completed work is durable. */
  get isIdle(): boolean {
    const isUsed = this.outstanding + this.waiting > 0 || !this.#execution.isIdle;
    return !isUsed && this.repair.isIdle && this.core.isSettled;
  }

  /** Whether only Raft's own timers need ticks. */
  get mayBeQuiet(): boolean {
    if (this.isChain || this.isDirty || this.outstanding > 0) return false;
    return this.#execution.isIdle && this.repair.isIdle && this.core.isSettled;
  }

  /** Whether a long command runs, or a transaction is open. A new leader would abort it. */
  get isBusy(): boolean {
    return this.#execution.isBusy;
  }

  /** Queues a command. Its callback, `pending.done`, is called exactly once, asynchronously. */
  propose(pending: Pending): void {
    this.#proposals.push(pending);
    this.#wake();
  }

  /** Executes the next command of the open transaction. */
  resume(pending: Pending): void {
    this.#execution.resume(pending);
  }

  /**
   * Calls `done` exactly once: when all entries committed so far are applied here, or on failure.
   * Returns a function that makes the wait expire early.
   */
  read(deadline: number, done: (outcome: ReadOutcome) => void): () => void {
    const endWait = this.#reads.push({ deadline, done });
    this.#wake();
    return endWait;
  }

  /** Calls `done` once `index` is applied here. Returns a cancel function. */
  whenApplied(index: Index, done: () => void): () => void {
    if (index > this.applied && !this.isClosed) return this.#appliedWaits.add(index, done);
    this.#options.clock.defer(done);
    return () => {};
  }

  /** Like `whenApplied` for the next entry, but the group may sleep. That also calls `done`. */
  observeNext(done: () => void): () => void {
    const index = this.applied + 1;
    return this.isClosed ? this.whenApplied(index, done) : this.#observers.add(index, done);
  }

  /** Calls `done` when a leader becomes known or ready for writes. Returns a cancel function. */
  whenLeaderChanges(done: () => void): () => void {
    return this.#leaderChanges.wait(done);
  }

  /** Proposes a membership change and calls `done` with the outcome of its log entry. */
  changeConfig(change: ConfigChange, deadline: number, done: ConfigDone): void {
    const parts = { raft: this.raft, proposals: this.#proposals, clock: this.#options.clock };
    if (proposeChange(parts, { change, deadline, done })) this.#wake();
  }

  /** Starts a leadership transfer to node `to`. If `to` is null, Raft chooses a follower. */
  transferLeadership(to: NodeId | null): TransferOutcome {
    if (this.core.protocol === 'chain') return { ok: false, reason: 'no-target' };
    const outcome = this.core.transferLeadership(to);
    if (outcome.ok) this.#port.schedule();
    return outcome;
  }

  /** Tries a transfer between two commands, so that it ends no transaction. */
  transferWhenFree(to: NodeId): void {
    this.#execution.whenFree = (): void => void this.transferLeadership(to);
    this.#port.schedule();
  }

  /** Pass true while the disk is full. A leader then refuses writes and tries to step down. */
  refuseWrites(refuse: boolean): void {
    this.#execution.refuses = refuse;
    this.#port.schedule();
  }

  /** Pass true while the disk hangs or crawls. This node then leads only if no other can. */
  setDiskSick(isSick: boolean): void {
    this.#isDiskSick = isSick;
    this.#updateFitness();
    this.#releaseRequests();
    this.#port.schedule();
  }

  /** Whether the others go on without this node's sick or full disk. No request should wait. */
  get isLeftBehind(): boolean {
    return (this.#isDiskSick || this.room.isShort) && isDispensable(this.core);
  }

  /** Handles a consensus message from another member. */
  onMessage(message: CoreMessage): void {
    if (this.isClosed || !this.room.admits(message)) return;
    deliver(this.core, message, this.#options.clock.now());
    this.#port.schedule();
  }

  /** Whether this node is a witness, which stores the log but no database. */
  get isWitness(): boolean {
    return this.#options.isWitness;
  }

  /** Whether this node's state is damaged and must be replaced by a snapshot from another node. */
  get damaged(): boolean {
    return this.repair.damaged;
  }

  /** Runs the consensus timers, expires overdue requests, and compacts the log when it is due. */
  tick(now: number): void {
    if (this.isClosed) return;
    this.core.tick(now);
    if (now >= this.#sweepAt) {
      this.#sweepAt = now + SWEEP_MS;
      this.#proposals.expire(now);
      if (this.#reads.expire(now)) this.#port.schedule();
    }
    this.#compaction.tick(now);
  }

  /** Compacts the log when it is due. */
  tickQuietly(now: number): void {
    this.#compaction.tick(now);
  }

  /** Returns the time at which `tick` must next be called. */
  deadline(): number {
    const sweepAt = this.outstanding > 0 ? this.#sweepAt : Infinity;
    return Math.min(this.core.deadline(), sweepAt, this.#compaction.deadline);
  }

  /** Executes queued commands, starts queued reads and performs the consensus core's I/O. */
  drain(): void {
    if (this.isClosed) return;
    this.#updateFitness();
    if (this.repair.damaged) this.#execution.abort();
    this.#execution.turn();
    if (this.isOutside) this.#reads.close('outside');
    const now = this.#options.clock.now();
    if (this.isChain) this.core.tick(now);
    const context = this.#reads.take(now);
    if (context !== null) {
      this.#port.needLease?.();
      this.core.readIndex(context);
    }
    const effects = this.core.takeEffects();
    if (effects === null) return;
    // `recovering` means that this node may have lost log entries. Save that flag before the log
    // write below, so that the node does not mistake its log for complete after a crash.
    if (effects.recovering !== null) this.#port.onRecovering(effects.recovering);
    this.#carry.carry(effects);
    this.#interpret(effects);
  }

  /** Keeps the entries after `index` in the log until `unpin` is called with the same `key`. */
  pin(key: string, index: Index): void {
    this.#compaction.pin(key, index);
  }

  unpin(key: string): void {
    this.#compaction.unpin(key);
  }

  /** Tells the consensus algorithm whether sending a snapshot to `peer` succeeded. */
  snapshotStatus(peer: string, ok: boolean): void {
    this.core.snapshotStatus(peer, ok);
    this.#port.schedule();
  }

  /** Saves the database to disk, then trims the log. `compacted` is true if the log shrank. */
  compact(trailingBytes: number, done: (compacted: boolean, durable: Index) => void): void {
    this.#compaction.compact(trailingBytes, done);
  }

  /** Ends all pending requests. Does not close the state machine; its owner does that. */
  close(): void {
    if (this.isClosed) return;
    this.isClosed = true;
    this.#applier.pause();
    this.#compaction.paused = true;
    this.#execution.close();
    this.#appliedWaits.close();
    this.#observers.close();
    this.#endWaits();
  }

  /** Schedules processing of the queued requests, or fails them if the replica is closed. */
  #wake(): void {
    if (!this.isClosed) this.#port.schedule();
    else this.#options.clock.defer(() => this.#endWaits());
  }

  #endWaits(): void {
    this.#proposals.close();
    this.#reads.close();
  }

  #onShortage(): void {
    this.#execution.discardForRoom();
    this.#releaseRequests();
    if (this.room.isBehind) this.#port.onShortage?.();
  }

  /** Lets the requests that wait for a sick disk time out early, so that they can go elsewhere. */
  #releaseRequests(): void {
    if (!this.isLeftBehind) return;
    this.#proposals.bound(this.#options.clock.now() + this.#options.electionTimeoutMs / 2);
    this.#options.clock.defer(() => this.#reads.close('timeout'));
  }

  /** Tells the consensus core whether this node has the data and disk space to be the leader. */
  #updateFitness(): void {
    if (this.#isUnfit) this.core.setFitness('unfit');
    else if (this.#isDiskSick) this.core.setFitness('slow');
    else if (this.#execution.lacksSpace || this.room.isShort) this.core.setFitness('limited');
    else this.core.setFitness('fit');
  }

  /** Whether this node has no usable database to execute commands on. */
  get #isUnfit(): boolean {
    return this.repair.damaged || this.isWitness;
  }

  #interpret(effects: Effects<CoreMessage>): void {
    if (effects.write !== null) {
      this.repair.onWrite(effects.write);
      this.#compaction.wrote(effects.write);
    }
    if (effects.leadership !== null) this.#onLeadership(effects.leadership);
    if (effects.config !== null) this.#port.onConfig(effects.config);
    for (const read of effects.reads) {
      const count = this.#reads.confirmed(read, this.#readable);
      if (read.version !== undefined) this.#options.measures.chainReads[read.version] += count;
    }
    for (const context of effects.failedReads) this.#reads.failed(context);
    for (const request of effects.snapshots) this.#port.onSnapshotNeeded(request);
    for (const { from, reason } of effects.protocolErrors) this.#port.onProtocolError(from, reason);
    if (effects.apply === null) return;
    // The leader waits for a follower's write, and nobody for what the follower applies meanwhile.
    const isWaitedFor = this.isLeader || effects.write === null || this.waiting > 0;
    if (isWaitedFor) this.#applier.advance(effects.apply.through);
    else this.#applier.advanceLater(effects.apply.through);
  }

  #onDurable(ticket: number): void {
    const { core } = this;
    core.ioDone(ticket);
    if (core.protocol === 'chain') this.#proposals.stored(core.durable, core.currentTerm);
    this.#port.schedule();
    this.repair.onDurable(ticket);
  }

  #onLeadership(leadership: Leadership): void {
    const before = this.#leadership;
    this.#leadership = leadership;
    this.#leaderChanges.note(before, leadership);
    const isOver = before.role === 'leader' && leadership.role !== 'leader';
    if (isOver || leadership.term !== before.term) this.#execution.end();
    if (isOver) {
      this.#proposals.bound(this.#options.clock.now() + 4 * this.#options.electionTimeoutMs);
      this.#releaseRequests();
    }
    if (leadership.leader !== null && leadership.leader !== before.leader) {
      if (this.#reads.askAgain()) this.#port.schedule();
    }
    this.#port.onLeadership(leadership);
    if (leadership.leader !== null) this.#leaderChanges.wake();
  }

  #onApplied(entries: readonly Entry[], through: Index): void {
    this.core.applied(through);
    const isReady = this.isLeader && entries.at(-1)?.term === this.#leadership.term;
    if (isReady && !this.isReady && !this.#isUnfit) {
      this.#execution.begin();
      this.#leaderChanges.wake();
    }
    for (const entry of entries) this.#proposals.applied(entry);
    this.#wakeApplied();
  }

  #onReplaced(applied: Index): void {
    this.#updateFitness();
    this.#proposals.skipped(applied);
    this.core.applied(applied);
    this.#applier.resume(applied);
    this.#wakeApplied();
  }

  #wakeApplied(): void {
    this.#reads.applied(this.#readable);
    this.#appliedWaits.reached(this.applied);
    this.#observers.reached(this.applied);
  }

  /** The highest log index that reads may see, or -1 while the database is damaged. */
  get #readable(): Index {
    return this.repair.damaged ? -1 : this.applied;
  }
}
