/**
 * Limits what a volume with `fsync` can lose. While its backlog is old or long, its calls wait as
 * with `strict`. A full queue would stop them too, but much later, and together with all reads.
 */

import type { Alarm, Scope } from '../../base/system/scope.ts';
import type { WaitMode, WaitRule } from '../core/wait-rule.ts';
import type { VolumeQueue } from './queue.ts';

/** A healthy cluster stores a change much sooner. */
const OVERDUE_MS = 1000;

/** Each of these takes a round, for which a sync or an answer would wait. */
const TRANSACTIONS_MAX = 8;

/** How often the age of a backlog is checked. */
const CHECK_MS = 100;

/** Says which calls of a tenure wait now. */
export class WaitControl {
  /** Called when `mode` changes. The mount sets it. */
  onMode: (mode: WaitMode) => void = () => {};
  readonly #queue: Pick<VolumeQueue, 'backlog' | 'newest'>;
  readonly #scope: Scope;
  readonly #nextCheck: Alarm;
  #rule: WaitRule = 'strict';
  #mode: WaitMode = 'strict';
  #isSuspended = false;

  constructor(queue: Pick<VolumeQueue, 'backlog' | 'newest'>, scope: Scope) {
    this.#queue = queue;
    this.#scope = scope;
    this.#nextCheck = scope.alarm(() => this.check());
  }

  get mode(): WaitMode {
    return this.#mode;
  }

  /** The rule whose promise holds now. */
  get rule(): WaitRule {
    return this.#rule;
  }

  /** Call it before the first message of a core. */
  start(rule: WaitRule): void {
    this.#rule = rule;
    this.#enter(rule === 'fsync' && this.#isSuspended ? 'strict' : rule);
  }

  /** Ends `fsync` for the rest of the tenure. */
  becomeStrict(): void {
    if (this.rule === 'fsync') this.start('strict');
  }

  /** While `isSuspended`, a volume with `fsync` is strict. Its promise stays that of `fsync`. */
  suspend(isSuspended: boolean): void {
    this.#isSuspended = isSuspended;
    this.check();
  }

  /** Call it when the backlog may have grown or shrunk. */
  check(): void {
    if (this.rule !== 'fsync') return;
    if (this.#isSuspended) return this.#enter('strict');
    const { ageMs, transactions } = this.#queue.backlog;
    this.#enter(ageMs >= OVERDUE_MS || transactions > TRANSACTIONS_MAX ? 'behind' : 'fsync');
    if (this.#queue.newest !== null) this.#nextCheck.set(CHECK_MS);
  }

  #enter(mode: WaitMode): void {
    if (mode === this.#mode || this.#scope.isStopped) return;
    this.#mode = mode;
    try {
      this.onMode(mode);
    } catch (error) {
      this.#scope.stop(error);
    }
  }
}
