import type { Clock, Dating, Timer } from '../../base/pure/clock.ts';
import { messageOf } from '../../base/pure/errors.ts';
import type { Logger } from '../../base/pure/logger.ts';
import { problemsOf } from '../../base/pure/problems/list.ts';
import {
  ABSORBED_MS,
  type Clocks,
  placeStamp,
  type Readings,
  shortened,
  type Stretch,
  timeAgo,
  wasShown,
} from '../../base/pure/readings.ts';
import { Scope } from '../../base/system/scope.ts';
import { timeText } from '../../database/history/moment.ts';
import type { OpenedNode } from '../../replication/host/open-node.ts';
import { type Agreement, AGREED_MS, agreementOf } from './agreement.ts';
import { PeerClocks } from './peer-clocks.ts';
import { loadReadings, saveReadings, STRAYS_MAX, STRETCHES_MAX } from './readings-file.ts';

/** How often the node looks at its clock: while it has a majority, and while it has none. */
const TICK_MS = { agreed: 1000, alone: 100 };

/** The age at which the reading of a peer is renewed. */
const ASK_MS = 3000;

/** How often the readings are synced. A power failure must lose less than `readings.ts` allows. */
const SYNC_MS = 10_000;

/** A smaller change of the wall clock against the monotonic one is left to the next tick. */
const NOTICED_MS = AGREED_MS / 4;

const NO_AGREEMENT: Agreement = { kind: 'none', correctionMs: 0, aheadMs: 0 };

/** The stretch of this process that goes on. */
interface Current {
  readonly fromMs: number;
  toMs: number;
  /** The time minus the monotonic time, at the last reading. */
  aheadMs: number;
  wasAgreed: boolean;
}

/**
 * The time of the cluster: this node's wall clock, unless a majority of the voters has another
 * time. Everything that is stamped or expires uses it. It notes its own jumps; see `readings.ts`.
 */
export class ClusterClock implements Clock, Dating {
  /** The readings that nodes have published in the catalog. */
  published: readonly Readings[] = [];
  /** Called at each tick. */
  onTick: () => void = () => {};
  /** Grows whenever the readings change by more than the passing of time. */
  revision = 0;
  /** How often this process has seen the time jump back, also across its start. */
  stepsBack = 0;
  readonly #own: Clock;
  readonly #logger: Logger;
  #node: { readonly opened: OpenedNode; readonly peers: PeerClocks } | null = null;
  #agreement: Agreement = NO_AGREEMENT;
  /** The wall clock minus the monotonic one, as of the last comparison. */
  #comparedAheadMs = NaN;
  #earlier: readonly Stretch[] = [];
  #current: Current | null = null;
  #strays: Readings['strays'] = [];
  #saved = { revision: 0, at: -Infinity, isUsedSince: false };
  #syncedAt = -Infinity;
  /** The monotonic time at which this process began its readings, and the stretch before them. */
  #start: { readonly at: number; readonly previous: Stretch } | null = null;
  readonly #scope: Scope;

  constructor(own: Clock, logger: Logger) {
    this.#own = own;
    this.#logger = logger;
    this.#scope = new Scope({ clock: own, logger });
  }

  /** Begins to compare and to save. @throws {QuorliteError} `disk` */
  start(opened: OpenedNode): void {
    const agreedMs = (): number | null => {
      const timeMs = this.#read();
      return this.#agreement.kind === 'majority' ? timeMs : null;
    };
    this.#node = { opened, peers: new PeerClocks(opened, agreedMs, () => this.#compare()) };
    const stored = loadReadings(opened.disk, pathOf(opened));
    this.#earlier = stored?.stretches ?? [];
    this.#strays = stored?.strays ?? [];
    const previous = this.#earlier.at(-1);
    if (previous !== undefined) this.#start = { at: this.now(), previous };
    this.#current = null;
    this.#tick();
  }

  stop(): void {
    this.#scope.stop();
    this.#node = null;
  }

  now(): number {
    return this.#own.now();
  }

  after(delayMs: number, fire: () => void): Timer {
    return this.#own.after(delayMs, fire);
  }

  defer(run: () => void): void {
    this.#own.defer(run);
  }

  soon(run: () => void): void {
    this.#own.soon(run);
  }

  calendar(): number {
    const timeMs = this.#read();
    this.#note(timeMs);
    this.#saved.isUsedSince = true;
    return timeMs;
  }

  get correctionMs(): number {
    this.#read();
    return Math.round(this.#agreement.correctionMs);
  }

  get agreement(): Agreement {
    return this.#agreement;
  }

  /** The readings of this node. */
  get readings(): Readings {
    const current =
      this.#current === null ? [] : [[this.#current.fromMs, this.#current.toMs] as const];
    return { stretches: [...this.#earlier, ...current], strays: this.#strays };
  }

  /** All that this node knows about the cluster's time. */
  get clocks(): Clocks {
    const nowMs = this.calendar();
    return { nowMs, readings: [this.readings, ...this.published] };
  }

  /** Returns the time at which a window of `ageMs` begins. Only the node's running time counts. */
  horizonMs(ageMs: number): number {
    const nowMs = this.calendar();
    return Math.min(nowMs - ageMs, timeAgo(this.readings.stretches, ageMs));
  }

  /** Whether a stamp is certainly before the window of `ageMs`. `earlier` are other clusters'. */
  isOlder(stampMs: number, ageMs: number, earlier: readonly Readings[] = []): boolean {
    // Nearly every call ends here. A stamp that was ahead only expires later for it.
    if (Math.abs(this.#read() - stampMs) < ageMs) return false;
    const { nowMs, readings } = this.clocks;
    const clocks = { nowMs, readings: [...readings, ...earlier] };
    return placeStamp({ stampMs }, this.horizonMs(ageMs), clocks) === 'before';
  }

  isExpired(stampMs: number, ageMs: number, earlier?: readonly Readings[]): boolean {
    return this.#agreement.kind !== 'none' && this.isOlder(stampMs, ageMs, earlier);
  }

  noteAhead(stampMs: number): void {
    const { clocks } = this;
    if (this.#agreement.kind === 'none' || wasShown(stampMs, clocks)) return;
    const others = this.#strays.filter(([strayMs]) => Math.abs(strayMs - stampMs) > ABSORBED_MS);
    if (others.length === this.#strays.length) {
      const text = 'A database has a time in the future. It goes on with the present time';
      this.#logger.warn?.(text, { time: timeText(stampMs) });
    }
    this.#strays = [...others, [stampMs, clocks.nowMs] as const].slice(-STRAYS_MAX);
    this.revision++;
  }

  #read(): number {
    const ownMs = this.#own.calendar();
    if (!(Math.abs(ownMs - this.#own.now() - this.#comparedAheadMs) <= NOTICED_MS)) {
      this.#compare();
      // The others may have jumped too, or this machine may have been suspended.
      this.#node?.peers.ask(0);
    }
    return Math.max(0, Math.floor(ownMs + this.#agreement.correctionMs));
  }

  #compare(): void {
    this.#comparedAheadMs = this.#own.calendar() - this.#own.now();
    if (this.#node === null) return;
    this.#agreement = agreementOf(this.#node.peers.compare(this.#comparedAheadMs));
    const { aheadMs } = this.#agreement;
    const problems = problemsOf(this.#logger);
    if (Math.abs(aheadMs) > AGREED_MS) {
      const aheadS = Math.round(aheadMs / 1000);
      const message = `The node's clock differs from those of the other nodes by ${aheadS} s`;
      problems.raise({ kind: 'clock-wrong', message, fields: { aheadMs: Math.round(aheadMs) } });
    } else problems.clear({ kind: 'clock-wrong' });
  }

  /** Adds a time to the readings. */
  #note(timeMs: number): void {
    const current = this.#current;
    const aheadMs = timeMs - this.#own.now();
    const isAgreed = this.#agreement.kind !== 'none';
    if (
      current !== null &&
      timeMs >= current.toMs - ABSORBED_MS &&
      aheadMs - current.aheadMs <= ABSORBED_MS
    ) {
      current.toMs = Math.max(current.toMs, timeMs);
      current.aheadMs = aheadMs;
      current.wasAgreed ||= isAgreed;
      return;
    }
    if (current !== null) {
      // Nobody confirmed that stretch, so it was behind, and no pause has passed since. A stretch
      // before it with the right time makes it a run of its own.
      const right = current.wasAgreed || timeMs < current.toMs ? [] : [[timeMs, timeMs] as const];
      this.#earlier = [...this.#earlier, ...right, [current.fromMs, current.toMs]];
      this.#noteStart(timeMs);
    }
    const lastMs = current?.toMs ?? this.#earlier.at(-1)?.[1] ?? timeMs;
    if (timeMs < lastMs - ABSORBED_MS) this.stepsBack++;
    if (current !== null || timeMs < lastMs - ABSORBED_MS)
      this.#logger.warn?.("The cluster's time has jumped", { jumpMs: timeMs - lastMs });
    this.#current = { fromMs: timeMs, toMs: timeMs, aheadMs, wasAgreed: isAgreed };
    while (this.#earlier.length >= STRETCHES_MAX)
      this.#earlier = shortened(this.readings.stretches).slice(0, -1);
    this.revision++;
    this.#save();
  }

  /**
   * If this process has started with a clock that was behind, the corrected time shows when that
   * was. A stretch at that time puts the pause before it into the run of the previous process.
   */
  #noteStart(correctedMs: number): void {
    if (this.#start === null) return;
    const { at, previous } = this.#start;
    const startMs = Math.floor(correctedMs - (this.now() - at));
    const count = this.#earlier.indexOf(previous) + 1;
    const first = this.#earlier[count];
    const wasBehind = count > 0 && first !== undefined && first[0] < previous[1] - ABSORBED_MS;
    if (wasBehind && startMs > previous[1])
      this.#earlier = this.#earlier.toSpliced(count, 0, [startMs, startMs]);
  }

  #tick(): void {
    if (this.#node === null) return;
    const timeMs = this.#read();
    this.#compare();
    const { kind, correctionMs } = this.#agreement;
    this.#node.peers.ask(kind === 'majority' && correctionMs === 0 ? ASK_MS : TICK_MS.agreed);
    // A time that only this node believes matters only if something has used it.
    if (kind !== 'none') this.#note(timeMs);
    const { at, isUsedSince, revision } = this.#saved;
    const hasNews = isUsedSince || revision < this.revision;
    const isDue = (hasNews && this.now() - at >= TICK_MS.agreed / 2) || this.#isSyncDue;
    if (this.#current !== null && isDue) this.#save();
    this.onTick();
    const timer = this.#scope.after(kind === 'none' ? TICK_MS.alone : TICK_MS.agreed, () =>
      this.#tick(),
    );
    timer.unref?.();
  }

  get #isSyncDue(): boolean {
    // Each sync on a disk that hangs would hold one of Node's few threads.
    return this.now() - this.#syncedAt >= SYNC_MS && this.#node?.opened.disks.problem === null;
  }

  #save(): void {
    if (this.#node === null) return;
    const { opened } = this.#node;
    const syncs = this.#saved.revision < this.revision || this.#isSyncDue;
    if (syncs) this.#syncedAt = this.now();
    this.#saved = { revision: this.revision, at: this.now(), isUsedSince: false };
    try {
      saveReadings(opened.disk, pathOf(opened), this.readings, syncs);
    } catch (error) {
      // A disk that fails stops the node through its journal, and a full one must not stop it.
      this.#logger.debug?.('Cannot save the readings of the clock', { reason: messageOf(error) });
    }
  }
}

function pathOf({ storage }: OpenedNode): string {
  return `${storage.directory.path}/clock`;
}
