/**
 * The sinks of a database are done when their stored positions equal the end of its log. Every node
 * with a copy can tell that without waking the database. Until then, the leader keeps it awake. If
 * it has no leader, those nodes report that the sinks wait, and one of them wakes it. Without
 * a majority, a node cannot know the end of the log, so it reports them as waiting too.
 */

import { messageOf } from '../../base/pure/errors.ts';
import { parsePosition } from '../../base/pure/stream-position.ts';
import type { Usage } from '../../replication/host/groups/usage.ts';
import type { Index } from '../../replication/raft/entry.ts';
import type { WorkState } from '../background/reports.ts';
import type { Scheduler } from '../background/scheduler.ts';
import type { TaskQueue } from '../background/task-queue.ts';
import type { DatabaseRecord } from '../catalog/records.ts';
import { STEP_MS } from '../control/parts.ts';
import type { DatabaseRegistry } from '../local/registry.ts';
import type { DeliveryStatus } from './delivery.ts';
import { type FeedSource, SinkFeed } from './feed.ts';
import { type LedDatabase, Sink, sinkOf, type SinksOptions } from './sink.ts';

/** How often a database in memory is checked for a new leader. */
export const LEADER_CHECK_MS = 250;

/** How often a sleeping database is checked while its sinks wait. */
const WAITING_CHECK_MS = 2000;

/** How long a node leaves the wake to each node of a lower rank. */
const RANK_MS = 10_000;

/** How long a database sleeps whose failing sink has made room for others. */
const YIELD_MS = 30_000;

/** What all sinks of a node share. */
export interface SinkParts extends SinksOptions {
  readonly scheduler: Scheduler;
  readonly databases: DatabaseRegistry;
  readonly wakes: TaskQueue;
}

/** A sink in `/status`. One that is `idle` has everything; one that is `waiting` has no leader. */
export interface SinkStatus extends DeliveryStatus {
  readonly state: 'running' | 'idle' | 'waiting';
}

/** The sinks of one database name on this node. */
export class DatabaseSinks {
  readonly sinks: Map<string, Sink> = new Map();
  readonly #parts: SinkParts;
  readonly #name: string;
  #record: DatabaseRecord;
  /** With `bystander`, other nodes deliver and report. */
  #role: 'leader' | 'no leader' | 'bystander' = 'bystander';
  #hold: Usage | null = null;
  /** How far the slowest sink had come at the previous check. */
  #reached: Index | null = null;
  #succeededAt: number | null = null;
  #dueSince: number | null = null;
  /** When this node first found that the database has no majority, or null if it has one. */
  #doubtedSince: number | null = null;
  #wakeAt = 0;
  #wakeError: string | null = null;

  constructor(parts: SinkParts, name: string, record: DatabaseRecord) {
    this.#parts = parts;
    this.#name = name;
    this.#record = record;
  }

  get state(): WorkState | null {
    if (this.#role === 'bystander') return null;
    const error = this.#role === 'leader' ? this.#failure : this.#whyWaiting;
    const dueAt = Math.min(
      this.#noteDoubt() ?? Infinity,
      (this.#dueSince ?? Infinity) + this.#batchDelayMs,
    );
    const dueSince = dueAt <= this.#now ? dueAt : null;
    return { database: this.#name, succeededAt: this.#succeededAt, dueSince, error };
  }

  /** Returns null if another node reports the sink. */
  statusOf(name: string): SinkStatus | null {
    const { delivery, progress } = this.sinkNamed(name);
    if (delivery !== null) return { ...delivery, state: 'running' };
    if (this.#role !== 'no leader') return null;
    const known = { index: this.#storedIndex(name), ...progress.totals };
    const since = this.#dueSince ?? this.#noteDoubt();
    if (since === null) return { ...known, lagMs: 0, failures: 0, error: '', state: 'idle' };
    const lagMs = Math.round(this.#now - since);
    const error = this.#parts.scheduler.obstacleOf(this.#name) ?? this.#whyWaiting;
    return { ...known, lagMs, failures: progress.failures, error, state: 'waiting' };
  }

  sinkNamed(sink: string): Sink {
    const known = this.sinks.get(sink) ?? new Sink(this.#parts, { database: this.#name, sink });
    this.sinks.set(sink, known);
    return known;
  }

  /** Runs the sinks `wanted` if this node leads. Returns the time until the next check. */
  check(record: DatabaseRecord, wanted: readonly string[]): number {
    const { node } = this.#parts.scheduler.parts;
    this.#record = record;
    const replica = node.host.groups.replica(record.id);
    const machine = node.awake.has(record.id) ? node.machines.get(record.id) : undefined;
    const leader = replica?.leadership.leader ?? null;
    const leads = leader === node.id && replica !== null && machine !== undefined;
    const led = leads ? this.#ledBy({ replica, machine }) : null;
    for (const name of wanted) this.sinkNamed(name);
    for (const [name, sink] of this.sinks)
      if (led !== null && wanted.includes(name)) sink.deliver(record, led);
      else void sink.stop();
    const end = replica?.core.last ?? node.host.groups.closedLastIndex(record.id);
    const isDone = wanted.every((name) => (sinkOf(record, name).position || '0') === String(end));
    const rank = leader === null ? this.#parts.scheduler.surroundings.rankFor(record.id) : null;
    if (leads) this.#role = 'leader';
    else this.#role = rank === null || replica?.isOutside === true ? 'bystander' : 'no leader';
    this.#noteProgress(wanted, isDone);
    this.#keepAwake(leads && !isDone);
    if (rank !== null && replica === null && this.#mayWake(rank))
      this.#parts.wakes.submit(record.id, () => this.#wake(record));
    else this.#parts.wakes.cancel(record.id);
    if (replica !== null) return LEADER_CHECK_MS;
    return isDone || !node.held.has(record.id) ? Infinity : WAITING_CHECK_MS;
  }

  /** Resolves when all deliveries have ended. */
  async stop(): Promise<void> {
    this.#role = 'bystander';
    this.#keepAwake(false);
    this.#parts.wakes.cancel(this.#record.id);
    await Promise.all(this.sinks.values().map((sink) => sink.stop()));
  }

  get #now(): number {
    return this.#parts.scheduler.parts.clock.now();
  }

  get #failure(): string | null {
    return (
      this.sinks.values().find(({ progress }) => progress.failures > 0)?.progress.error ?? null
    );
  }

  get #whyWaiting(): string {
    return this.#wakeError ?? this.#failure ?? 'the database has no leader yet';
  }

  /** For how long the sinks may hold changes back on purpose. */
  get #batchDelayMs(): number {
    if (this.#failure !== null) return 0;
    return Math.max(0, ...this.sinks.keys().map((name) => sinkOf(this.#record, name).batchDelayMs));
  }

  /** Updates and returns `#doubtedSince`. Reports call it, as a sleeping database has no checks. */
  #noteDoubt(): number | null {
    const isInDoubt =
      this.#role === 'no leader' && this.#parts.scheduler.obstacleOf(this.#name) !== null;
    this.#doubtedSince = isInDoubt ? (this.#doubtedSince ?? this.#now) : null;
    return this.#doubtedSince;
  }

  #storedIndex(name: string): Index {
    return (parsePosition(sinkOf(this.#record, name).position)?.index ?? 1) - 1;
  }

  /** A busy database is never done, so each step of its slowest sink counts as a success. */
  #noteProgress(wanted: readonly string[], isDone: boolean): void {
    const indexOf = (name: string): Index =>
      this.sinkNamed(name).delivery?.index ?? this.#storedIndex(name);
    const reached = Math.min(...wanted.map(indexOf));
    if (isDone || reached > (this.#reached ?? Infinity)) {
      if (this.#noteDoubt() === null) this.#succeededAt = this.#now;
      this.#dueSince = null;
      this.#wakeError = null;
    }
    if (!isDone) this.#dueSince ??= this.#now;
    this.#reached = reached;
  }

  /** A sink that fails gives way if too many databases are awake, and continues later. */
  #keepAwake(isWanted: boolean): void {
    const { node } = this.#parts.scheduler.parts;
    const yields = isWanted && node.host.groups.excess > 0 && this.#failure !== null;
    if (yields) this.#wakeAt = this.#now + YIELD_MS;
    this.#hold?.end();
    this.#hold = isWanted && !yields ? (node.held.get(this.#record.id)?.usage ?? null) : null;
    this.#hold?.begin();
    // The leader may let the database sleep for that reason. This node must not undo it at once.
    if (this.#role === 'bystander' && node.host.groups.excess > 0)
      this.#wakeAt = this.#now + YIELD_MS;
  }

  #mayWake(rank: number): boolean {
    if (this.#dueSince === null) return false;
    return this.#now >= Math.max(this.#dueSince, this.#wakeAt) + rank * RANK_MS;
  }

  async #wake({ id }: DatabaseRecord): Promise<boolean> {
    try {
      const held = this.#parts.scheduler.parts.node.held.get(id);
      await held?.use((database) => database.caughtUp(STEP_MS));
      this.#wakeError = null;
    } catch (error) {
      this.#wakeError = messageOf(error);
    }
    return this.#wakeError === null;
  }

  #ledBy(source: Pick<FeedSource, 'replica' | 'machine'>): LedDatabase {
    const { databases, scheduler, clock } = this.#parts;
    const { node, agent } = scheduler.parts;
    const { id: group } = this.#record;
    const changes: FeedSource['changes'] = async (request) =>
      (await databases.find(this.#name)).changes({ ...request, group });
    return {
      node: node.id,
      databases,
      row: () => agent.catalog.databases.get(group),
      feed: (onClosed) => {
        const feed = new SinkFeed({ ...source, clock, changes, onClosed });
        return (request) => feed.read(request);
      },
    };
  }
}
