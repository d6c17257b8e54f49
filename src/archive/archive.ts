import type { Environment } from '../base/fields.ts';
import type { Logger } from '../base/logger.ts';
import type { InitialFile, RunningNode } from '../db/node.ts';
import type { BackupCounts } from '../db/report.ts';
import { readBackupPlan, readRestorePlan } from './plan.ts';
import { fetchBackup } from './restore.ts';
import { BackupSchedule } from './schedule.ts';

/** Paths of configuration files in rqlite's format; null disables the feature. */
export interface ArchiveOptions {
  readonly autoBackup: string | null;
  readonly autoRestore: string | null;
  /** The data directory of the node. */
  readonly directory: string;
  readonly logger: Logger;
}

/** Runs a node's automatic backups, and the automatic restore that initializes a new cluster. */
export class Archive {
  /** The backup to restore, to be passed in the node's options; null if there is none. */
  readonly initialFile: InitialFile | null;
  readonly #ending = new AbortController();
  readonly #makeSchedule: (node: RunningNode) => BackupSchedule | null;
  #schedule: BackupSchedule | null = null;

  /** @throws {QuorliteError} `configuration` when a file cannot be used */
  constructor(options: ArchiveOptions, environment: Environment) {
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
            write: (path) => fetchBackup(restore, path, this.#ending.signal),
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
   * Makes backups until the node has stopped, and resolves when none is in progress. A restore is
   * aborted only after the stop; otherwise the node could treat it as failed and continue.
   */
  async run(node: RunningNode): Promise<void> {
    const { signal } = this.#ending;
    void node.stopped.then(() => this.#ending.abort());
    this.#schedule = this.#makeSchedule(node);
    await this.#schedule?.run(signal);
  }
}
