import type { Environment } from '../../base/pure/fields.ts';
import type { Logger } from '../../base/pure/logger.ts';
import type { BackupCounts } from '../../database/requests/report.ts';
import type { InitialFile, RunningNode } from '../local/node-options.ts';
import { readBackupPlan, readRestorePlan } from './plan.ts';
import { fetchBackup } from './restore.ts';
import { BackupSchedule } from './schedule.ts';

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
  readonly #makeSchedule: (node: RunningNode) => BackupSchedule | null;
  #schedule: BackupSchedule | null = null;

  /** @throws {QuorliteError} `configuration` if a configuration file is unreadable or invalid */
  constructor(options: AutoBackupOptions, environment: Environment) {
    const { autoBackup, autoRestore, directory, logger } = options;
    const plan = autoBackup === null ? null : readBackupPlan(autoBackup, environment);
    const restore = autoRestore === null ? null : readRestorePlan(autoRestore, environment);
    const file = `${directory}/backup.tmp`;
    this.#makeSchedule = ({ databases, id: self }) =>
      plan === null ? null : new BackupSchedule({ plan, databases, self, file, logger });
    this.initialFile =
      restore === null
        ? null
        : {
            read: () => fetchBackup(restore, this.#stopping.signal),
            isOptional: restore.continueOnFailure,
          };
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
   * Makes backups until the node has stopped, and resolves when the last backup has ended.
   *
   * When the node has stopped, any download for an automatic restore is aborted too. It must not be
   * aborted earlier: the node could take that for a failed download, and start with an empty
   * database.
   */
  async run(node: RunningNode): Promise<void> {
    const { signal } = this.#stopping;
    void node.stopped.then(() => this.#stopping.abort());
    this.#schedule = this.#makeSchedule(node);
    await this.#schedule?.run(signal);
  }
}
