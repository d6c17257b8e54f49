import { open, rm, statfs } from 'node:fs/promises';
import path from 'node:path';
import { pipeline } from 'node:stream/promises';

import { encodeText } from '../../base/pure/bytes.ts';
import { formatDuration } from '../../base/pure/duration.ts';
import { messageOf } from '../../base/pure/errors.ts';
import type { NodeId } from '../../base/pure/ids.ts';
import type { Logger } from '../../base/pure/logger.ts';
import { pauseAfter } from '../../base/pure/polling.ts';
import { LargeFile } from '../../base/system/large-file.ts';
import { SYSTEM_CLOCK } from '../../base/system/system.ts';
import { sleep } from '../../base/system/waiting.ts';
import type { Database } from '../../database/requests/database.ts';
import type { BackupCounts } from '../../database/requests/report.ts';
import type { DatabaseStatus } from '../../database/requests/request.ts';
import type { DatabaseRegistry } from '../local/registry.ts';
import { contentOf, folderOf, type ObjectStore, type Range } from '../objects/object-store.ts';
import { BackupCoverage } from './coverage.ts';
import { EMPTY_BYTES_MAX } from './empty-database.ts';
import { belongsTo, prefixed, recordName, timed } from './object-name.ts';
import { openBackupStore } from './open-store.ts';
import { OriginGuard } from './origin-guard.ts';
import type { BackupPlan } from './plan.ts';
import { type BackupRecord, readRecord } from './record.ts';

/** How often to check whether this node is the leader and a backup is due. */
const CHECK_INTERVAL_MS = 1000;

/** Timeout of a request to the cluster. */
const REQUEST_TIMEOUT_MS = 30_000;

/** The delay before a failed backup is retried. It doubles with each further failure. */
const PAUSE_MS = 1000;
const PAUSE_MS_MAX = 300_000;

/** The options of a `BackupSchedule`. */
export interface ScheduleOptions {
  readonly plan: BackupPlan;
  readonly databases: DatabaseRegistry;
  readonly self: NodeId;
  /** Path of the temporary file that holds a backup during its upload. */
  readonly file: string;
  readonly logger: Logger;
}

/** The backup state of one database. */
interface Job {
  /** The database's status, saved when this node last caught up with the log. Initially null. */
  status: DatabaseStatus | null;
  newest: BackupRecord | null;
  failures: number;
  error: string;
  /** Says that the database is empty while others have data. Otherwise ''. */
  warning: string;
  /** When a backup was last stored or found to be current, in milliseconds since 1970. */
  goodMs?: number;
  /** When the next backup is due, on the `performance.now()` clock. */
  dueAt: number;
}

/**
 * Periodically backs up the databases that have changed, one at a time. A chain-replicated database
 * is backed up by the first node of its chain. All other databases are backed up by the leader of
 * the `main` database.
 *
 * Each backup is written to a local file before it is uploaded, so that a slow upload does not
 * block the database.
 */
export class BackupSchedule {
  readonly #options: ScheduleOptions;
  readonly #target: ObjectStore;
  readonly #wanted: readonly string[];
  readonly #guard: OriginGuard;
  readonly #coverage: BackupCoverage;
  readonly #requests = new AbortController();
  readonly #jobs = new Map<string, Job>();
  readonly #counts = { stored: 0, failed: 0, unchanged: 0, known: 0 };

  constructor(options: ScheduleOptions) {
    this.#options = options;
    this.#wanted = options.plan.databases ?? ['main'];
    this.#coverage = new BackupCoverage(options.databases, this.#wanted, options.logger);
    this.#target = openBackupStore(options.plan.place, this.#requests.signal);
    this.#guard = new OriginGuard(this.#target, options.plan, options.databases);
  }

  get counts(): BackupCounts {
    const databases = [...this.#jobs].map(([name, { failures, goodMs }]) => {
      return { name, isFailing: failures > 0, goodMs };
    });
    return { ...this.#counts, databases };
  }

  /**
   * The backup section of `/status`, with rqlite's field names. `databases` lists only those that
   * this node backs up.
   */
  get status(): Readonly<Record<string, unknown>> {
    const { intervalMs, compress } = this.#options.plan;
    const databases = [...this.#jobs].map(([name, { newest, error, warning, dueAt }]) => {
      const next = new Date(Date.now() + dueAt - performance.now());
      const status = {
        last_upload_time: newest?.time ?? null,
        last_upload_index: newest?.index ?? 0,
        last_error: error,
        warning,
        next_upload_time: next.toISOString(),
      };
      return [name, status];
    });
    return {
      upload_destination: this.#target.place,
      upload_interval: formatDuration(intervalMs),
      compress,
      databases: Object.fromEntries(databases),
    };
  }

  /** Makes backups until `signal` is aborted. Never rejects. */
  async run(signal: AbortSignal): Promise<void> {
    const { plan } = this.#options;
    const checkIntervalMs = Math.min(CHECK_INTERVAL_MS, plan.intervalMs);
    signal.addEventListener('abort', () => this.#requests.abort(signal.reason));
    await this.#removeFile();
    while (!signal.aborted) {
      await this.#runDueJobs(signal);
      await sleep(SYSTEM_CLOCK, checkIntervalMs, signal);
    }
  }

  async #runDueJobs(signal: AbortSignal): Promise<void> {
    this.#list();
    for (const [name, job] of this.#jobs) {
      if (performance.now() >= job.dueAt && !signal.aborted) await this.#try(name, job, signal);
    }
  }

  /** Keeps one job for each database that this node must back up. */
  #list(): void {
    const { databases, self } = this.#options;
    const wanted = this.#wanted;
    const leader = databases.main.leader()?.id;
    const all = wanted.includes('*') ? databases.known().map(({ name }) => name) : wanted;
    const headOf = (name: string): string | undefined => databases.knownAs(name)?.chain?.order[0];
    const names = new Set(all.filter((name) => (headOf(name) ?? leader) === self));
    for (const name of this.#jobs.keys()) if (!names.has(name)) this.#jobs.delete(name);
    for (const name of names) if (!this.#jobs.has(name)) this.#jobs.set(name, newJob());
  }

  async #try(name: string, job: Job, signal: AbortSignal): Promise<void> {
    const { plan, logger } = this.#options;
    let pauseMs = plan.intervalMs;
    try {
      await this.#update(name, job, signal);
      job.goodMs = Date.now();
      job.warning = await this.#coverage.check(name, job.warning);
      job.failures = 0;
      job.error = '';
    } catch (error) {
      pauseMs = pauseAfter(job.failures++, { pauseMs: PAUSE_MS, pauseMsMax: PAUSE_MS_MAX });
      job.error = messageOf(error);
      if (!signal.aborted) {
        this.#counts.failed++;
        logger.warn?.('Cannot store a backup', { database: name, reason: job.error });
      }
    } finally {
      await this.#removeFile();
    }
    job.dueAt = performance.now() + pauseMs;
  }

  async #removeFile(): Promise<void> {
    const { file, logger } = this.#options;
    await rm(file, { force: true }).catch((error: unknown) => {
      logger.warn?.('Cannot remove the temporary backup file', { reason: messageOf(error) });
    });
  }

  /** Backs up one database, unless the newest stored backup already contains its last change. */
  async #update(name: string, job: Job, signal: AbortSignal): Promise<void> {
    const { plan, databases, logger } = this.#options;
    const database = await databases.find(name);
    const now = database.status();
    // `caughtUp()` reopens a database that was closed for being idle, so call it only if the
    // database has changed since the last check.
    if (now.group !== job.status?.group || now.appliedIndex !== job.status.appliedIndex) {
      await database.caughtUp(REQUEST_TIMEOUT_MS);
      job.status = database.status();
    }
    const { clusterId, group, changedIndex, databaseBytes } = job.status;
    // Never overwrite a backup with an empty database.
    if (databaseBytes <= EMPTY_BYTES_MAX) return;
    const stored = plan.databases === null ? plan.name : prefixed(plan.name, name);
    const source = `${clusterId}-${group}`;
    const isFirst = job.newest === null;
    const record = await readRecord(this.#target, stored);
    job.newest = record === 'malformed' ? null : record;
    if (job.newest?.source !== source || job.newest.index !== changedIndex) {
      await this.#guard.check(stored);
      job.newest = await this.#store(stored, { database, source }, signal);
      this.#counts.stored++;
      const { object, index } = job.newest;
      logger.info?.('Stored a backup', { database: name, object, index });
    } else if (isFirst) this.#counts.known++;
    else this.#counts.unchanged++;
  }

  async #store(
    name: string,
    { database, source }: { readonly database: Database; readonly source: string },
    signal: AbortSignal,
  ): Promise<BackupRecord> {
    const { plan, file, logger } = this.#options;
    const { vacuum, compress } = plan;
    const { bavail, bsize } = await statfs(path.dirname(file));
    if (bavail * bsize < 2 * database.status().databaseBytes)
      throw new Error('this node has too little free disk space for a copy of the database');
    const { index, pieces } = await database.backup({
      content: { format: 'binary', vacuum, compress, tables: [] },
      level: 'linearizable',
      timeoutMs: REQUEST_TIMEOUT_MS,
    });
    await pipeline(pieces, new LargeFile(file), { signal });
    const isOwn = (object: string): boolean => belongsTo(name, object);
    await this.#target.clean(folderOf(name), isOwn).catch((error: unknown) => {
      logger.info?.('Cannot remove unfinished backup uploads', { reason: messageOf(error) });
    });
    const time = new Date();
    const object = plan.timestamp ? timed(name, time) : name;
    await putFile(this.#target, object, file);
    const record = { object, source, index, time: time.toISOString() };
    await this.#target.put(recordName(name), contentOf(encodeText(JSON.stringify(record))));
    return record;
  }
}

async function putFile(store: ObjectStore, name: string, source: string): Promise<void> {
  await using file = await open(source);
  const read = async ({ offset, bytes }: Range): Promise<Uint8Array> =>
    (await file.read(new Uint8Array(bytes), { position: offset })).buffer;
  await store.put(name, { bytes: (await file.stat()).size, read });
}

function newJob(): Job {
  return { status: null, newest: null, failures: 0, error: '', warning: '', dueAt: 0 };
}
