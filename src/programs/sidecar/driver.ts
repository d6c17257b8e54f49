import { setTimeout as delay, setImmediate as nextTurn } from 'node:timers/promises';

import { isOutcomeUnknown } from '../../base/pure/error-table.ts';
import { messageOf, QuorliteError } from '../../base/pure/errors.ts';
import type { Request } from './active/succession.ts';
import { isInstalled } from './file/install.ts';
import { FileWatcher } from './file/watcher.ts';
import type { Replicator } from './replicator.ts';
import { type SidecarStatus, STARTING, statusOf } from './status.ts';

/** How often the list of shards is refreshed and the replication progress is saved. */
const TICK_MS = 3000;

/**
 * The pause before replication is retried after a second error in a row. It is also the minimum
 * time between status reports.
 */
const PAUSE_MS = 100;

/** How often all tables are scanned to find writes that did not fire a trigger. */
const SCAN_MS = 3_600_000;

/** Runs a `Replicator` whenever data changes in the local SQLite file or in the cluster. */
export class Driver {
  readonly #replicator: Replicator;
  readonly #report: (status: SidecarStatus) => void;
  /**
   * The shards (databases in the cluster) on which the driver is waiting for new changes. Such a
   * shard is not read again until it reports a change or the wait times out.
   */
  readonly #quiet = new Set<number>();
  #woken = Promise.withResolvers<void>();
  #isTickDue = true;
  #hasProgress = false;
  #error = '';
  #status = STARTING;
  #isReportDue = false;

  constructor(replicator: Replicator, report: (status: SidecarStatus) => void) {
    this.#replicator = replicator;
    this.#report = report;
  }

  /**
   * Runs until `signal` is aborted, and then sends the remaining changes.
   *
   * @throws {QuorliteError} when the file is deleted or replaced
   */
  async run(signal: AbortSignal): Promise<void> {
    signal.addEventListener('abort', () => this.#woken.resolve());
    const { replica } = this.#replicator;
    const watcher = new FileWatcher(replica.file, () => {
      this.#woken.resolve();
      replica.log.observe();
    });
    setInterval(() => {
      this.#isTickDue = true;
      this.#woken.resolve();
      this.#reportSoon();
    }, TICK_MS).unref();
    setInterval(() => replica.scanAll(), SCAN_MS).unref();
    while (!signal.aborted) {
      if (this.#isTickDue && watcher.isReplaced) {
        const text = `${replica.file.path} was deleted or replaced. Start the sidecar again`;
        throw new QuorliteError('disk', text);
      }
      this.#woken = Promise.withResolvers();
      const hadFailed = this.#error !== '';
      const isBusy = await this.#round();
      this.#hasProgress ||= isBusy;
      this.#reportSoon();
      if (this.#error !== '') await (hadFailed ? delay(PAUSE_MS) : nextTurn());
      else await (isBusy ? nextTurn() : this.#woken.promise);
    }
    watcher[Symbol.dispose]();
    await this.#drain();
  }

  /** See `Succession.ask`. */
  async ask(request: Request): Promise<void> {
    this.#woken.resolve();
    await this.#replicator.succession.ask(request);
    this.#reportNow();
  }

  async #drain(): Promise<void> {
    const replicator = this.#replicator;
    try {
      while (
        (await replicator.agree()) ||
        (await replicator.send()) ||
        (await replicator.collect())
      );
      await replicator.save();
    } catch {
      // Unsent changes stay in the file. The sidecar sends them when it next starts.
    }
  }

  /**
   * Runs each of the replication steps listed below once, even if an earlier step fails. Returns
   * true if any step had work to do.
   */
  async #round(): Promise<boolean> {
    const replicator = this.#replicator;
    let [isBusy, firstError] = [false, ''];
    for (const step of [
      () => this.#tick(),
      () => replicator.agree(),
      () => replicator.collect(),
      () => replicator.send(),
      () => this.#receive(),
      () => replicator.copy(),
      () => replicator.scan(),
      () => replicator.resolve(),
      () => replicator.succeed(),
      () => replicator.maintain(),
    ]) {
      try {
        if (await step()) isBusy = true;
      } catch (error) {
        // The advice for an unknown outcome is for clients. A repeated step does no harm.
        firstError ||= isOutcomeUnknown(error)
          ? 'the cluster did not confirm a write'
          : messageOf(error);
        this.#error ||= firstError;
      }
    }
    this.#error = firstError;
    return isBusy;
  }

  async #tick(): Promise<boolean> {
    if (!this.#isTickDue) return false;
    this.#isTickDue = false;
    await this.#replicator.connect();
    if (!this.#hasProgress || !this.#replicator.replica.mayTidy()) return false;
    await this.#replicator.save();
    this.#hasProgress = false;
    return false;
  }

  async #receive(): Promise<boolean> {
    const replicator = this.#replicator;
    const shards = [...replicator.applied.keys()].filter((shard) => !this.#quiet.has(shard));
    if (shards.length === 0 || !replicator.isReady) return false;
    const isBusy = await replicator.receive(shards);
    if (replicator.inbox.unfinished !== null) return true;
    for (const shard of shards) {
      this.#quiet.add(shard);
      const wait = replicator.wait(shard);
      // An error from `wait` can be ignored. The next `replicator.receive` call for this shard runs
      // into the same error and handles it.
      void Promise.allSettled([wait]).then(() => {
        this.#quiet.delete(shard);
        this.#woken.resolve();
      });
    }
    return isBusy;
  }

  #reportSoon(): void {
    if (this.#isReportDue) return;
    this.#isReportDue = true;
    setTimeout(() => {
      this.#isReportDue = false;
      this.#reportNow();
    }, PAUSE_MS);
  }

  #reportNow(): void {
    try {
      if (isInstalled(this.#replicator.replica.file)) this.#status = statusOf(this.#replicator);
      else if (this.#status !== STARTING) this.#status = { ...this.#status, state: 'repairing' };
    } catch (error) {
      this.#error ||= messageOf(error);
    }
    this.#report({ ...this.#status, error: this.#error });
  }
}
