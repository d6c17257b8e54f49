/**
 * Replicates the pages of a large commit beside the volume's other transactions. They enter the log
 * of their database as a transaction that stays open, so only its last entry needs a place in the
 * volume's order. A temporary file keeps them, because a new leader discards that transaction.
 */

import { Spool } from '../../base/disk/spool.ts';
import { must } from '../../base/pure/assert.ts';
import { NO_BYTES } from '../../base/pure/bytes.ts';
import { QuorliteError } from '../../base/pure/errors.ts';
import { hexadecimal } from '../../base/pure/prng.ts';
import type { SpooledBytes } from '../../base/pure/spooled.ts';
import { markHandled } from '../../base/system/failures.ts';
import type { Scope } from '../../base/system/scope.ts';
import { within } from '../../base/system/waiting.ts';
import { isAligned } from '../../cluster/catalog/records.ts';
import { type CommitPart, persist, type TenureParts, type VolumeGroup } from './group.ts';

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

/** One large commit. Call `add` for each part, and then `commit` or `discard`. */
export class StagedCommit {
  readonly #parts: TenureParts;
  readonly #scope: Scope;
  readonly #spool: Spool;
  /** Each part stays in memory until it is first sent. */
  readonly #pages: (Uint8Array | SpooledBytes)[] = [];
  /** How many of them the current attempt has replicated. */
  #sent = 0;
  #isDecided = false;
  /** How many calls of `shorten` wait. */
  #waiting = 0;
  #changedAt: number;
  #change = Promise.withResolvers<void>();
  readonly #done: Promise<void>;

  constructor(parts: TenureParts, { group, scope }: StagedCommitOptions) {
    const { disk, directory, random } = parts.node.uploads;
    this.#scope = scope.child();
    this.#parts = { ...parts, signal: this.#scope.signal };
    this.#spool = new Spool(disk, `${directory}/upload-${hexadecimal(random, 16)}-commit`);
    this.#changedAt = parts.clock.now();
    this.#scope.onStop(() => this.#onChange());
    this.#done = this.#run(group, scope);
    markHandled(this.#done);
  }

  /** Takes pages in the form of `PagePart.pages`. */
  add(pages: Uint8Array): void {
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

  /** Resolves when a majority has the commit. */
  commit(): Promise<void> {
    this.#isDecided = true;
    this.#onChange();
    return this.#done;
  }

  discard(): void {
    this.#scope.stop(new Error('the staged pages were discarded'));
  }

  async #run(opening: Promise<VolumeGroup>, tenure: Scope): Promise<void> {
    using _spool = this.#spool;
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
    while (!this.#isDecided || this.#sent < this.#pages.length) {
      this.#scope.signal.throwIfAborted();
      if (this.#mustGiveWay(group))
        throw new QuorliteError('transaction-ended', 'the staged pages were discarded');
      if (this.#sent === this.#pages.length) await this.#nextChange();
      else {
        yield { pages: await this.#nextPages(), isLast: false };
        this.#sent++;
        this.#onChange();
      }
    }
    this.#scope.signal.throwIfAborted();
    yield { pages: NO_BYTES, isLast: true };
  }

  async #nextPages(): Promise<Uint8Array> {
    const pages = must(this.#pages[this.#sent], () => `No part follows the first ${this.#sent}`);
    if ('release' in pages) return pages.read();
    this.#pages[this.#sent] = await persist(this.#parts, () =>
      Promise.resolve(this.#spool.add(pages)),
    );
    return pages;
  }

  /**
   * The open transaction keeps new headers out of the log. A rename waits for its header, and the
   * commit may in turn wait for that rename.
   */
  #mustGiveWay({ id }: VolumeGroup): boolean {
    if (this.#isDecided) return false;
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
