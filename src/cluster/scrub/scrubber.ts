/**
 * Reads again, slowly, all that this node has stored. A *pass* only finds suspects, so no repair
 * and no other node holds it up. `RepairQueue` confirms and repairs them.
 */

import type { Disk } from '../../base/disk/disk.ts';
import { readWhatIsLeft } from '../../base/disk/read-part.ts';
import { replaceFileSoon } from '../../base/disk/replace-file.ts';
import { runTask } from '../../base/disk/task.ts';
import type { Scope } from '../../base/system/scope.ts';
import { Serial } from '../../base/system/serial.ts';
import type { ScrubSettings } from '../local/node-options.ts';
import type { ScrubKind } from './kind.ts';
import { type LeftOutItem, ScrubPass } from './pass.ts';
import { RepairQueue } from './repair-queue.ts';
import { DAMAGE_STATES, damageStateOf, type ScrubReport } from './report.ts';
import {
  decodeScrubState,
  encodeScrubState,
  type PassCursor,
  type ScrubState,
} from './state-file.ts';

/** The rest after a pass is so many times its length, and at most a day. */
const REST_FACTOR = 4;
const REST_MS_MAX = 86_400_000;

/** A node that has just started has more urgent work for this long. */
const START_MS = 15_000;

/**
 * A restart repeats a pass from the place that was last saved. Saves wear the disk, so their pause
 * doubles up to the maximum once the node has run steadily. A short run still makes progress.
 */
const SAVE_MS = 10_000;
const SAVE_MS_MAX = 600_000;
const STEADY_MS = 60_000;

/** With more suspected items, their changes are stored together, once in `SAVE_MS`. */
const SAVED_SINGLY_MAX = 100;

/** A report has at most so many cases of damage. */
const LISTED_MAX = 20;

/** What a `Scrubber` works with. */
export interface ScrubberParts {
  readonly scope: Scope;
  readonly disk: Disk;
  /** The node's data directory. */
  readonly dataPath: string;
  readonly settings: ScrubSettings;
  readonly kinds: readonly ScrubKind[];
  /** Whether the node knows its databases, so that the kinds list all items. */
  readonly isReady: () => boolean;
  readonly isDiskSick: () => boolean;
}

/** Runs the passes of one node, until its scope stops. */
export class Scrubber {
  readonly repairs: RepairQueue;
  readonly #parts: ScrubberParts;
  readonly #path: string;
  readonly #startedAt: number;
  readonly #saves = new Serial();
  readonly #stopping = { cancelled: false };
  readonly #totals = { passes: 0, readBytes: 0 };
  /** The scope of the slow pass that runs, or is planned. */
  #slow: Scope;
  #fast: Promise<string | null> | null = null;
  #cursor: PassCursor | null;
  #last: ScrubState['last'];
  #problem: string | null = null;
  #leftOut: readonly LeftOutItem[] = [];

  constructor(parts: ScrubberParts) {
    const { scope, disk, dataPath, kinds, settings } = parts;
    this.#parts = parts;
    this.#startedAt = scope.clock.now();
    this.#path = `${dataPath}/scrub.json`;
    const lateSave = scope.alarm(() => scope.spawn(this.#save()));
    this.repairs = new RepairQueue(scope, async () => {
      if (this.repairs.size > SAVED_SINGLY_MAX) lateSave.set(SAVE_MS);
      else await this.#save();
    });
    scope.onStop(() => (this.#stopping.cancelled = true));
    const stored = decodeScrubState(readWhatIsLeft(disk, this.#path));
    this.#cursor = stored?.cursor ?? null;
    this.#last = stored?.last ?? null;
    for (const suspicion of stored?.suspicions ?? []) {
      const kind = kinds.find(({ name }) => name === suspicion.kind);
      if (kind !== undefined) this.repairs.resume(kind, suspicion);
    }
    this.#slow = this.#plan(Math.max(Math.min(START_MS, settings.pauseMs), this.#restLeftMs()));
  }

  get report(): ScrubReport {
    const byState = Object.groupBy(this.repairs.damage, damageStateOf);
    const { lost = [], damaged = [], past = [] } = byState;
    return {
      bytesPerSecond: this.#parts.settings.bytesPerSecond,
      lastPassAgeMs: this.#last && this.#ageOf(this.#last.endedMs),
      problem: this.#problem,
      ...this.#totals,
      repairs: this.repairs.repairs,
      suspected: this.repairs.size,
      counts: { lost: lost.length, damaged: damaged.length, past: past.length },
      damage: DAMAGE_STATES.flatMap((state) => byState[state] ?? []).slice(0, LISTED_MAX),
    };
  }

  /**
   * Makes a pass at full speed, or joins one, and tries each repair. Resolves with why something
   * was not checked, or null. `repairs.damage` has the rest. @throws {QuorliteError} `stopping`
   */
  checkNow(): Promise<string | null> {
    this.#slow.stop();
    this.#fast ??= this.#runFast().finally(() => (this.#fast = null));
    return this.#fast;
  }

  /** Continues a `checkNow` that has not resolved with null. It reads only what was left out. */
  async checkRest(): Promise<string | null> {
    const pass = this.#makePass(this.#parts.scope, Infinity, null);
    await pass.runOn(this.#leftOut);
    this.#leftOut = pass.leftOut;
    return (await this.repairs.attemptNow('unconfirmed')) ?? this.#uncheckedReason();
  }

  /** An item counts as checked if known damage to its group explains why it cannot be read. */
  #uncheckedReason(): string | null {
    const damaged = new Set(this.repairs.damage.map(({ group }) => group));
    const unchecked = this.#leftOut.find(
      ({ kind, item }) => !damaged.has(kind.describe(item).group),
    );
    return unchecked?.problem ?? null;
  }

  #makePass(scope: Scope, bytesPerSecond: number, cursor: PassCursor | null): ScrubPass {
    const onRead = (bytes: number): void => void (this.#totals.readBytes += bytes);
    const parts = { ...this.#parts, scope, repairs: this.repairs, bytesPerSecond, onRead };
    return new ScrubPass(parts, cursor);
  }

  async #runFast(): Promise<string | null> {
    using scope = this.#parts.scope.child();
    this.#cursor = null;
    const { cost } = await this.#runPass(scope, Infinity);
    const failure = await this.repairs.attemptNow('all');
    this.#slow = this.#plan(this.#restMsAfter(cost));
    return failure ?? this.#uncheckedReason();
  }

  #plan(delayMs: number): Scope {
    const { bytesPerSecond } = this.#parts.settings;
    const scope = this.#parts.scope.child();
    const run = async (): Promise<void> => {
      const { cost } = await this.#runPass(scope, bytesPerSecond);
      scope.signal.throwIfAborted();
      scope.stop();
      this.#slow = this.#plan(this.#restMsAfter(cost));
    };
    if (bytesPerSecond > 0) scope.after(delayMs, () => scope.spawn(run()));
    return scope;
  }

  async #runPass(scope: Scope, bytesPerSecond: number): Promise<PassCursor> {
    while (!this.#parts.isReady() && !scope.isStopped) await scope.sleep(1000);
    const pass = this.#makePass(scope, bytesPerSecond, this.#cursor);
    using saving = scope.child();
    let savedAt = scope.clock.now();
    saving.every(SAVE_MS, () => {
      this.#cursor = pass.cursor;
      const pauseMs = Math.min(SAVE_MS_MAX, savedAt - this.#startedAt - STEADY_MS);
      if (!this.#saves.isIdle || scope.clock.now() - savedAt < pauseMs) return;
      savedAt = scope.clock.now();
      scope.spawn(this.#save());
    });
    await pass.run();
    const { cost, problem } = pass.cursor;
    this.#cursor = null;
    this.#problem = problem;
    this.#leftOut = pass.leftOut;
    if (problem === null) {
      this.#last = { endedMs: Math.floor(scope.clock.calendar()), cost };
      this.#totals.passes++;
    }
    scope.spawn(this.#save());
    return pass.cursor;
  }

  #restLeftMs(): number {
    if (this.#last === null || this.#cursor !== null) return 0;
    return this.#restMsAfter(this.#last.cost) - this.#ageOf(this.#last.endedMs);
  }

  #restMsAfter(cost: number): number {
    const { bytesPerSecond, pauseMs } = this.#parts.settings;
    return Math.max(pauseMs, Math.min(REST_MS_MAX, (REST_FACTOR * 1000 * cost) / bytesPerSecond));
  }

  /** The cluster's time may have stepped back. */
  #ageOf(stampMs: number): number {
    return Math.max(0, Math.floor(this.#parts.scope.clock.calendar()) - stampMs);
  }

  /** A failure is only logged, because the end of each pass writes the file again. */
  #save(): Promise<void> {
    const { disk, scope } = this.#parts;
    const write = (done: () => void): void => {
      const state = { cursor: this.#cursor, last: this.#last, suspicions: this.repairs.stored };
      const task = replaceFileSoon(disk, this.#path, encodeScrubState(state));
      runTask(task, this.#stopping, ({ error }) => {
        if (error !== null)
          scope.logger.warn?.('Cannot update scrub.json', { reason: error.message });
        done();
      });
    };
    return this.#saves.run(() => new Promise<void>(write));
  }
}
