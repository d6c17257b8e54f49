import type { NodeId } from '../../base/pure/ids.ts';
import type { Random } from '../../base/pure/prng.ts';
import { maybeCommit } from './commit.ts';
import type { Config, ConfigChange } from './config.ts';
import {
  connectionClosed,
  connectionOpened,
  setFitness,
  campaignNow,
  campaignSoon,
  unreachable,
} from './connections.ts';
import { takeEffects } from './drain.ts';
import type { Effects, Role, SnapshotMark } from './effects.ts';
import { countOwnVote } from './election.ts';
import type { Entry, Index, Position, Term } from './entry.ts';
import type { Heartbeat, HeartbeatReply, Message } from './message.ts';
import { completeOptions, type RaftOptions } from './options.ts';
import {
  type ConfigProposal,
  type Proposal,
  propose,
  proposeConfig,
  refusal,
  type RefusalReason,
} from './proposals.ts';
import {
  endQuiet,
  isRepeatedHeartbeat,
  isRepeatedReply,
  type QuietPeer,
  quietPeers,
  readPulses,
} from './quiet.ts';
import { leaseValid, registerRead } from './reads.ts';
import { finishRecovery, giveUpAfter } from './recovery.ts';
import { compact, receiveSnapshot, snapshotStatus } from './snapshot.ts';
import { type Fitness, type Quiet, type Restored, State } from './state.ts';
import { type PeerStatus, type RaftStatus, roleOf, statusOf } from './status.ts';
import { step } from './step.ts';
import { deadline, tick } from './timing.ts';
import { mayTransferTo, transferLeadership, type TransferOutcome } from './transfer.ts';

/**
 * The Raft core for one group on one node: a synchronous state machine with pre-vote, check-quorum,
 * joint consensus and ReadIndex. It performs no I/O itself. Instead, `takeEffects` returns the I/O
 * that the caller (the driver) must perform, as described in `effects.ts`.
 *
 * Messages may be lost, duplicated and reordered. The driver must follow these rules:
 * - Make disk writes durable in the order in which `takeEffects` returned them.
 * - Report a finished write with `ioDone`, but not in the event loop turn that started the write.
 * - After reporting a new connection to a peer, deliver no messages from its older connections.
 * - Call `tick` at the time that `deadline()` returns.
 */
export class Raft {
  readonly protocol = 'raft';
  readonly #state: State;

  constructor(options: RaftOptions, restored: Restored, random: Random, now: number) {
    this.#state = new State(completeOptions(options), restored, { random, now });
  }

  /** Runs the timers that are due at `now`, a monotonic time in milliseconds. */
  tick(now: number): void {
    tick(this.#state, now);
  }

  /** Processes a message received at `now`. Never throws, even if the message is invalid. */
  step(message: Message, now: number): void {
    step(this.#state, message, now);
  }

  /** The reason why `propose` would reject a proposal now, or null if it would accept one. */
  get refusal(): RefusalReason | null {
    return refusal(this.#state);
  }

  /** Appends all of the commands to the log, or none of them. Only the leader accepts them. */
  propose(payloads: readonly Uint8Array[]): Proposal {
    return propose(this.#state, payloads);
  }

  /** Proposes a membership change. Only the leader accepts it, and only if no other is pending. */
  changeConfig(change: ConfigChange): ConfigProposal {
    return proposeConfig(this.#state, change);
  }

  /**
   * Starts a linearizable read by requesting an index that covers all entries committed so far.
   * Works in any role. `context` is a unique id chosen by the caller. It later appears exactly
   * once, in either `Effects.reads` or `Effects.failedReads`.
   */
  readIndex(context: number): void {
    registerRead(this.#state, context);
  }

  /** Transfers leadership to node `to` or, if it is null, to the most up-to-date follower. */
  transferLeadership(to: NodeId | null): TransferOutcome {
    return transferLeadership(this.#state, to);
  }

  /** Whether this leader would accept `to` as its successor. Ask before choosing one. */
  mayTransferTo(to: NodeId): boolean {
    return mayTransferTo(this.#state, to);
  }

  /** Reports that the write numbered `ticket` and all earlier writes are durable. */
  ioDone(ticket: number): void {
    const state = this.#state;
    state.writes.ioDone(ticket);
    state.log.setDurable(state.writes.durable);
    finishRecovery(state);
    countOwnVote(state);
    if (state.role.kind === 'leader') maybeCommit(state, state.role);
  }

  /** Reports that the state machine has applied all entries up to `index`. */
  applied(index: Index): void {
    this.#state.applied = Math.max(this.#state.applied, index);
  }

  /** Removes log entries up to `index`, which the state machine must have applied durably. */
  compact(index: Index): void {
    compact(this.#state, index);
  }

  /** Drops the entries after `index`, and treats them as lost; see `recovery.ts`. */
  giveUpAfter(index: Index): void {
    giveUpAfter(this.#state, index);
  }

  /** Where the log ended before `giveUpAfter`. Null after an unknown loss, or none. */
  get givenUpEnd(): Position | null {
    return this.#state.givenUpEnd;
  }

  /** Frees the memory and the temporary files of the log, when the group is closed. */
  closeLog(): void {
    this.#state.log.close();
  }

  /** This log's part of `LogMemory.overheadBytes`. */
  get logOverheadBytes(): number {
    return this.#state.log.overheadBytes;
  }

  /** See `Log.lastCommand`. */
  lastCommand(through: Index): Index {
    return this.#state.log.lastCommand(through);
  }

  /** See `Log.throughWithin`. */
  throughWithin(after: Index, bytesMax: number): Index {
    return this.#state.log.throughWithin(after, bytesMax);
  }

  /** Reports that a snapshot was received, verified and synced. Returns whether to install it. */
  snapshotReceived(mark: SnapshotMark): boolean {
    return receiveSnapshot(this.#state, mark);
  }

  /**
   * Reports whether a snapshot was delivered to `peer`. Call it once for each snapshot that
   * `takeEffects` asked the caller to send.
   */
  snapshotStatus(peer: NodeId, ok: boolean): void {
    snapshotStatus(this.#state, peer, ok);
  }

  /** Reports that messages to `peer` cannot be delivered. */
  unreachable(peer: NodeId): void {
    unreachable(this.#state, peer);
  }

  /**
   * Reports a new connection to `peer`. `recovering` is true if the peer announced that it may have
   * lost log entries.
   */
  connectionOpened(peer: NodeId, recovering: boolean): void {
    connectionOpened(this.#state, peer, recovering);
  }

  /** Reports that the connection to `peer` has closed. */
  connectionClosed(peer: NodeId): void {
    connectionClosed(this.#state, peer);
  }

  /** Sets how suitable this node is as leader. */
  setFitness(fitness: Fitness): void {
    setFitness(this.#state, fitness);
  }

  /** Starts an election without waiting for the full election timeout. Used for a new group. */
  campaignSoon(): void {
    campaignSoon(this.#state);
  }

  /** Starts an election at the next tick if no leader is known. */
  campaignNow(): void {
    campaignNow(this.#state);
  }

  /**
   * Returns the work that the caller must now do, such as messages to send and entries to write.
   * Each item is returned only once. Returns null if there is no work.
   */
  takeEffects(): Effects | null {
    const effects = takeEffects(this.#state);
    this.#state.log.forgetLongRange();
    return effects;
  }

  /** Returns the time at which `tick` must next be called. It may already have passed. */
  deadline(): number {
    return deadline(this.#state);
  }

  /** Returns the connected followers if this leader may become quiet (quiet.ts), and else null. */
  quietPeers(isConnected: (id: NodeId) => boolean): readonly QuietPeer[] | null {
    return quietPeers(this.#state, isConnected);
  }

  /** Whether this follower may become quiet with `heartbeat`, and would answer it with `fit`. */
  isRepeatedHeartbeat(heartbeat: Heartbeat, fit: boolean): boolean {
    return isRepeatedHeartbeat(this.#state, heartbeat, fit);
  }

  /** Whether a quiet leader may `step` through `reply` and stay quiet. */
  isRepeatedReply(reply: HeartbeatReply): boolean {
    return isRepeatedReply(this.#state, reply);
  }

  /** From now on, this member needs no ticks, and the driver repeats its last heartbeat. */
  beginQuiet(quiet: Quiet): void {
    this.#state.quiet = quiet;
  }

  /** Returns to ticks. A leader sends its next heartbeat at `heartbeatDueMs`. */
  endQuiet(times: { readonly now: number; readonly heartbeatDueMs: number }): void {
    endQuiet(this.#state, times);
  }

  /** Returns the entries in (after, through], all of which must be in the log. */
  entries(after: Index, through: Index): readonly Entry[] {
    const entries = this.#state.log.entries(after, through);
    this.#state.log.forgetLongRange();
    return entries;
  }

  /** Returns the term at `index`, or null if the index is compacted or beyond the log. */
  term(index: Index): Term | null {
    return this.#state.log.term(index);
  }

  /** Returns the configuration in effect at `index`, or null if the index is outside the log. */
  configAt(index: Index): Config | null {
    return index > this.#state.log.last ? null : this.#state.configs.at(index);
  }

  /** Returns the metadata for a snapshot at `index`, or null if the index is outside the log. */
  markAt(index: Index): SnapshotMark | null {
    const term = this.term(index);
    const config = this.configAt(index);
    return term === null || config === null ? null : { index, term, config };
  }

  /**
   * The latest configuration that cannot be reverted: the committed one or, before the first
   * election, the bootstrap configuration. Null if the log has neither.
   */
  get settledConfig(): Config | null {
    return this.configAt(Math.max(this.#state.commit, 1));
  }

  /** Milliseconds since the last message from a leader; 0 on the leader, Infinity if none came. */
  leaderContactAge(now: number): number {
    const { role, contact } = this.#state;
    if (role.kind === 'leader') return 0;
    readPulses(this.#state);
    return contact.heardFrom === null ? Number.POSITIVE_INFINITY : now - contact.heardMs;
  }

  /** Whether the leader may serve reads without contacting a quorum; see lease.ts. */
  leaseValid(now: number): boolean {
    readPulses(this.#state);
    return leaseValid(this.#state, now);
  }

  get currentTerm(): Term {
    return this.#state.term;
  }

  /** This node's role. A follower that is not a voter is reported as a learner. */
  get role(): Role {
    return roleOf(this.#state);
  }

  /** Index of the last log entry, which may not be durable yet. */
  get last(): Index {
    return this.#state.log.last;
  }

  /** Index of the first entry in the log. */
  get first(): Index {
    return this.#state.log.first;
  }

  /** Returns the memory, in bytes, used by the entries with an index greater than `after`. */
  logBytes(after: Index): number {
    return this.#state.log.bytes(after, this.#state.log.last);
  }

  /** Whether all state changes have been written and are durable. */
  get isSettled(): boolean {
    return this.#state.writes.isSettled;
  }

  /** The id of the current leader, which may be this node; null if unknown. */
  get leader(): NodeId | null {
    return this.#state.leader;
  }

  get commit(): Index {
    return this.#state.commit;
  }

  /** The current configuration, which may not be committed yet. */
  get config(): Config {
    return this.#state.config;
  }

  status(): RaftStatus {
    return statusOf(this.#state);
  }
}

export type {
  ConfigProposal,
  PeerStatus,
  Proposal,
  RaftOptions,
  RaftStatus,
  Restored,
  TransferOutcome,
};
