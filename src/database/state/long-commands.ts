import { must } from '../../base/pure/assert.ts';
import type { Caller } from '../../base/pure/caller.ts';
import type { Clock } from '../../base/pure/clock.ts';
import type { QuorliteError } from '../../base/pure/errors.ts';
import type { Unfinished, ConnectionWork } from '../../sqlite/execute/work.ts';
import type { Pin } from '../../sqlite/pages/pins.ts';
import type { PageVersions } from '../../sqlite/pages/versions.ts';
import type { DatabaseLimits } from '../../sqlite/request/database-settings.ts';
import type { RequestKey } from '../../sqlite/request/request-key.ts';
import {
  failedWrite,
  leavesOpen,
  type LongWork,
  type LongWrite,
  type Written,
} from './long-work.ts';
import type { ShortTransaction } from './short-transaction.ts';

/** A command that no other may overlap: a long write, or a part of an interactive transaction. */
export interface LongCommand {
  readonly work: ConnectionWork;
  /** Where to resume the command, or null to run it from the start. */
  readonly from: Unfinished | null;
  /** Whether to try the main thread first. */
  readonly mayBeShort: boolean;
  readonly deadline: number;
  readonly key: RequestKey | null;
  /** The client waiting for the result. Used to detect that the client has disconnected. */
  readonly caller: Caller | undefined;
}

/**
 * State that carries over from one write to the next: the PRAGMA values, and a timestamp that keeps
 * 'now' in SQL date functions from running backward.
 */
type WriteContext = Pick<LongWrite, 'settings' | 'clockMs'>;

/** Options of `LongCommands`. */
export interface LongCommandsOptions {
  readonly longWork: LongWork;
  readonly short: ShortTransaction;
  readonly versions: PageVersions;
  readonly clock: Clock;
  readonly writeTimeoutMs: number;
  readonly limits: () => DatabaseLimits;
  readonly freeBytes?: () => number;
  /** Called when a worker thread fails. The client also receives the error. */
  readonly onFailure: (error: QuorliteError) => void;
}

/**
 * Runs the leader's long writes and interactive transactions, one command at a time. A transaction
 * begins on the main thread, and stays on the worker thread once it has moved there.
 */
export class LongCommands {
  readonly #options: LongCommandsOptions;
  #next: LongCommand | null = null;
  /**
   * Keeps an old version of the database readable for the worker thread. It is the version that was
   * current when the thread's command or transaction began.
   */
  #pin: Pin | null = null;
  /** Incremented when this node stops leading, so that late results of a worker are ignored. */
  #term = 0;

  constructor(options: LongCommandsOptions) {
    this.#options = options;
  }

  /** Whether a command is running on the worker thread, or has left a transaction open. */
  get isOpen(): boolean {
    return this.#pin !== null || this.#options.short.isOpen;
  }

  /** Sets the command that the next call of `run` executes. */
  give(command: LongCommand): void {
    this.#next = command;
  }

  /**
   * Runs the command that was set with `give`. Calls `done` with the result, possibly at once,
   * unless `drop` abandons the command first.
   */
  run(context: WriteContext, done: (written: Written, command: LongCommand) => void): void {
    const command = must(this.#next, () => 'No command is waiting for a worker thread');
    this.#next = null;
    const { clock, longWork, short, onFailure, versions, limits, writeTimeoutMs } = this.#options;
    const { work, from, deadline } = command;
    const continues = this.isOpen;
    const isShort = command.mayBeShort && this.#pin === null;
    const here = isShort ? short.run(work, from, context.settings) : null;
    if (here !== null) {
      if (here.rest !== null) this.#next = { ...command, from: here.rest };
      done(here, command);
      return;
    }
    const earlier = isShort || short.isOpen ? short.giveUp() : [];
    const { maxBytes, statementTimeoutMs, changes } = limits();
    const pin = this.#pin ?? versions.pinNewest();
    this.#pin = pin;
    const timeoutMs = Math.max(1, Math.ceil(deadline - clock.now()));
    const job: LongWrite = {
      ...context,
      kind: 'write',
      work,
      from,
      statementMs: Math.min(timeoutMs, statementTimeoutMs || writeTimeoutMs),
      maxBytes,
      freeBytes: this.#options.freeBytes?.() ?? Infinity,
      version: pin.version,
      pageCount: pin.pageCount,
      continues,
      earlier,
      term: this.#term,
      recordsRows: changes,
    };
    const answer = (written: Written): void => {
      if (job.term !== this.#term) return;
      const { rest, transaction } = written;
      if (transaction !== 'open') this.#releasePin();
      if (rest !== null) this.#next = { ...command, from: rest, mayBeShort: false };
      done(written, command);
    };
    const end = longWork.write(job, timeoutMs, {
      resolve: answer,
      reject: (error) => {
        onFailure(error);
        answer(failedWrite(job, error));
      },
    });
    if (leavesOpen(job)) command.caller?.onDisconnect(end);
  }

  /** Abandons the current command and any open transaction. */
  drop(): void {
    this.#term++;
    this.#next = null;
    if (this.#options.short.isOpen) this.#options.short.giveUp();
    this.#releasePin();
  }

  #releasePin(): void {
    this.#pin?.release();
    this.#pin = null;
  }
}
