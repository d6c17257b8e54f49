import { problemsOf } from '../../base/pure/problems/list.ts';
import type { ProblemReport } from '../../base/pure/problems/problem.ts';
import type { Scope } from '../../base/system/scope.ts';
import type { CallKind, MountFigures } from '../core/figures.ts';
import type { Notice } from '../core/protocol.ts';
import { companionOf } from '../core/sqlite-format.ts';
import type { WaitRule } from '../core/wait-rule.ts';
import type { WaitReason } from '../core/waits.ts';
import { bytesOfName } from '../tables/metadata-schema.ts';
import { BusiestFile } from './busiest-file.ts';
import type { VolumeQueue } from './queue.ts';
import type { Backlog } from './shipper.ts';
import { type SlowCause, Slowness } from './slowness.ts';
import type { WaitControl } from './wait-control.ts';
import { type PathWaiting, type Waiting, WaitingPaths } from './waiting-paths.ts';

/** What has waited: a call, an `answer` in the proxy, or all calls behind a full `backlog`. */
export type WaitKind = CallKind | 'answer' | 'backlog';

/** What waits for a flush of the mappings. */
export type FlushWaiter = 'call' | 'answer';

/** What has happened on a volume since it was mounted. */
export interface ActivityReport extends MountFigures {
  readonly term: number;
  readonly mountedMs: number;
  /** The rule by which its calls wait now. Absent in 0.7. */
  readonly durability?: WaitRule;
  readonly backlog: Backlog;
  readonly waiting: Readonly<Partial<Record<WaitKind, Waiting>>>;
  /** Null for a client that may not read the volume. */
  readonly paths: readonly PathWaiting[] | null;
  /** The first new path with the machine's host name. Hidden like `paths`, and absent in 0.6. */
  readonly pathWithHostName?: string | null;
}

/** What a `VolumeActivity` observes. */
export interface ActivitySources {
  readonly volume: string;
  /** Stops together with the store. */
  readonly scope: Scope;
  readonly waits: Pick<WaitControl, 'rule'>;
  readonly term: number;
  readonly queue: Pick<VolumeQueue, 'backlog' | 'isFull' | 'durableCount'>;
}

/** An answer that waits for an older message than so many changes of the path is given no path. */
const RECENT_PATHS_MAX = 256;

/** The usual names of logs for people. Those of storage engines are numbers, as in `000003.log`. */
const LOG_NAME = /(?:^|\/|[a-z][._-])log$/i;

const USE_FSYNC = 'use --durability fsync, if a failover may lose the last unsynced changes';
const EXCLUDE = 'Use --exclude for files that the application can do without';

/** For each cause, what waits, and the remedy. */
const SLOW_TEXTS: Readonly<Record<SlowCause, Readonly<Record<'waits' | 'remedy', string>>>> = {
  'unsynced commit': {
    waits: 'commits wait for a majority',
    remedy: `Make fewer and larger transactions, or ${USE_FSYNC}`,
  },
  'synced commit': {
    waits: 'synced commits wait for a majority',
    remedy:
      'Make fewer and larger transactions. Or give the database journal_mode = WAL and ' +
      `synchronous = NORMAL, and ${USE_FSYNC}`,
  },
  change: { waits: 'changes of files wait for a majority', remedy: `${EXCLUDE}. Or ${USE_FSYNC}` },
  log: { waits: "the proxy's answers wait for the writes to a log", remedy: EXCLUDE },
  'flush for a call': {
    waits: 'calls wait while files that may be memory-mapped are flushed',
    remedy: `${EXCLUDE}. Or ${USE_FSYNC}`,
  },
  'flush for an answer': {
    waits: "the proxy's answers wait while files that may be memory-mapped are flushed",
    remedy: `${EXCLUDE}. Or use --proxy-no-hold, if the server syncs before it answers`,
  },
};

/** Counts where the calls on one mount wait. Nothing but reports depends on it. */
export class VolumeActivity {
  /** The latest figures of the mount, or null before it has started. */
  figures: MountFigures | null = null;
  readonly busiestFile: BusiestFile = new BusiestFile();
  readonly #sources: ActivitySources;
  readonly #startedAt: number;
  readonly #waiting: Partial<Record<WaitKind, Waiting>> = {};
  readonly #slowness: Slowness;
  readonly #paths = new WaitingPaths();
  /** Each path, with the number of messages before its calls. */
  readonly #recent: { readonly path: string; readonly after: number }[] = [];
  #pathWithHostName: string | null = null;

  constructor(sources: ActivitySources) {
    this.#sources = sources;
    this.#startedAt = sources.scope.clock.now();
    this.#slowness = new Slowness(sources.scope.clock);
    sources.scope.onStop(problemsOf(sources.scope.logger).watch(() => this.#problems()));
  }

  /** The path of the mount's current call. */
  get path(): string {
    return this.#recent.at(-1)?.path ?? '';
  }

  get pathWithHostName(): string | null {
    return this.#pathWithHostName;
  }

  get report(): ActivityReport | null {
    const { scope, term: tenure, queue } = this.#sources;
    if (this.figures === null) return null;
    return {
      ...this.figures,
      term: tenure,
      mountedMs: scope.clock.now() - this.#startedAt,
      durability: this.#sources.waits.rule,
      backlog: queue.backlog,
      waiting: { ...this.#waiting },
      paths: this.#paths.longest,
      pathWithHostName: this.#pathWithHostName,
    };
  }

  onNotice({ subject, path }: Notice): void {
    if (subject === 'host name') this.#pathWithHostName ??= bytesOfName(path).toString();
  }

  /** The mount's next requests come from calls on `path`. */
  onPath(path: string): void {
    const after = this.#sources.queue.durableCount.taken;
    if (this.#recent.at(-1)?.after === after) this.#recent.pop();
    if (this.#recent.push({ path, after }) > RECENT_PATHS_MAX) this.#recent.shift();
  }

  /** Counts the time for which the current call waits for `work`. */
  async timeCall<T>(
    kind: WaitKind,
    work: () => Promise<T>,
    reason: WaitReason | null = null,
  ): Promise<T> {
    const { path } = this;
    const beganAt = this.#sources.scope.clock.now();
    const result = await work();
    const ms = this.#count(kind, path, beganAt);
    const cause = this.#causeOf(reason);
    if (cause !== null) this.#slowness.add(cause, companionOf(path)?.main ?? path, ms);
    return result;
  }

  /** Counts the time until a message is `handled`, if that has filled the queue. */
  timeMessage(handled: Promise<unknown>): Promise<unknown> {
    return this.#sources.queue.isFull ? this.timeCall('backlog', () => handled) : handled;
  }

  /** Counts the time for which an answer waits for `count` messages, under the last one's path. */
  async timeAnswer(count: number, reached: Promise<void>): Promise<void> {
    const beganAt = this.#sources.scope.clock.now();
    await reached;
    const path = this.#recent.findLast(({ after }) => after < count)?.path ?? '';
    const ms = this.#count('answer', path, beganAt);
    // Waiting for the application's data is what the proxy is for.
    if (LOG_NAME.test(path)) this.#slowness.add('log', path, ms);
  }

  /** Counts the time of a flush of the mappings at or below `path`. */
  onFlushed(waiter: FlushWaiter, path: string, ms: number): void {
    if (waiter === 'answer') this.#slowness.add('flush for an answer', path, ms);
    else if (this.#sources.waits.rule === 'strict')
      this.#slowness.add('flush for a call', path, ms);
  }

  #problems(): ProblemReport[] {
    const { volume } = this.#sources;
    const finding = this.#slowness.find();
    if (finding === null) return [];
    const { waits, remedy } = SLOW_TEXTS[finding.cause];
    const percent = 10 * Math.round(10 * finding.share);
    const message = `The volume ${volume} is slow: for ${percent} % of the time, ${waits}`;
    const file = { volume, path: finding.path };
    return [{ kind: 'volume-slow', subject: volume, file, message, remedy }];
  }

  /** Returns null for a wait that no setting spares. A busy database server is always in a sync. */
  #causeOf(reason: WaitReason | null): SlowCause | null {
    if (reason === 'journal commit' || reason === 'full wal commit') return 'synced commit';
    if (reason === null || reason === 'sync' || this.#sources.waits.rule !== 'strict') return null;
    return reason === 'change' ? 'change' : 'unsynced commit';
  }

  /** Returns the time of the wait. */
  #count(kind: WaitKind, path: string, beganAt: number): number {
    const ms = this.#sources.scope.clock.now() - beganAt;
    const { waits, waitedMs } = this.#waiting[kind] ?? { waits: 0, waitedMs: 0 };
    this.#waiting[kind] = { waits: waits + 1, waitedMs: waitedMs + ms };
    this.#paths.add(path, ms);
    return ms;
  }
}
