/**
 * Reads a share of the archive's objects after each listing. An altered object counts as missing
 * from then on, so the writer's next check repairs both in the same way.
 *
 * A *pass* goes through the objects in the order of their names' hashes. So its position is one
 * number, each share has all kinds of objects, and new objects cannot keep the pass from ending.
 */

import { crc32 } from 'node:zlib';

import { hasCode, messageOf } from '../../../base/pure/errors.ts';
import type { Scope } from '../../../base/system/scope.ts';
import { Pace } from '../../../database/history/pace.ts';
import { numbered } from '../encrypted-store.ts';
import type { Inventory } from '../inventory.ts';
import type { LogWriter } from '../log-writer.ts';
import { keepSpare } from '../spares.ts';
import { RefusedObject } from '../store-errors.ts';
import { examineObject } from './examine.ts';
import { type PassProgress, readProgress, writeProgress } from './progress.ts';

const HASHES = 2 ** 32;

/** The progress is stored after so many shares. A bucket may keep each version of the object. */
const SHARES_PER_SAVE = 10;

/** The next pass finds any further suspect again. */
const STORED_SUSPECTS_MAX = 1000;

/** After so many failed reads, the keys must show that the store itself still works. */
const FAILED_MAX = 100;

/** One share tries so many objects again whose reading has failed. They take turns. */
const RETRIED_MAX = 100;

/** An object is reported when the store has refused it in so many shares in a row. */
const FAILURES_MIN = 3;

/** It counts as altered if the store then refuses it so often, and gives the keys each time. */
const REFUSALS_MIN = 5;

/** Lasts as long as one writer. */
export class ArchiveScrubber {
  readonly #log: LogWriter;
  readonly #scope: Scope;
  /** The objects that the next share reads out of turn, and how often that has failed. */
  readonly #suspects = new Map<string, number>();
  #progress: PassProgress | null = null;
  #failure = '';
  /** Whether a pass has reached its end, and only lacks the suspects. */
  #awaitsSuspects = false;
  /** The objects whose spares were checked during this pass. */
  #spared: readonly string[] = [];
  #sharesUntilSave = 0;

  constructor(log: LogWriter, scope: Scope) {
    this.#log = log;
    this.#scope = scope;
  }

  /** When the last whole pass ended. Null if none has, or that is not known yet. */
  get passedMs(): number | null {
    return this.#progress?.passedMs ?? null;
  }

  /** Whether all suspects have been read, also those of the previous writer. */
  get isSettled(): boolean {
    return this.#progress !== null && this.#suspects.size === 0;
  }

  /** Names an object that the store lists, but refuses to return. Null if there is none. */
  get problem(): string | null {
    for (const [name, failures] of this.#suspects)
      if (failures >= FAILURES_MIN) return `the object ${name} cannot be read: ${this.#failure}`;
    return null;
  }

  suspect(names: Iterable<string>): void {
    for (const name of names) if (!this.#suspects.has(name)) this.#suspects.set(name, 0);
  }

  /** Reads the suspects, and the next `fraction` of all objects. @throws {QuorliteError} */
  async readShare(inventory: Inventory, fraction: number): Promise<void> {
    const { store } = this.#log.output;
    const before = this.#progress ?? (await this.#resume());
    const end = Math.min(HASHES, before.position + Math.ceil(fraction * HASHES));
    const pace = new Pace(this.#scope.clock, this.#scope.signal);
    // Nothing can be read without the keys, so they are in every share.
    const names = new Set([store.keys.name, ...this.#dueSuspects()]);
    for (const name of inventory.needed(this.#log)) {
      const hash = crc32(name);
      if (before.position <= hash && hash < end && !this.#suspects.has(name)) names.add(name);
      if (pace.isDue) await pace.pause();
    }
    await this.#read(names);
    const hasReachedEnd = end === HASHES || this.#awaitsSuspects;
    const hasPassed = hasReachedEnd && this.#suspects.size === 0;
    this.#awaitsSuspects = hasReachedEnd && !hasPassed;
    const progress = {
      position: end % HASHES,
      passedMs: hasPassed ? Math.floor(this.#scope.clock.calendar()) : before.passedMs,
      suspects: [...store.altered, ...this.#suspects.keys()].slice(0, STORED_SUSPECTS_MAX),
    };
    this.#progress = progress;
    this.#sharesUntilSave--;
    const isFirstPass = hasPassed && before.passedMs === null;
    if (isFirstPass || progress.suspects.join() !== before.suspects.join())
      this.#sharesUntilSave = 0;
    if (this.#sharesUntilSave <= 0) await this.#save(progress);
    if (end === HASHES) this.#spared = [];
    await this.#keepSpares();
  }

  async #keepSpares(): Promise<void> {
    const { output, summarized } = this.#log;
    const names = [output.store.keys.name];
    if (summarized > 0) names.push(numbered('index', summarized));
    for (const name of names) {
      this.#scope.signal.throwIfAborted();
      if (!this.#spared.includes(name)) await keepSpare(output.store, name);
    }
    this.#spared = names;
  }

  async #save(progress: PassProgress): Promise<void> {
    this.#scope.signal.throwIfAborted();
    await writeProgress(this.#log.output, progress);
    this.#sharesUntilSave = SHARES_PER_SAVE;
  }

  async #resume(): Promise<PassProgress> {
    const progress = await readProgress(this.#log.output.store);
    this.suspect(progress.suspects);
    this.#progress = progress;
    return progress;
  }

  #dueSuspects(): string[] {
    const unread: string[] = [];
    const failed: string[] = [];
    for (const [name, failures] of this.#suspects) (failures === 0 ? unread : failed).push(name);
    return [...unread, ...failed.slice(0, RETRIED_MAX)];
  }

  /** Reads one object at a time. One that the store refuses holds up no other. */
  async #read(names: Iterable<string>): Promise<void> {
    const { store } = this.#log.output;
    let failed = 0;
    for (const name of names) {
      const outcome = await this.#examine(name);
      const failures = (this.#suspects.get(name) ?? 0) + 1;
      this.#suspects.delete(name);
      if (outcome === 'read' || store.altered.has(name)) continue;
      this.#suspects.set(name, failures);
      if (failures >= FAILURES_MIN && (await this.#isRefusedAlone(name))) {
        store.noteAltered(name);
        this.#suspects.delete(name);
      }
      failed++;
      if (failed % FAILED_MAX === 0) await examineObject(store, store.keys.name);
    }
  }

  /** A late answer does not count: a new upload is no remedy for a slow link, or for throttling. */
  async #isRefusedAlone(name: string): Promise<boolean> {
    for (let refusals = 0; refusals < REFUSALS_MIN; refusals++) {
      if ((await this.#examine(name)) !== 'refused') return false;
      if ((await this.#examine(this.#log.output.store.keys.name)) !== 'read') return false;
    }
    return true;
  }

  async #examine(name: string): Promise<'read' | 'refused' | 'late'> {
    this.#scope.signal.throwIfAborted();
    try {
      await examineObject(this.#log.output.store, name);
      return 'read';
    } catch (error) {
      if (!hasCode(error, 'disk')) throw error;
      this.#failure = messageOf(error);
      return error instanceof RefusedObject ? 'refused' : 'late';
    }
  }
}
