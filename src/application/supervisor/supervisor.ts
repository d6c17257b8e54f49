import { isCausedByFullDisk } from '../../base/disk/out-of-room.ts';
import type {
  InstanceReport,
  InstanceState,
  LatestFailure,
} from '../../base/pure/application-report.ts';
import { messageOf, QuorliteError } from '../../base/pure/errors.ts';
import { RetryPauses } from '../../base/pure/polling.ts';
import { isError } from '../../base/pure/realms.ts';
import { abortable } from '../../base/system/abortable.ts';
import { isExternal } from '../../base/system/failures.ts';
import { sleep, whenAborted, within } from '../../base/system/waiting.ts';
import type { Catalog } from '../../cluster/catalog/records.ts';
import { APPLICATION } from '../../cluster/catalog/tenures.ts';
import { HeldTenure, TENURE_CHECK_MS } from '../../cluster/control/held-tenure.ts';
import type { Tenure } from '../../cluster/control/tenure.ts';
import type { Watch } from '../../cluster/control/watch.ts';
import type { ClusterParts } from '../../cluster/databases/cluster-parts.ts';
import type { AnswerHold } from '../proxy/splice.ts';
import { Candidacy, type CandidacyOptions, type ClaimedTenure } from './candidacy.ts';
import { type HealthCheck, InstanceHealth } from './health.ts';
import { type Inspection, Installation } from './installation.ts';
import type { ComparingParts } from './option-comparison.ts';
import type { Successors } from './successors.ts';

/** A running instance of the application. */
export interface ApplicationInstance {
  /** Resolves with its exit code when all of it has ended, or with null if it must start again. */
  readonly exited: Promise<number | null>;
  /** Holds its answers in the proxy, if its writes can return before they are durable. */
  readonly hold?: AnswerHold;
  /** Asks it to end, and ends it by force after `graceMs`. */
  stop(graceMs: number): void;
}

/** How a node runs the application. */
export interface Supervision extends CandidacyOptions, Inspection {
  /** Prepares the start of an instance. A rejection gives the tenure up. */
  readonly begin?: (tenure: Tenure, signal: AbortSignal) => Promise<void>;
  /** Lets the running requests end before a planned stop. It takes at most a few seconds. */
  readonly settle?: () => Promise<void>;
  /** Finishes the work of an instance that has ended. The node keeps the tenure meanwhile. */
  readonly end?: () => Promise<void>;
  /** Starts an instance. A rejection ends the supervision, unless a full disk is its cause. */
  readonly start: (tenure: Tenure) => Promise<ApplicationInstance>;
  /** Takes the place of `start` while the application is stopped, and keeps its data open. */
  readonly idle?: (tenure: Tenure) => Promise<ApplicationInstance>;
  readonly health?: HealthCheck;
  /** The patterns of the paths that are not replicated, for reports. */
  readonly excluded?: readonly string[];
  readonly caches?: readonly string[];
  /** The file that a sidecar replicates, for reports. */
  readonly sidecarFile?: string | null;
  /**
   * How long the active instance goes on while its node has no majority. Null takes the default.
   */
  readonly cutOffMs: number | null;
  /** How long an instance may take to end when its node is asked to stop. */
  readonly stopMs: number;
  /** How many crashes in a row are followed by a restart. Null leaves it to the cluster's size. */
  readonly restarts: number | null;
}

/** An instance that has crashed, or has not answered. `reason` continues "the application ". */
interface InstanceFailure {
  readonly kind: 'failed';
  readonly code: number;
  readonly reason: string;
  readonly servedMs: number;
}

/**
 * How an instance has ended: it is `finished` for good, or `replaced` through no fault of its own.
 */
type Ending =
  | InstanceFailure
  | { readonly kind: 'finished'; readonly code: number }
  | { readonly kind: 'replaced' };

/** Why a running instance ends. It is `signalled` when its node is asked to stop. */
type EndCause =
  | { readonly kind: 'exited' | 'signalled' | 'ordered' }
  | { readonly kind: 'deposed' | 'unhealthy' | 'bad disk'; readonly reason: string };

type SupervisorParts = ClusterParts & ComparingParts & { readonly successors: Successors };

interface RunningInstance {
  readonly tenure: Tenure;
  readonly instance: ApplicationInstance;
  readonly health: InstanceHealth;
}

/** What the supervisor is doing. */
type Activity =
  | { readonly kind: 'standby' | 'starting' | 'stopping' | 'stopped' | 'failed' }
  | { readonly kind: 'running'; readonly health: InstanceHealth };

/** The pauses of a standby after a new reason to wait, and after the same one again. */
const STANDBY_MS = { first: 25, again: 125 };

/** A deposed instance can commit nothing, so it needs little time to end. */
const DEPOSED_MS = 1000;

/** The pauses after crashes in a row. An instance that has served for `STABLE_MS` ends the row. */
const PAUSES = { pauseMs: 100, pauseMsMax: 30_000 };
const STABLE_MS = 30_000;

/**
 * The pauses after starts in a row that have failed before the command ran. Each costs a tenure.
 */
const START_PAUSES = { pauseMs: 25, pauseMsMax: 2000 };

const NO_ROOM = 'the disk of the temporary folder is full. Free some space, or change TMPDIR';

/** So many failed starts in a row may be the cluster's fault, as in an election. */
const STARTS_EXCUSED = 2;

/** After crashes in a row, the other nodes have at least this long to begin the next tenure. */
const TURN_MS = 3000;

/** A single node gives up after this many, so that the command's exit code comes through. */
const RESTARTS_ALONE = 3;

/** A failure is worth a warning for this long. */
const RECENT_MS = 900_000;

/** A command that succeeds sooner than this may have left a daemon behind. */
const DAEMON_MS = 5000;

/** Runs the application on this node whenever the node has the active instance. */
export class Supervisor {
  readonly installation: Installation;
  readonly #parts: SupervisorParts;
  readonly #options: Supervision;
  readonly #held: HeldTenure;
  readonly #candidacy: Candidacy;
  #activity: Activity = { kind: 'standby' };
  /** The revision of the orders under which the latest tenure of this node began. */
  #revision = 0;
  #failures = 0;
  readonly #crashes = new RetryPauses(PAUSES);
  #failedAt = -Infinity;
  #failure: InstanceReport['failure'] = null;

  constructor(parts: SupervisorParts, watch: Watch, options: Supervision) {
    this.#parts = parts;
    this.#options = options;
    this.installation = new Installation(parts, options);
    this.#held = new HeldTenure(
      { ...parts, watch },
      {
        subjects: [APPLICATION],
        cutOffMs: options.runsEverywhere ? Infinity : options.cutOffMs,
        isDiskHanging: () => parts.successors.canTakeOver && parts.node.opened.disks.hangs,
        onHangingDisk: 'resign',
        resignation: 'immediate',
      },
    );
    const { installation } = this;
    this.#candidacy = new Candidacy({ ...parts, held: this.#held, installation }, options);
  }

  /** Whether an instance serves here, and has a majority as far as this node knows. */
  get isActive(): boolean {
    return this.#state === 'serving';
  }

  get report(): InstanceReport {
    return {
      state: this.#state,
      ...this.installation.report,
      revision: this.#revision,
      failures: this.#failures,
      failure: this.#failure,
      failing: this.#parts.clock.now() - this.#failedAt < RECENT_MS,
      health: this.#activity.kind === 'running' ? this.#activity.health.problem : null,
      everywhere: this.#options.runsEverywhere,
      excluded: this.#options.excluded ?? [],
      caches: this.#options.caches ?? [],
      sidecar: this.#options.sidecarFile ?? null,
    };
  }

  /**
   * Resolves with the exit code of the last instance when it has ended by itself for good, or after
   * `signal` is aborted. A standby then has the code 0.
   *
   * @throws {QuorliteError} `configuration` if a single node cannot start the command
   */
  async run(signal: AbortSignal): Promise<number> {
    const watching = this.#parts.scope.child();
    watching.spawn(this.installation.watch(watching.signal));
    try {
      const first = await Promise.race([this.installation.inspect(), whenAborted(signal)]);
      if (first?.problem && this.#isAlone) throw new QuorliteError('configuration', first.problem);
      for (;;) {
        const claimed = await this.#nextTenure(signal);
        if (claimed === null) return 0;
        const ending = await this.#runInstance(claimed, signal);
        if (ending.kind === 'replaced') continue;
        if (ending.kind === 'finished') return ending.code;
        if (ending.servedMs >= STABLE_MS) this.#crashes.reset();
        if (this.#crashes.failures >= this.#restarts) return ending.code;
        await this.#pauseAfter(ending, signal);
      }
    } finally {
      watching.stop();
      await this.#held.resign();
    }
  }

  get #state(): InstanceState {
    const activity = this.#activity;
    if (activity.kind !== 'running') return activity.kind;
    return this.#parts.catalog.leader() === null ? 'cut off' : activity.health.state;
  }

  get #isAlone(): boolean {
    return this.#parts.node.members.length === 1;
  }

  get #restarts(): number {
    return this.#options.restarts ?? (this.#isAlone ? RESTARTS_ALONE : Infinity);
  }

  /** Whether an order has come since this node's latest tenure began. */
  readonly #hasNewOrder = ({ orders }: Catalog): boolean => orders.revision > this.#revision;

  async #pauseAfter({ code, reason }: InstanceFailure, signal: AbortSignal): Promise<void> {
    const isRepeated = this.#crashes.failures > 0;
    const mayMove = isRepeated && !this.#options.runsEverywhere && this.#candidacy.hosts.length > 1;
    const pauseMs = Math.max(this.#crashes.next(), mayMove ? TURN_MS : 0);
    this.#countFailure({ reason });
    this.#activity = { kind: 'failed' };
    this.#parts.logger.warn?.('The application has crashed', { code, pauseMs });
    // A second crash may have its cause on this machine, so another gets its turn.
    if (isRepeated) await this.#held.resign();
    await this.#parts.agent.until(this.#hasNewOrder, pauseMs, signal);
  }

  #countFailure(cause: Omit<LatestFailure, 'revision'>): void {
    this.#failures++;
    this.#failedAt = this.#parts.clock.now();
    this.#failure = { ...cause, revision: this.#revision };
  }

  async #onFailedStart(cause: string): Promise<void> {
    const reason = `could not start: ${cause}`;
    if (reason !== this.#failure?.reason)
      this.#parts.logger.warn?.('Cannot start the application', { reason: cause });
    this.#countFailure({ reason, mayNameFiles: true });
    await this.installation.onFailedStart(cause);
  }

  /** Gives the tenure up for a while after a start on a full disk. Throws any other error. */
  async #awaitRoom(error: unknown, signal: AbortSignal): Promise<null> {
    if (!isCausedByFullDisk(error)) throw error;
    await this.#held.resign();
    // The system's message names a new temporary folder each time.
    await this.#onFailedStart(NO_ROOM);
    this.#activity = { kind: 'standby' };
    await sleep(this.#parts.clock, START_PAUSES.pauseMsMax, signal);
    return null;
  }

  /** Waits until this node may start an instance. Returns null if it stops first. */
  async #nextTenure(signal: AbortSignal): Promise<ClaimedTenure | null> {
    const { agent, clock, logger } = this.#parts;
    const starts = new RetryPauses(START_PAUSES);
    for (let told = ''; !signal.aborted && !agent.isStopped;) {
      this.#activity = { kind: 'standby' };
      let claimed: ClaimedTenure | null = null;
      try {
        claimed = await abortable(() => this.#candidacy.tryToBegin(signal), signal);
        if (claimed !== null && (await this.#prepare(claimed, signal))) return claimed;
      } catch (error) {
        this.#parts.scope.expect(error, isExternal);
        const reason = messageOf(error);
        if (reason !== told && !signal.aborted) logger.info?.('The application waits', { reason });
        const lookMs = reason === told ? STANDBY_MS.again : STANDBY_MS.first;
        const backoffMs = claimed === null ? 0 : starts.next();
        const isOwnFault = error instanceof QuorliteError && error.code === 'configuration';
        if (claimed !== null && !signal.aborted && (isOwnFault || starts.failures > STARTS_EXCUSED))
          await this.#onFailedStart(reason);
        this.#activity = { kind: 'standby' };
        await sleep(clock, Math.max(lookMs, backoffMs), signal);
        told = reason;
      }
    }
    return null;
  }

  /** Returns false if an order or a deployment has come meanwhile, which needs another tenure. */
  async #prepare(
    { tenure, orders, version }: ClaimedTenure,
    signal: AbortSignal,
  ): Promise<boolean> {
    const { begin } = this.#options;
    if (orders.revision !== this.#revision) this.#crashes.reset();
    this.#revision = orders.revision;
    this.#activity = { kind: 'starting' };
    // A node that stays behind for lack of room would wait for its copies for ever.
    const ends = { signal, endsOnBadDisk: true };
    const failure =
      begin === undefined ? null : await this.#during(tenure, (over) => begin(tenure, over), ends);
    if (failure !== null) {
      await this.#held.resign();
      throw failure;
    }
    this.installation.onStart();
    const inspecting = abortable(() => this.installation.inspect(), signal);
    // Only a node that has no successor may keep the tenure while its inspection hangs.
    const installed = this.#isAlone
      ? await inspecting
      : await within(this.#parts.clock, this.installation.overdueMs, inspecting);
    if (installed?.problem !== null || installed.version !== version) return false;
    return !this.#hasNewOrder(this.#parts.agent.catalog);
  }

  /** Runs `work` for as long as the tenure lasts. Returns why it has not succeeded, or null. */
  async #during(
    tenure: Tenure,
    work: (over: AbortSignal) => Promise<void>,
    { signal, endsOnBadDisk }: { signal: AbortSignal | null; endsOnBadDisk: boolean },
  ): Promise<Error | null> {
    const ended = new AbortController();
    const over = signal === null ? ended.signal : AbortSignal.any([signal, ended.signal]);
    const outcome = abortable(() => work(over), over).then(
      () => null,
      (error: unknown) => (isError(error) ? error : new Error(messageOf(error))),
    );
    void outcome.then(() => ended.abort());
    const abandon = (state: string): void => ended.abort(new Error(badDiskOf(state)));
    const reason = await this.#accompany(tenure, over, endsOnBadDisk ? abandon : undefined);
    ended.abort();
    return reason === null ? await outcome : new Error(reason);
  }

  async #runInstance(
    { tenure, orders, version }: ClaimedTenure,
    signal: AbortSignal,
  ): Promise<Ending> {
    const { clock, logger } = this.#parts;
    const { start, idle = startNothing, health: check = null, stopMs } = this.#options;
    const { isStopped } = orders;
    const instance = await (isStopped ? idle : start)(tenure).catch((error: unknown) =>
      this.#awaitRoom(error, signal),
    );
    if (instance === null) return { kind: 'replaced' };
    const fields = { term: tenure.number, ...(version !== null && { version }) };
    logger.info?.(isStopped ? 'The application is stopped' : 'Started the application', fields);
    const health = new InstanceHealth(clock, isStopped ? null : check);
    this.#activity = isStopped ? { kind: 'stopped' } : { kind: 'running', health };
    const cause = await this.#awaitEnd({ tenure, instance, health }, signal);
    const { servedMs } = health;
    this.#activity = { kind: 'stopping' };
    if ('reason' in cause) logger.warn?.('Stopping the application', { reason: cause.reason });
    if (cause.kind === 'signalled' || cause.kind === 'ordered') await this.#options.settle?.();
    if (cause.kind !== 'exited') instance.stop(cause.kind === 'deposed' ? DEPOSED_MS : stopMs);
    const code = await instance.exited;
    if (cause.kind === 'deposed') {
      await this.#held.resign();
      return { kind: 'replaced' };
    }
    await this.#finishWork(tenure);
    if (cause.kind === 'signalled') return { kind: 'finished', code: isStopped ? 0 : (code ?? 0) };
    if (cause.kind === 'unhealthy')
      return { kind: 'failed', code: 1, reason: cause.reason, servedMs };
    if (cause.kind === 'bad disk') return { kind: 'replaced' };
    if (cause.kind === 'ordered' || code === null) return { kind: 'replaced' };
    if (code !== 0) return { kind: 'failed', code, reason: `exited with code ${code}`, servedMs };
    if (servedMs < DAEMON_MS && !this.#isAlone)
      logger.warn?.(
        'The command has ended at once, so this node ends. It must stay in the foreground',
      );
    return { kind: 'finished', code };
  }

  /** Resolves with the first cause for a running instance to end. */
  async #awaitEnd(
    { tenure, instance, health }: RunningInstance,
    signal: AbortSignal,
  ): Promise<EndCause> {
    const { agent, scope } = this.#parts;
    const ended = new AbortController();
    const over = AbortSignal.any([signal, ended.signal]);
    const end = (cause: EndCause): void => ended.abort(cause);
    const onExit = (): void => end({ kind: 'exited' });
    instance.exited.then(onExit, onExit);
    const ordered = agent.until(this.#hasNewOrder, over).then((hasCome) => {
      if (hasCome) end({ kind: 'ordered' });
    });
    const checked = health.watch(over).then((reason) => {
      if (reason !== null) end({ kind: 'unhealthy', reason });
    });
    scope.spawn(Promise.all([ordered, checked]));
    const onBadDisk = (state: string): void => end({ kind: 'bad disk', reason: badDiskOf(state) });
    const reason = await this.#accompany(tenure, over, onBadDisk);
    if (reason !== null) end({ kind: 'deposed', reason });
    return reason === null && signal.aborted
      ? { kind: 'signalled' }
      : (ended.signal.reason as EndCause);
  }

  async #finishWork(tenure: Tenure): Promise<void> {
    const { end } = this.#options;
    const ends = { signal: null, endsOnBadDisk: false };
    const failure = end === undefined ? null : await this.#during(tenure, end, ends);
    if (failure !== null)
      this.#parts.logger.warn?.('Cannot send the last writes', { reason: failure.message });
  }

  /** Resolves with the reason why the instance must stop, or with null when `signal` is aborted. */
  async #accompany(
    tenure: Tenure,
    signal: AbortSignal,
    onBadDisk?: (state: 'slow' | 'full') => void,
  ): Promise<string | null> {
    const { agent, catalog, successors } = this.#parts;
    const isOver = (now: Catalog): boolean => tenure.isOver(now);
    this.#held.resetCutOff();
    while (!signal.aborted) {
      if (agent.isStopped) return 'its node has stopped';
      if (isOver(agent.catalog)) return 'another node takes over';
      const loss = this.#held.check();
      if (loss !== null) return loss.message;
      if (successors.canTakeOver) onBadDisk?.('slow');
      if (successors.haveMoreRoom) onBadDisk?.('full');
      // Without a majority, the instance's calls wait, and so may its answers.
      if (this.#activity.kind === 'running' && catalog.leader() === null)
        this.#activity.health.excuse();
      tenure.lead();
      await agent.until(isOver, TENURE_CHECK_MS, signal);
    }
    return null;
  }
}

function badDiskOf(state: string): string {
  return `the disk of its node is ${state}`;
}

/** The instance of a stopped application whose data needs no process to stay open. */
function startNothing(): Promise<ApplicationInstance> {
  const { promise, resolve } = Promise.withResolvers<null>();
  return Promise.resolve({ exited: promise, stop: () => resolve(null) });
}
