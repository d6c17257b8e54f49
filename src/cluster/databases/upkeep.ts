import { isDeepStrictEqual } from 'node:util';

import { BUILT_IN } from '../../base/pure/built-in.ts';
import type { Clock } from '../../base/pure/clock.ts';
import { messageOf } from '../../base/pure/errors.ts';
import type { GroupId } from '../../base/pure/ids.ts';
import type { Logger } from '../../base/pure/logger.ts';
import { isTransient } from '../../base/system/failures.ts';
import type { Database } from '../../database/requests/database.ts';
import type { ReplicatedDatabase } from '../../database/requests/replicated-database.ts';
import type { Header } from '../../database/state/header.ts';
import type { Index } from '../../replication/raft/entry.ts';
import type { Scheduler } from '../background/scheduler.ts';
import type { TaskQueue } from '../background/task-queue.ts';
import { ask, run } from '../catalog/ask.ts';
import { type DatabaseRecord, isAligned } from '../catalog/records.ts';
import { type Parts, STEP_MS } from '../control/parts.ts';
import { align } from '../control/reconciler.ts';
import { CodeRenewal } from './code-renewal.ts';

/**
 * Interval between checks for due maintenance. A database is maintained only if it had no write
 * between two checks.
 */
const CHECK_INTERVAL_MS = 3000;

/** A maintenance task that has never run on a database is due this long after the node starts. */
const FIRST_MS = 3_600_000;

/** Timeout of one maintenance statement, which blocks other writes. */
const WORK_MS = 60_000;

/**
 * Updates the query planner's statistics for tables that have changed a lot. The argument makes
 * SQLite check all tables, including those that this connection has never queried.
 */
const OPTIMIZE = 'PRAGMA optimize(0x10002)';

/**
 * A database with more data than this is not vacuumed automatically. VACUUM rewrites all of the
 * data, and every rewritten page must be replicated.
 */
const VACUUM_BYTES_MAX = 268_435_456;

/**
 * A query that tells whether VACUUM is worthwhile. It returns one of:
 * - 'little': less than 10% of the pages are free.
 * - 'much': at least 10% are free, so VACUUM should run.
 * - 'too large': at least 10% are free, but the data exceeds `VACUUM_BYTES_MAX`.
 */
export const FREE_SPACE: string = `SELECT CASE
    WHEN free * 10 < pages THEN 'little'
    WHEN (pages - free) * size > ${VACUUM_BYTES_MAX} THEN 'too large'
    ELSE 'much'
  END
  FROM (SELECT (SELECT freelist_count FROM ${BUILT_IN}.pragma_freelist_count) AS free,
    (SELECT page_count FROM ${BUILT_IN}.pragma_page_count) AS pages,
    (SELECT page_size FROM ${BUILT_IN}.pragma_page_size) AS size)`;

/** The warning when the log of a database has lost its header, or the catalog has. */
export const WRONG_HEADER = 'The settings of a database differ from the catalog: repairing them';

/** What is known about a database in memory. */
interface Watched {
  checkAt: number;
  /** The log index of its last write at the previous check, if maintenance was due then. */
  seen: Index | null;
}

type Column = 'optimized' | 'vacuumed';

/**
 * Periodically optimizes and vacuums the databases for which this node is the leader. A database is
 * skipped while it is receiving writes, or while it is sleeping (closed because it is unused).
 */
export class Upkeep {
  readonly codes: CodeRenewal;
  readonly #parts: Parts;
  readonly #gateOf: (name: string) => Database;
  readonly #clock: Clock;
  readonly #logger: Logger;
  readonly #startedMs: number;
  readonly #startedAt: number;
  readonly #queue: TaskQueue;
  readonly #watched = new Map<string, Watched>();

  constructor(scheduler: Scheduler, gateOf: (name: string) => Database) {
    const { parts } = scheduler;
    const { clock, logger } = parts;
    this.codes = new CodeRenewal(parts, gateOf);
    this.#parts = parts;
    this.#gateOf = gateOf;
    this.#clock = clock;
    this.#logger = logger;
    // The nodes have not compared their clocks yet.
    this.#startedMs = parts.node.opened.clock.calendar();
    this.#startedAt = clock.now();
    // Maintenance needs much CPU time, so it gets few places.
    this.#queue = scheduler.addQueue(1);
    scheduler.addDuty((name) => this.#check(name));
  }

  #check(name: string): number {
    const { agent, node } = this.#parts;
    const id = agent.named.get(name)?.record.id;
    // A witness may lead for a moment, but has neither headers nor data.
    const replica = id === undefined || node.isWitness ? null : node.host.groups.replica(id);
    if (id === undefined || replica === null) {
      this.#watched.delete(name);
      return Infinity;
    }
    const now = this.#clock.now();
    // All databases are checked at the same times, and so share a timer.
    const leftMs = CHECK_INTERVAL_MS - ((now - this.#startedAt) % CHECK_INTERVAL_MS);
    const watched = this.#watched.get(name) ?? { checkAt: Infinity, seen: null };
    this.#watched.set(name, watched);
    if (now >= watched.checkAt && replica.leadership.leader === node.id)
      // The database may be dropped meanwhile. The next check tries again after any other error.
      this.#queue.submit(id, () =>
        this.#parts.scope.succeeds(this.#maintain(id, watched), isTransient, 'unknown-database'),
      );
    watched.checkAt = now + leftMs;
    return leftMs;
  }

  async #maintain(id: GroupId, watched: Watched): Promise<void> {
    const { agent, node } = this.#parts;
    const record = agent.catalog.databases.get(id);
    const inside = node.awake.get(id)?.inside ?? null;
    const before = watched.seen;
    watched.seen = null;
    if (record === undefined || record.name === null || inside?.leader()?.id !== node.id) return;
    const { name } = record;
    await this.#checkHeader(record, inside).catch(
      this.#parts.scope.tolerate(isTransient, 'unknown-database'),
    );
    await this.codes.renew(name);
    const columns = this.#dueOf(record);
    if (columns.length === 0 || record.header.isSealed) return;
    watched.seen = inside.status().changedIndex;
    if (before !== watched.seen) return;
    for (const column of columns) {
      if (agent.isStopped) return;
      const problem = await this.#keepUp(id, this.#gateOf(name), column).catch(messageOf);
      const about = { database: name, reason: problem };
      const task = column === 'vacuumed' ? 'VACUUM' : 'PRAGMA optimize';
      if (problem !== null) this.#logger.warn?.(`Automatic ${task} failed`, about);
    }
  }

  /** Repairs what the catalog cannot know: that the database's own log disagrees with it. */
  async #checkHeader(record: DatabaseRecord, database: ReplicatedDatabase): Promise<void> {
    const [{ agent }, { headers }] = [this.#parts, database];
    const { current, closedBy } = headers;
    if (closedBy === 0 && agrees(current, record)) return;
    await agent.catchUp(STEP_MS);
    const { databases } = agent.catalog;
    const now = databases.get(record.id);
    if (now === undefined) return;
    // Release 0.2 closed the database for a successor. If only the database is left, that failed.
    if (closedBy !== 0 && !databases.has(closedBy)) headers.reopen(STEP_MS);
    // After `quorlite recover`, the two logs can have lost different entries.
    if (!isDeepStrictEqual(now.header, record.header) || agrees(current, record)) return;
    await database.caughtUp(STEP_MS);
    if (headers.current !== current) return;
    this.#logger.warn?.(WRONG_HEADER, { database: record.name });
    await align(this.#parts, record.id);
  }

  /** Returns the maintenance tasks that are due for a database. */
  #dueOf(record: DatabaseRecord): readonly Column[] {
    const { settings, optimizedMs, vacuumedMs } = record;
    const { optimizeIntervalMs, vacuumIntervalMs } = settings;
    const due: Column[] = [];
    if (this.#isDue(vacuumedMs, vacuumIntervalMs)) due.push('vacuumed');
    if (this.#isDue(optimizedMs, optimizeIntervalMs)) due.push('optimized');
    return due;
  }

  #isDue(lastMs: number | null, intervalMs: number): boolean {
    if (intervalMs === 0) return false;
    const nextMs = lastMs === null ? this.#startedMs + FIRST_MS : lastMs + intervalMs;
    const nowMs = this.#clock.calendar();
    // A time from a clock that was ahead must not put the task off for long.
    return nowMs >= nextMs || nowMs < nextMs - 2 * Math.max(intervalMs, FIRST_MS);
  }

  /** Runs one maintenance task. Returns the reason for a failure, or null. */
  async #keepUp(id: GroupId, group: Database, column: Column): Promise<string | null> {
    const { table, agent } = this.#parts;
    // Record the time first, so that neither this node nor another repeats the task right away.
    const sql = `UPDATE databases SET ${column} = ? WHERE id = ?`;
    const now = BigInt(Math.floor(this.#clock.calendar()));
    await table.change([[sql, now, BigInt(id)]], STEP_MS);
    await agent.catchUp(STEP_MS);
    if (column === 'optimized') return run(group, OPTIMIZE, WORK_MS);
    const free = await ask(group, FREE_SPACE, STEP_MS);
    if (free === 'little') return null;
    if (free === 'much') return run(group, 'VACUUM', WORK_MS);
    if (free !== 'too large') return `cannot measure the free space in the database: ${free}`;
    return (
      'the database is too large for automatic VACUUM. To reclaim its free space, ' +
      'make a backup with --vacuum, then restore that backup'
    );
  }
}

/** Whether a database has the header that the catalog expects, or is about to get it. */
function agrees(header: Header | null, record: DatabaseRecord): boolean {
  if (!isAligned(record)) return true;
  return header === null ? record.applied === 0 : isDeepStrictEqual(header, record.header);
}
