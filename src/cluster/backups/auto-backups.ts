import { accountOf } from '../../base/disk/account.ts';
import { must } from '../../base/pure/assert.ts';
import type { Environment } from '../../base/pure/fields.ts';
import type { Logger } from '../../base/pure/logger.ts';
import { isOperational } from '../../base/system/failures.ts';
import type { BackupCounts } from '../../database/requests/report.ts';
import type { ClusterParts, ScheduledNode } from '../databases/cluster-parts.ts';
import type { Readiness } from '../databases/readiness.ts';
import type { InitialFile } from '../local/node-options.ts';
import { noteRestoredBackup, type RestoredBackup } from './ancestry.ts';
import { openBackupStore } from './open-store.ts';
import { readBackupPlan, readRestorePlan, type RestorePlan } from './plan.ts';
import { fetchBackup } from './restore.ts';
import { type BackupPorts, BackupSchedule } from './schedule.ts';
import { FileSpool } from './spool.ts';

const PAUSES = { pauseMs: 100, pauseMsMax: 5000 };

/** The options of `AutoBackups`. */
export interface AutoBackupOptions {
  /** Path of the backup configuration file (rqlite's format); null disables automatic backups. */
  readonly autoBackup: string | null;
  /** Path of the restore configuration file (rqlite's format); null disables the restore. */
  readonly autoRestore: string | null;
  /** The data directory of the node. */
  readonly directory: string;
  readonly logger: Logger;
}

/** Runs a node's automatic backups, and the automatic restore that initializes a new cluster. */
export class AutoBackups {
  /**
   * Provides the backup from which a new cluster is initialized; null if no restore is configured.
   * The caller must pass it as an option when opening the node.
   */
  readonly initialFile: InitialFile | null;
  readonly #stopping = new AbortController();
  readonly #makeSchedule: (node: ScheduledNode) => BackupSchedule | null;
  #schedule: BackupSchedule | null = null;
  /** The backup from which this process has founded the cluster. */
  #restored: Omit<RestoredBackup, 'atMs'> | null = null;

  /** @throws {QuorliteError} `configuration` if a configuration file is unreadable or invalid */
  constructor(
    options: AutoBackupOptions,
    environment: Environment,
    ports: BackupPorts | null = null,
  ) {
    const { autoBackup, autoRestore, directory, logger } = options;
    const plan = autoBackup === null ? null : readBackupPlan(autoBackup, environment);
    const restore = autoRestore === null ? null : readRestorePlan(autoRestore, environment);
    this.#makeSchedule = ({ databases }) => {
      if (ports !== null) return new BackupSchedule({ ...ports, databases, logger });
      if (plan === null) return null;
      const store = openBackupStore(plan.place, this.#stopping.signal);
      const spool = new FileSpool(directory, logger, () => {
        const { parts } = must(databases.scheduler, () => 'A backup has no scheduler');
        return accountOf(parts.node.opened.disk);
      });
      return new BackupSchedule({ plan, store, spool, databases, logger });
    };
    this.initialFile = restore && this.#initialFileOf(restore);
  }

  /** The backup section of `/status`; null if automatic backups are off. */
  get status(): Readonly<Record<string, unknown>> | null {
    return this.#schedule?.status ?? null;
  }

  /** Backup counters since startup; null if automatic backups are off. */
  get counts(): BackupCounts | null {
    return this.#schedule?.counts ?? null;
  }

  /**
   * Call it when the node has become a member. A cluster that was restored may continue the backups
   * that it comes from, so the node takes no requests until the catalog has noted that.
   */
  enter(parts: ClusterParts, readiness: Readiness): void {
    if (this.#restored === null) return;
    const backup = { ...this.#restored, atMs: parts.clock.calendar() };
    const release = readiness.hold('the cluster is being restored');
    const note = (): Promise<void> => noteRestoredBackup(parts, backup);
    parts.scope.spawn(parts.scope.insist(PAUSES, isOperational, note).then(release));
  }

  /**
   * Makes backups until the node has stopped, and resolves when the last backup has ended.
   *
   * When the node has stopped, any download for an automatic restore is aborted too. It must not be
   * aborted earlier: the node could take that for a failed download, and start with an empty
   * database.
   */
  async run(node: ScheduledNode): Promise<void> {
    const { signal } = this.#stopping;
    void node.stopped.then(() => this.#stopping.abort());
    this.#schedule = this.#makeSchedule(node);
    await Promise.race([node.entered, node.stopped]);
    const { scheduler } = node.databases;
    if (scheduler !== null && !signal.aborted) await this.#schedule?.run(scheduler, signal);
  }

  #initialFileOf(plan: RestorePlan): InitialFile {
    const { signal } = this.#stopping;
    let fetched: Omit<RestoredBackup, 'atMs'> | null = null;
    return {
      async *read() {
        fetched = yield* fetchBackup(plan, signal);
      },
      onLoaded: () => void (this.#restored = fetched),
      isOptional: plan.continueOnFailure,
    };
  }
}
