import type { Incarnation } from '../../../base/pure/ids.ts';
import type { Config, Member } from '../../raft/config.ts';

/**
 * Tracks the current and removed cluster members that this node has seen. Uncommitted
 * configurations are ignored, because they may be rolled back.
 */
export class Roster {
  readonly #self: Incarnation;
  /** The members whose removal is committed, each identified by its data directory's random id. */
  readonly removed: Set<Incarnation> = new Set();
  /** Whether a peer has reported that this node was removed. */
  #isRefused = false;
  /** Whether this node had the role `leaving` in the first configuration that it saw. */
  #beganLeaving: boolean | null = null;
  #sawDismissal = false;
  #members: readonly Member[] = [];
  #gone: readonly Member[] = [];

  constructor(self: Incarnation) {
    this.#self = self;
  }

  /** The members of the latest committed configuration that this node has seen. */
  get members(): readonly Member[] {
    return this.#members;
  }

  /**
   * The current members, plus those removed since the last call of `forget`. The node stays
   * connected to recently removed members, so that they learn of their removal.
   */
  get all(): readonly Member[] {
    return [...this.#members, ...this.#gone];
  }

  forget(): void {
    this.#gone = [];
  }

  /** Whether this node was taken out of the cluster. */
  get isOut(): boolean {
    return this.#isRefused || this.removed.has(this.#self);
  }

  /** Whether the removal of this node began while this process was in contact with the leader. */
  get sawDismissal(): boolean {
    return this.#sawDismissal;
  }

  /** Records this node's role in the newest configuration, which need not be committed. */
  noteOwnRole({ members }: Config): void {
    const isLeaving = members.some(
      (one) => one.incarnation === this.#self && one.role === 'leaving',
    );
    this.#beganLeaving ??= isLeaving;
    this.#sawDismissal ||= isLeaving && !this.#beganLeaving;
  }

  /** Records the latest committed configuration; null if there is none yet. */
  note(settled: Config | null): void {
    if (settled === null) return;
    const before = this.#members;
    const { departed = [] } = settled;
    for (const { incarnation } of [...before, ...departed]) this.removed.add(incarnation);
    for (const { incarnation } of settled.members) this.removed.delete(incarnation);
    const gone = before.filter(({ incarnation }) => this.removed.has(incarnation));
    this.#gone = [...this.#gone, ...gone];
    this.#members = settled.members;
  }

  onRefused(): void {
    this.#isRefused = true;
  }
}
