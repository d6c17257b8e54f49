/**
 * Claims a tenure, decides when its holder must stop, and resigns it. The caller decides when to
 * claim, and ends its own work. Safety depends on none of this: `Tenure` fences the databases.
 *
 * - Each subject is in `Watch.claimed` before the request is sent. Otherwise the catalog's leader
 *   could vacate the tenure as soon as it begins.
 * - A resignation may fail. The leader then vacates the tenure when it next asks this node.
 */

import { QuorliteError } from '../../base/pure/errors.ts';
import { defaultCutOffMs } from '../../base/pure/silence.ts';
import { isOperational, isTransient } from '../../base/system/failures.ts';
import type { ReplicatedDatabase } from '../../database/requests/replicated-database.ts';
import type { Change } from '../catalog/ask.ts';
import { holdingOfSubject } from '../catalog/holdings.ts';
import { resign, type TenureSubject } from '../catalog/tenures.ts';
import { type Parts, STEP_MS } from './parts.ts';
import { Tenure } from './tenure.ts';
import type { Watch } from './watch.ts';

/** How often a holder calls `check`. The leader and the disk change without an event. */
export const TENURE_CHECK_MS = 250;

/** How long a node that gives a tenure up tries to tell the others. */
const RESIGN_MS = 1000;

const HANGING_DISK = 'the disk of its node hangs';
const NO_MAJORITY = 'its node has lost the majority';

/** What a `HeldTenure` works with. */
export interface HeldTenureParts extends Parts {
  readonly catalog: Pick<ReplicatedDatabase, 'leader'>;
  readonly watch: Watch;
}

/** What to hold, and how to give it up. */
export interface HeldTenureOptions {
  /** The application, or volumes that are held together. */
  readonly subjects: readonly TenureSubject[];
  /** How long the holder goes on without a majority. With null, it follows the election timeout. */
  readonly cutOffMs: number | null;
  /** Whether this node's disk hangs while the cluster could go on without the node. */
  readonly isDiskHanging: () => boolean;
  /** Whether such a disk ends the tenure at once, or counts as time without a majority. */
  readonly onHangingDisk: 'resign' | 'cut off';
  /**
   * An `immediate` resignation waits for nothing, so the leader may vacate the tenure first.
   * A `confirmed` one keeps the claim until this node's catalog shows the end. The catalog then
   * notes a holder as lost only if it was cut off, has stopped, or has failed to resign.
   */
  readonly resignation: 'immediate' | 'confirmed';
}

/** This node's claim of the application or of volumes. A node has one per subject at a time. */
export class HeldTenure {
  readonly #parts: HeldTenureParts;
  readonly #options: HeldTenureOptions;
  #request: Promise<unknown> = Promise.resolve();
  #tenure: Tenure | null = null;
  /** When `check` noticed the loss of the majority, so that an earlier pause does not count. */
  #lostAt: number | null = null;
  #isCutOff = false;

  constructor(parts: HeldTenureParts, options: HeldTenureOptions) {
    this.#parts = parts;
    this.#options = options;
  }

  /** The latest tenure that `claim` has begun. This node's catalog may not have it yet. */
  get tenure(): Tenure | null {
    return this.#tenure;
  }

  /**
   * Sends `changes`, whose last one returns the new tenure as `term`. Returns null if it returns no
   * row. With any outcome, the subjects stay claimed until `resign` or `withdraw`.
   */
  claim(changes: readonly Change[]): Promise<Tenure | null> {
    for (const subject of this.#options.subjects) this.#parts.watch.claimed.add(subject);
    const request = this.#send(changes);
    this.#request = request;
    return request;
  }

  /** Returns why the holder must stop, or null. The holder calls `resign` when it has stopped. */
  check(): QuorliteError | null {
    const { catalog, clock, node, scope } = this.#parts;
    const { cutOffMs, isDiskHanging, onHangingDisk } = this.#options;
    const refusal = node.writeBarrier.refusal();
    if (refusal !== null) return refusal;
    const hangs = isDiskHanging();
    if (hangs && onHangingDisk === 'resign') {
      // The next tenure must not wait for a process that may be stuck in the disk.
      scope.spawn(this.resign());
      return new QuorliteError('no-leader', HANGING_DISK);
    }
    if (catalog.leader() !== null && !hangs && !this.#missesCatalog) {
      this.resetCutOff();
      return null;
    }
    this.#lostAt ??= clock.now();
    if (clock.now() - this.#lostAt < (cutOffMs ?? defaultCutOffMs(node))) return null;
    this.#isCutOff = true;
    return new QuorliteError('no-leader', hangs ? HANGING_DISK : NO_MAJORITY);
  }

  /** Forgets the time without a majority so far. */
  resetCutOff(): void {
    this.#lostAt = null;
    this.#isCutOff = false;
  }

  /** Whether a full disk keeps this node from learning that its tenure has ended. */
  get #missesCatalog(): boolean {
    const { host, opened } = this.#parts.node;
    const { replica } = host.requests;
    if (replica === undefined || host.config.members.length === 1) return false;
    return replica.room.isShort || opened.storage.journal.isStarved;
  }

  /** Lets other nodes take over. Never rejects. */
  async resign(): Promise<void> {
    if (!this.#options.subjects.some((subject) => this.#parts.watch.claimed.has(subject))) return;
    if (this.#options.resignation === 'immediate') await this.#resignImmediately();
    else await this.#resignAndConfirm();
  }

  /** Ends the claim without a change of the catalog. */
  withdraw(): void {
    for (const subject of this.#options.subjects) this.#parts.watch.claimed.delete(subject);
  }

  async #send(changes: readonly Change[]): Promise<Tenure | null> {
    const [row] = (await this.#parts.table.change(changes, STEP_MS)).rows;
    if (row === undefined) return null;
    this.#tenure = new Tenure(this.#parts, Number(row['term']), this.#options.subjects);
    return this.#tenure;
  }

  async #resignImmediately(): Promise<void> {
    const { agent, scope } = this.#parts;
    const { subjects } = this.#options;
    this.withdraw();
    // A request whose answer was lost may have begun a tenure that only the catalog shows.
    const shown = subjects.map((subject) => holdingOfSubject(agent.catalog, subject).term);
    const latest = Math.max(this.#tenure?.number ?? 0, ...shown);
    await this.#sendResignation(latest).catch(scope.tolerate(isTransient));
  }

  async #resignAndConfirm(): Promise<void> {
    const { agent, scope } = this.#parts;
    await this.#request.catch(scope.tolerate(isOperational));
    const tenure = this.#tenure;
    if (tenure !== null && !scope.isStopped && !this.#isCutOff) {
      const resigning = this.#sendResignation(tenure.number);
      if (await scope.succeeds(resigning, isOperational))
        await agent.until((catalog) => tenure.isOver(catalog), RESIGN_MS);
    }
    this.withdraw();
  }

  #sendResignation(number: number): Promise<unknown> {
    const { node, table } = this.#parts;
    const { subjects } = this.#options;
    const changes = subjects.flatMap((subject) => resign({ subject, number }, node.id));
    return table.change(changes, RESIGN_MS);
  }
}
