/**
 * Keeps the archive up to date. The leader of the catalog is its only writer, and takes the entries
 * from the history on its disk, so no write ever waits for the archive.
 */

import { AssertionError, must } from '../../base/pure/assert.ts';
import { messageOf } from '../../base/pure/errors.ts';
import { LogLimit } from '../../base/pure/logger.ts';
import { RetryPauses } from '../../base/pure/polling.ts';
import { problemsOf } from '../../base/pure/problems/list.ts';
import { isError } from '../../base/pure/realms.ts';
import { sleep } from '../../base/system/waiting.ts';
import type { ReplicatedDatabase } from '../../database/requests/replicated-database.ts';
import { RUNS_FORMAT } from '../../database/state/entry.ts';
import { isWitnessIn } from '../../replication/raft/config.ts';
import { OVERDUE_MS, type WorkState } from '../background/reports.ts';
import type { Scheduler } from '../background/scheduler.ts';
import {
  keysIn,
  type Notes,
  readNotes,
  restoreLossesIn,
  startIn,
} from '../catalog/archive-notes.ts';
import { type Parts, STEP_MS } from '../control/parts.ts';
import type { Shared } from './backlogs.ts';
import { NeedsBlobFormat } from './blobs/upkeep.ts';
import { accessToBranch } from './branches/folders.ts';
import type { NoticeTimes } from './branches/notice.ts';
import { ROOT } from './branches/records.ts';
import type { CheckRate } from './checks.ts';
import type { Access } from './encrypted-store.ts';
import { ARCHIVE_FORMAT } from './keys.ts';
import type { Compress, Output } from './objects.ts';
import type { TakeoverWait } from './older/takeover-wait.ts';
import { Outdated } from './outdated.ts';
import { openOwnArchive } from './ownership.ts';
import type { SetBackWatch } from './set-back.ts';
import { ArchiveSharing } from './sharing.ts';
import { ArchiveAhead, Sources } from './sources.ts';
import { withDeadlines } from './store.ts';
import { type LogPosition, takeOver } from './take-over.ts';
import type { TakeoverWatch } from './takeover-watch.ts';
import { TeamWatch } from './team-watch.ts';
import { ArchiveWriter, type Outcome } from './writer.ts';

/** The line that is logged for a failed assertion. The archive never stops a node. */
export const BROKEN_WRITER = 'The writer of the archive has found a fault in itself, and restarts';

/** The line that is logged when the store has lost objects. */
export const LOST_OBJECTS = 'The archive has lost objects. It gets new copies';

/** The least time between two log objects. Each is one request, which the bucket may charge for. */
const WRITE_MS = 1000;

/** How often the writer looks for new entries, and other nodes whether they have become it. */
const LOOK_MS = 200;

/** The same, while writes wait for the first writer after a start. */
const FIRST_LOOK_MS = 20;

/** How many groups are woken or asked for at the same time, and how many bases are uploaded. */
const ASKING_MAX = 16;
const COPYING_MAX = 4;

const PAUSES = { pauseMs: 200, pauseMsMax: 5000 };

/** The pause after an error that needs an operator, since each attempt lists the archive. */
const REFUSED_MS = 60_000;

/**
 * The pauses after new writers in a row that were outdated before they could upload an entry. Two
 * copies of a cluster would otherwise displace each other in turns. The other copy needs the time
 * of two log objects, so a shorter pause is of no use.
 */
const DISPLACED_PAUSES = { pauseMs: WRITE_MS, pauseMsMax: REFUSED_MS };

/** A new database needs two log objects. A lag below this is not the fault of an old failure. */
const USUAL_LAG_MS = 3 * WRITE_MS;

/** A healthy archive is at most this far behind. */
const HEALTHY_LAG_MS = 10_000;

/** The same failure is logged at most this often. */
const LOG_MS = 60_000;

/** The settings of an archive. */
export interface ArchiverOptions extends Access, CheckRate {
  readonly retentionMs: number;
  readonly compress: Compress;
  readonly notice: NoticeTimes;
  readonly takeover: TakeoverWait;
}

/** What `/status` and the metrics say about the archive. */
export interface ArchiveStatus {
  readonly url: string;
  /** Whether this node is the one that writes. */
  readonly isWriter: boolean;
  /** Whether it has found that a restore would work, and lack only the last seconds. */
  readonly isHealthy: boolean;
  /** For how long the archive has lacked a write, a database or an object, or a check of them. */
  readonly lagMs: number;
  readonly failures: number;
  /** How often entries could not be found on any node. */
  readonly gaps: number;
  /** How often the store had lost or altered objects. */
  readonly losses: number;
  /** How long ago a writer last ended a pass that read all objects. Absent before the first. */
  readonly passAgeMs?: number;
  /** What damaged objects have cost a restore or recovery of the last day. Absent if nothing. */
  readonly restoreLosses?: readonly string[];
  /** The nodes that cannot read what the writer puts into the archive. Absent if all can. */
  readonly unshared?: readonly string[];
  /** A loss that is not repaired yet, or the last failure, while the archive is behind. */
  readonly error: string | null;
}

/** What an `Archiver` needs of its node. */
export interface ArchiverParts extends Watches, Pick<Shared, 'losses'> {
  readonly scheduler: Scheduler;
  readonly catalog: ReplicatedDatabase;
}

interface Watches {
  readonly setBack: SetBackWatch;
  readonly takeovers: TakeoverWatch;
}

/** Writes the archive while this node leads the catalog, and supplies the writer otherwise. */
export class Archiver {
  readonly #options: ArchiverOptions;
  #watches: Watches | null = null;
  #parts: Parts | null = null;
  #writer: ArchiveWriter | null = null;
  #teams: TeamWatch | null = null;
  #sharing: ArchiveSharing | null = null;
  #queues: Shared['queues'] | null = null;
  /** The term of the catalog in which `#writer` has read the archive. */
  #term = 0;
  /** Where the last writer of that term has stopped. */
  #left: LogPosition | null = null;
  #format: number = ARCHIVE_FORMAT.plain;
  /** When the next log object may be written. */
  #writeAt = 0;
  /** Since when this node has waited for a turn to succeed, or its dropped writer was behind. */
  #stuckSince = Infinity;
  #error: string | null = null;
  readonly #displacements = new RetryPauses(DISPLACED_PAUSES);
  /** The notes of the catalog when this node last became the writer. */
  #notes: Notes = {};
  readonly #logLimit = new LogLimit({ now: () => this.#nowMs }, LOG_MS);
  /** A loss that is not repaired yet. */
  #loss: { readonly reason: string; readonly since: number } | null = null;
  readonly #counts = { failures: 0, gaps: 0, losses: 0 };

  constructor(options: ArchiverOptions) {
    this.#options = options;
  }

  get status(): ArchiveStatus {
    const nowMs = this.#nowMs;
    const writer = this.#writer;
    const since = Math.min(
      nowMs,
      this.#stuckSince,
      this.#loss?.since ?? nowMs,
      this.#teams?.blindSince ?? nowMs,
      writer === null ? nowMs : Math.min(writer.behindSince, writer.uncheckedAt),
    );
    const isWriter = this.#parts?.node.isLeader === true;
    const lagMs = Math.round(nowMs - since);
    const failure = lagMs < USUAL_LAG_MS ? null : this.#error;
    const damage = this.#loss?.reason ?? writer?.problem ?? null;
    const error = failure ?? this.#sharing?.problem ?? damage;
    const isChecked = writer !== null && writer.isWhole && nowMs < writer.uncheckedAt;
    const isHealthy = isWriter && isChecked && lagMs < HEALTHY_LAG_MS && error === null;
    const { place: url } = this.#options.store;
    const status = { url, isWriter, isHealthy, lagMs, ...this.#counts, ...this.#past, error };
    const unshared = this.#sharing?.unshared ?? [];
    return unshared.length === 0 ? status : { ...status, unshared };
  }

  /** Runs until `signal` is aborted, and then uploads what is left. Never rejects. */
  async run(given: ArchiverParts, signal: AbortSignal): Promise<void> {
    const { scheduler, catalog, setBack, takeovers } = given;
    const { parts } = scheduler;
    const { agent, clock } = parts;
    this.#parts = parts;
    this.#watches = { setBack, takeovers };
    this.#sharing = new ArchiveSharing(parts, withDeadlines(this.#options.store, clock));
    scheduler.onWoken = (group) => this.#writer?.onWoken(group);
    const states = (): Iterable<WorkState> => this.#writer?.states() ?? [];
    scheduler.reports.sources.set('archive', { overdueMs: OVERDUE_MS, states });
    this.#queues = { ask: scheduler.addQueue(ASKING_MAX), copy: scheduler.addQueue(COPYING_MAX) };
    const shared = this.#share(parts, this.#queues, given);
    let isRefused = false;
    const pauses = new RetryPauses(PAUSES);
    while (!signal.aborted && !agent.isStopped) {
      let pauseMs: number;
      try {
        pauseMs = await this.#look(shared, catalog);
        pauses.reset();
        isRefused = false;
      } catch (error) {
        // A writer that meets entries of another past has the archive compared anew.
        const hasMetOther = error instanceof ArchiveAhead && this.#writer !== null;
        if (hasMetOther) setBack.onDifference(error);
        else setBack.onFailure(error);
        const isOutdated = error instanceof Outdated || hasMetOther;
        if (isOutdated) this.#dropWriter();
        // An earlier attempt, or the previous leader, may have written the object after all.
        const isUsual = isOutdated && pauses.failures === 0 && this.#displacements.failures === 0;
        if (!isUsual) this.#fail(error);
        isRefused = pauses.failures > 0 && needsOperator(error);
        pauseMs = isRefused ? REFUSED_MS : pauses.next();
        const displacedMs = isOutdated ? this.#displacements.next() : 0;
        if (!isUsual) pauseMs = Math.max(pauseMs, displacedMs);
      }
      await pause(parts, pauseMs, signal);
    }
    if (!isRefused)
      await this.#finish(shared, catalog).catch((error: unknown) => this.#fail(error));
    // An idle writer notices a takeover late, and its next process would not know that it ran.
    if (parts.node.isLeader && !agent.isStopped)
      await takeovers.check().catch((error: unknown) => this.#fail(error));
  }

  get #past(): Pick<ArchiveStatus, 'passAgeMs' | 'restoreLosses'> {
    if (this.#parts === null) return {};
    const nowMs = this.#parts.clock.calendar();
    const passedMs = this.#writer?.scrubber.passedMs ?? null;
    const restoreLosses = restoreLossesIn(this.#notes, nowMs);
    return {
      ...(passedMs !== null && { passAgeMs: Math.max(0, Math.round(nowMs - passedMs)) }),
      ...(restoreLosses.length > 0 && { restoreLosses }),
    };
  }

  get #setBack(): SetBackWatch {
    return must(this.#watches, () => 'The archiver does not run').setBack;
  }

  get #nowMs(): number {
    return this.#parts?.clock.now() ?? 0;
  }

  /** Takes a turn if this node leads. Returns the pause before the next look. */
  async #look(shared: Shared, catalog: ReplicatedDatabase): Promise<number> {
    const { node, clock } = shared.parts;
    const startedAt = clock.now();
    // Each wait of a leader counts as lag, until a turn succeeds.
    if (node.isLeader) this.#stuckSince = Math.min(this.#stuckSince, startedAt);
    if (node.isLeader && node.isWitness) await catalog.transferLeadership(null, STEP_MS);
    const { term } = catalog.status();
    // Another node may have written the archive in between.
    if (term !== this.#term || !node.isLeader) {
      this.#dropWriter();
      this.#left = null;
    }
    this.#term = term;
    if (!node.isLeader) {
      this.#stuckSince = Infinity;
      this.#error = null;
      this.#loss = null;
      this.#teams = null;
      this.#displacements.reset();
      this.#sharing?.forget();
      // A witness without an archive does not know that it is in the way.
      if (isWitnessIn(node.host.config, catalog.leader()?.id))
        await catalog.transferLeadership(null, STEP_MS);
      return this.#setBack.isAwaited ? FIRST_LOOK_MS : LOOK_MS;
    }
    this.#teams ??= new TeamWatch(shared.parts);
    await this.#teams.look();
    const outcome = await this.#turn(shared, catalog, startedAt >= this.#writeAt);
    if (this.#writer !== null) this.#sharing?.check(this.#writer);
    if (outcome === 'full') return 0;
    if (outcome === 'written') this.#writeAt = startedAt + WRITE_MS;
    const untilWriteMs = this.#writeAt - clock.now();
    return untilWriteMs > 0 ? Math.min(LOOK_MS, untilWriteMs) : LOOK_MS;
  }

  /** Writes without pauses until the archive has everything, or the node has stopped. */
  async #finish(shared: Shared, catalog: ReplicatedDatabase): Promise<void> {
    const { node, agent, clock } = shared.parts;
    // The first turn may only find the databases, and the second what the archive lacks of them.
    for (let calm = 0; calm < 2 && node.isLeader && !node.isWitness && !agent.isStopped;) {
      const isIdle = (await this.#turn(shared, catalog, true)) === 'idle';
      calm = isIdle && this.#writer?.behindSince === Infinity ? calm + 1 : 0;
      if (isIdle && calm === 0) await sleep(clock, LOOK_MS / 10);
    }
  }

  async #turn(shared: Shared, catalog: ReplicatedDatabase, mayWrite: boolean): Promise<Outcome> {
    const { clock, node } = shared.parts;
    const startedAt = clock.now();
    this.#stuckSince = Math.min(this.#stuckSince, startedAt);
    if (node.host.leastFormat >= RUNS_FORMAT) this.#format = ARCHIVE_FORMAT.branches;
    if ((this.#writer?.output.store.keys.format ?? Infinity) < this.#format) this.#dropWriter();
    const writer = this.#writer ?? (await this.#begin(shared, catalog));
    this.#writer = writer;
    // Reading the archive may have taken long.
    if (!node.isLeader) return 'idle';
    const outcome = await writer.turn(mayWrite).catch((error: unknown): Outcome => {
      if (!(error instanceof NeedsBlobFormat)) throw error;
      this.#format = Math.max(this.#format, ARCHIVE_FORMAT.blobs);
      this.#dropWriter();
      return 'full';
    });
    // A long turn counts as lag until the next one, which finds the writes of that time.
    const isLong = clock.now() - startedAt >= USUAL_LAG_MS;
    if (this.#writer === writer) this.#stuckSince = isLong ? startedAt : Infinity;
    if (writer.isEstablished) this.#displacements.reset();
    if (writer.isWhole) this.#loss = null;
    if (writer.isWhole) this.#setBack.onArchiveWhole();
    if (writer.hasBegun) await this.#setBack.onWritten();
    return outcome;
  }

  async #begin(shared: Shared, catalog: ReplicatedDatabase): Promise<ArchiveWriter> {
    const { parts, sources, onLoss } = shared;
    const { node, clock } = parts;
    const cluster = must(node.opened.storage.directory.cluster, () => 'The node is in no cluster');
    const { term } = catalog.status();
    const isLeading = (): boolean => node.isLeader && catalog.status().term === term;
    const store = withDeadlines(this.#options.store, clock);
    const format = this.#format;
    const { setBack, takeovers } = must(this.#watches, () => 'The archiver does not run');
    const taken = await takeOver(parts, {
      ...this.#options,
      format,
      store,
      cluster,
      isLeading,
      onLoss,
      sources,
      left: this.#left,
      onFork: () => setBack.onFork(),
      outlives: (successor) => takeovers.outlives(successor),
      compare: (reader, notes, isChanged) => setBack.compare(reader, notes, { sources, isChanged }),
    });
    if (taken.plan !== null && taken.plan.fork.reason !== 'divergence')
      node.host.identity.onTakeover();
    this.#notes = await readNotes(parts.table);
    const start = startIn(this.#notes);
    const dueSince = this.#stuckSince;
    return new ArchiveWriter(shared, taken, { ...this.#options, cluster, start, dueSince });
  }

  #dropWriter(): void {
    this.#stuckSince = Math.min(this.#stuckSince, this.#writer?.behindSince ?? Infinity);
    this.#left = this.#writer?.position ?? this.#left;
    this.#writer?.close();
    this.#writer = null;
    this.#queues?.ask.clear();
    this.#queues?.copy.clear();
  }

  #share(parts: Parts, queues: Shared['queues'], { losses, setBack }: ArchiverParts): Shared {
    const { compress, keys } = this.#options;
    const { random, clock } = parts;
    const access = { store: withDeadlines(this.#options.store, clock), keys };
    const output = async (): Promise<Output> => {
      if (this.#writer !== null) return this.#writer.output;
      const copy = keysIn(await readNotes(parts.table));
      const store = await openOwnArchive(accessToBranch(access, copy?.branch ?? ROOT), copy);
      return { store, random, compress };
    };
    return {
      parts,
      sources: new Sources(parts, output),
      queues,
      losses,
      onFailure: (error) => {
        // The next turn of the writer throws the same error.
        if (!(error instanceof Outdated)) this.#fail(error);
      },
      onGap: () => this.#onInterruption(parts, 'gaps'),
      isContained: (group) => setBack.isContained(group),
      onLoss: (reason) => this.#onLoss(parts, reason),
    };
  }

  #onLoss(parts: Parts, reason: string): void {
    const { clock, logger } = parts;
    if (this.#loss !== null) return;
    this.#loss = { reason, since: clock.now() };
    this.#error = null;
    this.#logLimit.forget();
    logger.error?.(LOST_OBJECTS, { url: this.#options.store.place, reason });
    this.#onInterruption(parts, 'losses');
  }

  /** Counts a gap or a loss of objects, and stores that the archive may lack earlier moments. */
  #onInterruption({ logger }: Parts, count: 'gaps' | 'losses'): void {
    this.#counts[count]++;
    const met = count === 'gaps' ? 'a gap' : 'a loss of objects';
    const message = `The writer of the archive has met ${met}`;
    problemsOf(logger).raise({ kind: 'archive-interrupted', subject: count, message });
  }

  #fail(error: unknown): void {
    if (this.#parts === null || this.#parts.agent.isStopped) return;
    const { logger } = this.#parts;
    const reason = messageOf(error);
    const isBroken = error instanceof AssertionError;
    if (isBroken) this.#dropWriter();
    // The requests of a deposed writer fail, for example in a partition. Its successor goes on.
    if (!isBroken && !this.#parts.node.isLeader) return;
    this.#counts.failures++;
    this.#error = reason;
    if (!this.#logLimit.allows('', reason)) return;
    const text = isBroken ? BROKEN_WRITER : 'Cannot write the archive';
    logger.error?.(text, { url: this.#options.store.place, reason });
  }
}

/** Waits for `ms`, or until the node gains or loses the lead. */
async function pause({ node, clock }: Parts, ms: number, signal: AbortSignal): Promise<void> {
  const { isLeader } = node;
  const end = clock.now() + ms;
  do await sleep(clock, Math.min(LOOK_MS, end - clock.now()), signal);
  while (clock.now() < end && node.isLeader === isLeader && !signal.aborted);
}

function needsOperator(error: unknown): boolean {
  const code = isError(error) && 'code' in error ? String(error.code) : '';
  return ['wrong-cluster', 'wrong-version', 'configuration', 'corrupt'].includes(code);
}
