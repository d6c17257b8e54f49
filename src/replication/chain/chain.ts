import type { NodeId } from '../../base/pure/ids.ts';
import type { Random } from '../../base/pure/prng.ts';
import { EMPTY_CONFIG } from '../raft/config-codec.ts';
import type { Config, Member } from '../raft/config.ts';
import type { Effects, Role, SnapshotMark } from '../raft/effects.ts';
import type { Entry, Index, Term } from '../raft/entry.ts';
import type { Accepted, Refused } from '../raft/proposals.ts';
import type { Fitness, Restored } from '../raft/state.ts';
import type { RaftStatus } from '../raft/status.ts';
import { deadline, takeEffects } from './drain.ts';
import { adoptLayout, append } from './epoch.ts';
import { idsOf, includes, isShort, type Layout } from './layout.ts';
import type { ChainMessage } from './message.ts';
import { isReadable, registerRead } from './reads.ts';
import { type ChainReport, isBlocked, reportOf, statusOf } from './report.ts';
import type { ChainSettings } from './settings.ts';
import { compact, markAt, receiveSnapshot } from './snapshot.ts';
import { ChainState } from './state.ts';
import { step } from './step.ts';

/** The reason why a chain node currently rejects proposals. */
export type ChainRefusal = 'not-leader' | 'transferring' | 'overloaded' | 'short-chain';

/**
 * Implements chain replication with apportioned queries (CRAQ) on one node; see
 * docs/reference/craq.md.
 *
 * Like `Raft`, this class does no I/O itself, but tells its caller what to store and send. The same
 * calling code works with both classes. The first node of the chain (the head) corresponds to the
 * Raft leader, and the chain's epoch to the Raft term. Methods without a comment are documented in
 * `Raft`.
 */
export class Chain {
  readonly protocol = 'chain';
  readonly #state: ChainState;
  #cluster: readonly Member[] = [];

  constructor(settings: ChainSettings, restored: Restored, random: Random, now: number) {
    this.#state = new ChainState(settings, restored, { random, now });
  }

  /** Sets the layout, which lists the chain's nodes in order. `cluster` has their addresses. */
  setLayout(layout: Layout, cluster: readonly Member[], now: number): void {
    const state = this.#state;
    const known = state.layout?.revision ?? 0;
    if (layout.revision < known || (layout.revision === known && cluster === this.#cluster)) return;
    this.#cluster = cluster;
    const { order, joining } = layout;
    const members = cluster.filter((one) => includes(order, one) || includes(joining, one));
    state.config = { ...EMPTY_CONFIG, voters: idsOf(order), learners: idsOf(joining), members };
    if (layout.revision === known) return;
    state.now = now;
    adoptLayout(state, layout);
    for (const message of state.early.splice(0)) step(state, message);
  }

  /**
   * Renews this node's read lease, starting at time `sinceMs`. The caller guarantees that the
   * chain's layout was up to date at that time: every earlier change of the layout must already
   * have been passed to `setLayout`.
   */
  confirmLayout(sinceMs: number): void {
    this.#state.confirmedMs = Math.max(this.#state.confirmedMs, sinceMs);
  }

  get layout(): Layout | null {
    return this.#state.layout;
  }

  /** Whether this node is known not to be a member of the chain. False until a layout is known. */
  get isOutside(): boolean {
    const { layout, settings } = this.#state;
    return layout !== null && !includes(layout.order, settings);
  }

  /**
   * Whether this node may serve reads at time `now`. It must be a member of the chain, and its read
   * lease must not have expired.
   */
  isReadable(now: number): boolean {
    return isReadable(this.#state, now);
  }

  /** Returns this node's status report for the coordinator. */
  report(): ChainReport {
    return reportOf(this.#state);
  }

  tick(now: number): void {
    this.#state.now = now;
  }

  step(message: ChainMessage, now: number): void {
    this.#state.now = now;
    step(this.#state, message);
  }

  get refusal(): ChainRefusal | null {
    const { current, layout, fitness, log, commit, settings } = this.#state;
    if (current?.predecessor !== null || layout === null) return 'not-leader';
    if (isShort(layout)) return 'short-chain';
    // Refuse writes if this node's data is wrong or missing (`unfit`), or if the next node in the
    // chain does not respond. Either problem leads to a change of the chain's members. Here,
    // `transferring` means that the caller should retry after that change.
    if (fitness === 'unfit' || isBlocked(this.#state)) return 'transferring';
    return log.bytes(commit, log.last) > settings.uncommittedBytesMax ? 'overloaded' : null;
  }

  propose(payloads: readonly Uint8Array[]): Accepted | Refused<ChainRefusal> {
    const { current, log, epoch } = this.#state;
    const { refusal, leader } = this;
    if (refusal !== null || current === null) {
      return { ok: false, reason: refusal ?? 'not-leader', leader };
    }
    const first = log.last + 1;
    for (const data of payloads) append(this.#state, current, 'normal', data);
    return { ok: true, first, term: epoch };
  }

  /**
   * Requests the log index that this node must apply before it runs a batch of reads. `context`
   * identifies the batch.
   *
   * The caller must first pass the current time to `tick`. With a time from before the reads
   * arrived, an expired read lease could appear to be valid.
   */
  readIndex(context: number): void {
    registerRead(this.#state, context);
  }

  ioDone(ticket: number): void {
    const { writes, log } = this.#state;
    writes.ioDone(ticket);
    log.setDurable(writes.durable);
  }

  applied(index: Index): void {
    this.#state.applied = Math.max(this.#state.applied, index);
  }

  compact(index: Index): void {
    compact(this.#state, index);
  }

  snapshotReceived(mark: SnapshotMark): boolean {
    return receiveSnapshot(this.#state, mark);
  }

  snapshotStatus(peer: NodeId, ok: boolean): void {
    const { place, now, settings } = this.#state;
    place?.links.get(peer)?.onSnapshotEnd(ok ? null : now + settings.retryMs);
  }

  connectionOpened(peer: NodeId): void {
    this.#state.place?.links.get(peer)?.reset();
  }

  connectionClosed(peer: NodeId): void {
    this.#state.place?.links.get(peer)?.reset();
  }

  setFitness(fitness: Fitness): void {
    this.#state.fitness = fitness;
  }

  takeEffects(): Effects<ChainMessage> | null {
    const effects = takeEffects(this.#state);
    this.#state.log.forgetLongRange();
    return effects;
  }

  deadline(): number {
    return deadline(this.#state);
  }

  entries(after: Index, through: Index): readonly Entry[] {
    const entries = this.#state.log.entries(after, through);
    this.#state.log.forgetLongRange();
    return entries;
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

  term(index: Index): Term | null {
    return this.#state.log.term(index);
  }

  markAt(index: Index): SnapshotMark | null {
    return markAt(this.#state, index);
  }

  /**
   * Returns the milliseconds since this node last confirmed that its list of the chain's members is
   * up to date. The method is named after its counterpart in `Raft`.
   */
  leaderContactAge(now: number): number {
    return now - this.#state.confirmedMs;
  }

  logBytes(after: Index): number {
    return this.#state.log.bytes(after, this.last);
  }

  get currentTerm(): Term {
    return this.#state.epoch;
  }

  get role(): Role {
    return this.#state.leadership.role;
  }

  get leader(): NodeId | null {
    return this.#state.leadership.leader;
  }

  get first(): Index {
    return this.#state.log.first;
  }

  get last(): Index {
    return this.#state.log.last;
  }

  /** The last log index that is durable on this node. */
  get durable(): Index {
    return this.#state.writes.durable;
  }

  get commit(): Index {
    return this.#state.commit;
  }

  get isSettled(): boolean {
    return this.#state.writes.isSettled;
  }

  /** The chain as a Raft configuration: members are voters, joining nodes are learners. */
  get config(): Config {
    return this.#state.config;
  }

  status(): RaftStatus {
    return statusOf(this.#state);
  }
}
