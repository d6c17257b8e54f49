/**
 * Replicates the pages of a large commit beside the volume's other transactions. They enter the log
 * of their database as a transaction that stays open, so only its last entry needs a place in the
 * volume's order. A new leader discards that transaction, so each attempt reads the pages from the
 * mount's scratch files. It does so only while the mount keeps them unchanged; see `StagedPages`.
 */

import { must } from '../../base/pure/assert.ts';
import { NO_BYTES } from '../../base/pure/bytes.ts';
import { QuorliteError } from '../../base/pure/errors.ts';
import { markHandled } from '../../base/system/failures.ts';
import type { Scope } from '../../base/system/scope.ts';
import { within } from '../../base/system/waiting.ts';
import { isAligned } from '../../cluster/catalog/records.ts';
import { type CommitPart, persist, type TenureParts, type VolumeGroup } from './group.ts';
import type { LentPart } from './lent-part.ts';

/** A program can die between staging and commit. The transaction is rolled back after this long. */
const IDLE_MS = 60_000;

/** How often a waiting transaction checks whether it must give way. */
const LOOK_MS = 200;

/** What a `StagedCommit` works with. */
export interface StagedCommitOptions {
  /** Resolves when a majority has the earlier messages, on which the pages build. */
  readonly group: Promise<VolumeGroup>;
  /** The tenure's, which a failure stops. */
  readonly scope: Scope;
}

/** One large commit. Call `add` for each part, `finishParts`, and then `commit` or `discard`. */
export class StagedCommit {
  readonly #parts: TenureParts;
  readonly #scope: Scope;
  readonly #pages: LentPart[] = [];
  /** How many of them the current attempt has replicated. */
  #sent = 0;
  /** While the commit is `open`, the program runs, and may change the scratch files. */
  #state: 'staging' | 'open' | 'decided' = 'staging';
  /** How many calls of `shorten` wait. */
  #waiting = 0;
  #changedAt: number;
  #change = Promise.withResolvers<void>();
  readonly #done: Promise<void>;

  constructor(parts: TenureParts, { group, scope }: StagedCommitOptions) {
    this.#scope = scope.child();
    this.#parts = { ...parts, signal: this.#scope.signal };
    this.#changedAt = parts.clock.now();
    this.#scope.onStop(() => this.#onChange());
    this.#done = this.#run(group, scope);
    markHandled(this.#done);
  }

  add(pages: LentPart): void {
    this.#pages.push(pages);
    this.#onChange();
  }

  /** Resolves when a majority lacks at most `partsMax` parts. */
  async shorten(partsMax: number): Promise<void> {
    this.#waiting++;
    while (this.#pages.length - this.#sent > partsMax) {
      this.#scope.signal.throwIfAborted();
      await this.#change.promise;
    }
    this.#waiting--;
  }

  /** Resolves when a majority has all parts. From then on, none is read before `commit`. */
  async finishParts(): Promise<void> {
    await this.shorten(0);
    this.#state = 'open';
  }

  /** Resolves when a majority has the commit. */
  commit(): Promise<void> {
    this.#state = 'decided';
    this.#onChange();
    return this.#done;
  }

  discard(): void {
    this.#scope.stop(new Error('the staged pages were discarded'));
  }

  async #run(opening: Promise<VolumeGroup>, tenure: Scope): Promise<void> {
    try {
      const group = await opening;
      await persist(this.#parts, () => this.#attempt(group));
    } catch (error) {
      if (!this.#scope.isStopped) tenure.stop(error);
      throw error;
    } finally {
      this.#scope.stop();
    }
  }

  async #attempt(group: VolumeGroup): Promise<void> {
    this.#sent = 0;
    while (this.#mustGiveWay(group)) await this.#nextChange();
    await group.tryCommit(this.#partsInOrder(group));
  }

  async *#partsInOrder(group: VolumeGroup): AsyncGenerator<CommitPart> {
    while (this.#state !== 'decided' || this.#sent < this.#pages.length) {
      this.#scope.signal.throwIfAborted();
      if (this.#mustGiveWay(group))
        throw new QuorliteError('transaction-ended', 'the staged pages were discarded');
      if (this.#state === 'open' || this.#sent === this.#pages.length) await this.#nextChange();
      else {
        const part = must(this.#pages[this.#sent], () => `No part follows the first ${this.#sent}`);
        yield { pages: part.read(), isLast: false };
        this.#sent++;
        this.#onChange();
      }
    }
    this.#scope.signal.throwIfAborted();
    yield { pages: NO_BYTES, isLast: true };
  }

  /**
   * The open transaction keeps new headers out of the log. A rename waits for its header, and the
   * commit may in turn wait for that rename.
   */
  #mustGiveWay({ id }: VolumeGroup): boolean {
    if (this.#state === 'decided') return false;
    const { agent, clock } = this.#parts;
    const record = agent.catalog.databases.get(id);
    const isIdle = this.#waiting === 0 && clock.now() - this.#changedAt > IDLE_MS;
    return isIdle || (record !== undefined && !isAligned(record));
  }

  async #nextChange(): Promise<void> {
    await within(this.#parts.clock, LOOK_MS, this.#change.promise);
    this.#wake();
    this.#scope.signal.throwIfAborted();
  }

  #onChange(): void {
    this.#changedAt = this.#parts.clock.now();
    this.#wake();
  }

  #wake(): void {
    this.#change.resolve();
    this.#change = Promise.withResolvers();
  }
}
