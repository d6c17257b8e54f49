import { randomUUID } from 'node:crypto';

import type { Caller } from '../../base/pure/caller.ts';
import { isWorthRetry } from '../../base/pure/error-table.ts';
import { messageOf, QuorliteError } from '../../base/pure/errors.ts';
import type { Logger } from '../../base/pure/logger.ts';
import { problemsOf } from '../../base/pure/problems/list.ts';
import { memoryShare } from '../../base/system/memory.ts';
import type { SystemTimer } from '../../base/system/real-time.ts';
import { SYSTEM_CLOCK } from '../../base/system/system.ts';
import { sleep } from '../../base/system/waiting.ts';
import type { Database } from '../../database/requests/database.ts';
import type { Statement, Work } from '../../sqlite/request/command.ts';
import { checkWork, STATEMENTS_MAX, WORK_BYTES_MAX } from '../../sqlite/request/limits.ts';
import type { TableRights } from '../../sqlite/request/table-rights.ts';
import type { WriteQueueOptions } from '../../sqlite/request/write-queue-options.ts';
import { replyFailure } from '../../sqlite/result/failure.ts';
import { formatToNumber, PLAIN_FORMAT } from '../../sqlite/result/format.ts';
import { mayBegin, mayEnd } from '../../sqlite/text/control.ts';
import { requestKey } from '../common/idempotency.ts';

/** Queue statistics for `/status`. */
export interface WriteQueueStatus {
  readonly waiting: number;
  /** The sequence number of the last request that was written. */
  readonly sequenceNumber: bigint;
  /** The number of statements that failed or were dropped since the queue was created. */
  readonly errors: number;
}

const FORMAT = formatToNumber(PLAIN_FORMAT);

/** Time limit for one attempt to write a batch. */
const ATTEMPT_MS = 30_000;
/** The pause before a failed batch is retried. */
const RETRY_MS = 1000;

/**
 * The queue appends this statement to any request that might leave a transaction open. Otherwise,
 * later requests in the same batch would run inside that transaction.
 */
const ROLLBACK: Statement = {
  sql: 'ROLLBACK',
  positional: [],
  named: [],
  condition: { kind: 'not', condition: { kind: 'autocommit' } },
};
const LEFT_OPEN = 'the transaction was left open at the end of the request: it was rolled back';

const COPY_WORDS = [/\bselect\b/i, /\bfrom\b/i, /\b(?:into|create)\b/i];

interface Queued {
  readonly sequenceNumber: bigint;
  readonly statements: readonly Statement[];
  readonly bytes: number;
  /** Whether the client gets its answer before the write, and so never learns of a failure. */
  readonly isAcknowledged: boolean;
  /** Called after the write, with the request's first error or null. */
  readonly written: (error: string | null) => void;
}

/** A request that the queue has accepted. */
interface Accepted {
  readonly sequenceNumber: bigint;
  readonly written: Promise<string | null>;
}

/** A request that waits for space in a full queue. */
interface Waiter {
  readonly bytes: number;
  /** Moves the request into the queue. */
  readonly admit: () => void;
}

/** The result of executing a batch. */
interface Outcome {
  /** The error of each statement, in order. A null or missing element means no error. */
  readonly errors: readonly (string | null)[];
  /** Whether the batch is known to have been rolled back as a whole. */
  readonly isRolledBack: boolean;
}

/**
 * A FIFO queue of asynchronous writes. Each accepted request is written exactly once. The queue is
 * held only in memory, so pending writes are lost if the process dies.
 */
export class WriteQueue {
  readonly database: Database;
  readonly #name: string;
  readonly #options: WriteQueueOptions;
  readonly #rights: TableRights | undefined;
  readonly #logger: Logger;
  readonly #queue: Queued[] = [];
  readonly #waiters = new Set<Waiter>();
  #waiterBytes = 0;
  #bytes = 0;
  #newest = BigInt(SYSTEM_CLOCK.calendar()) * 1_000_000n;
  #timer: SystemTimer | null = null;
  #writing: Promise<void> | null = null;
  #isClosing = false;
  readonly #status = { sequenceNumber: 0n, errors: 0 };

  constructor(options: {
    readonly name: string;
    readonly database: Database;
    readonly options: WriteQueueOptions;
    readonly rights: TableRights | undefined;
    readonly logger: Logger;
  }) {
    this.#name = options.name;
    this.database = options.database;
    this.#options = options.options;
    this.#rights = options.rights;
    this.#logger = options.logger;
  }

  get status(): WriteQueueStatus {
    return { ...this.#status, waiting: this.#queue.length };
  }

  /**
   * Queues statements. The `written` promise in the result resolves after they have run, with their
   * first error or null. To wait for all earlier writes, queue an empty list.
   *
   * @throws {QuorliteError} `too-large` if the request exceeds a size limit
   * @throws {QuorliteError} `overloaded` if the queue stays full for `timeoutMs`, if too many
   * requests already wait for space, or if `client` disconnects while waiting
   */
  async add(
    statements: readonly Statement[],
    { timeoutMs, wait }: { readonly timeoutMs: number; readonly wait: boolean },
    client: Caller,
  ): Promise<Accepted> {
    const mayStayOpen = !this.#options.transaction && statements.some(mayBegin);
    const all = mayStayOpen ? [...statements, ROLLBACK] : statements;
    const bytes = checkWork(this.#workOf(all));
    const request = { statements: all, bytes, isAcknowledged: !wait && all.length > 0 };
    if (!this.#isFull(bytes)) return this.#push(request);
    if (this.#isClosing || this.#waiterBytes + bytes > memoryShare('queued')) throw queueFull();
    const { promise, resolve, reject } = Promise.withResolvers<Accepted>();
    const waiter: Waiter = { bytes, admit: () => resolve(this.#push(request)) };
    this.#waiters.add(waiter);
    this.#waiterBytes += bytes;
    const giveUp = (): void => {
      this.#removeWaiter(waiter);
      reject(queueFull());
    };
    const timer = SYSTEM_CLOCK.after(timeoutMs, giveUp);
    client.onDisconnect(giveUp);
    return await promise.finally(() => timer.cancel());
  }

  /** Writes the remaining requests. After `graceMs`, no further batch or retry is started. */
  async close(graceMs: number): Promise<void> {
    this.#write();
    const grace = SYSTEM_CLOCK.after(graceMs, () => (this.#isClosing = true));
    await this.#writing;
    grace.cancel();
    this.#timer?.cancel();
    const requests = this.#queue.filter(({ isAcknowledged }) => isAcknowledged).length;
    if (requests === 0) return;
    problemsOf(this.#logger).raise({
      kind: 'queued-write-discarded',
      subject: this.#name,
      message:
        `A node has stopped with ${requests} acknowledged write(s) to the database ${this.#name} ` +
        'in its queue',
      fields: { requests },
    });
  }

  #push(request: Omit<Queued, 'sequenceNumber' | 'written'>): Accepted {
    const { promise, resolve } = Promise.withResolvers<string | null>();
    const sequenceNumber = ++this.#newest;
    this.#queue.push({ ...request, sequenceNumber, written: resolve });
    this.#bytes += request.bytes;
    if (this.#queue.length >= this.#options.batchSize) this.#write();
    else this.#timer ??= SYSTEM_CLOCK.after(this.#options.timeoutMs, () => this.#write());
    return { sequenceNumber, written: promise };
  }

  /** Moves waiting requests into the queue, skipping those for which there is still no space. */
  #admitWaiters(): void {
    if (this.#isClosing) return;
    for (const waiter of this.#waiters) {
      if (this.#isFull(waiter.bytes)) continue;
      this.#removeWaiter(waiter);
      waiter.admit();
    }
  }

  #removeWaiter(waiter: Waiter): void {
    if (this.#waiters.delete(waiter)) this.#waiterBytes -= waiter.bytes;
  }

  #isFull(bytes: number): boolean {
    const isLong = this.#queue.length >= this.#options.capacity;
    return isLong || (this.#bytes > 0 && this.#bytes + bytes > memoryShare('queued'));
  }

  #write(): void {
    this.#timer?.cancel();
    this.#timer = null;
    this.#writing ??= this.#writeAll().finally(() => {
      this.#writing = null;
    });
  }

  async #writeAll(): Promise<void> {
    while (this.#queue.length > 0 && !this.#isClosing) await this.#writeBatch(this.#nextBatch());
  }

  async #writeBatch(batch: readonly Queued[]): Promise<void> {
    const outcome = await this.#execute(this.#workOf(batch.flatMap((queued) => queued.statements)));
    if (outcome === null) return;
    if (!outcome.isRolledBack || batch.length === 1) {
      this.#done(batch, outcome.errors);
      return;
    }
    // One request made the whole transaction fail. The error does not tell which, because deferred
    // constraints are checked only at the commit. So run each request in its own transaction.
    for (const queued of batch) if (!this.#isClosing) await this.#writeBatch([queued]);
  }

  /** Returns the oldest requests that fit into one batch. */
  #nextBatch(): readonly Queued[] {
    let [count, bytes, statements] = [0, 0, 0];
    for (const queued of this.#queue.slice(0, this.#options.batchSize)) {
      // A COMMIT or ROLLBACK would end the batch's transaction, so such a request runs alone.
      const mayEndBatch = this.#options.transaction && queued.statements.some(mayEnd);
      if (mayEndBatch || queued.statements.some(mayChangeConnection))
        return this.#queue.slice(0, Math.max(1, count));
      bytes += queued.bytes;
      statements += queued.statements.length;
      if (count > 0 && (bytes > WORK_BYTES_MAX || statements > STATEMENTS_MAX)) break;
      count++;
    }
    return this.#queue.slice(0, count);
  }

  /** Executes a batch with retries. Returns null if the node stops. */
  async #execute(work: Work): Promise<Outcome | null> {
    if (work.statements.length === 0) return outcomeForAll(work, null);
    // The idempotency key ensures that retries do not write the batch twice.
    const key = requestKey(randomUUID(), work);
    while (!this.#isClosing) {
      try {
        const request = { work, key, timeoutMs: ATTEMPT_MS, forward: true };
        const { body } = await this.database.execute(request);
        const failure = replyFailure(body);
        if (failure !== null) return outcomeForAll(work, failure);
        const errors = errorsOf(work.statements, body);
        return { errors, isRolledBack: work.transaction && errors.some((one) => one !== null) };
      } catch (cause) {
        // The client was told that its write is queued, so an unexpected failure is retried too.
        const error = QuorliteError.from(cause, 'not-ready');
        if (!isWorthRetry(error, 'soon', 'elsewhere', 'later'))
          return outcomeForAll(work, messageOf(error));
        this.#logger.warn?.('Queued writes failed; retrying', { reason: messageOf(error) });
        await sleep(SYSTEM_CLOCK, RETRY_MS);
      }
    }
    return null;
  }

  #done(batch: readonly Queued[], errors: readonly (string | null)[]): void {
    let isLoss = false;
    let at = 0;
    for (const { sequenceNumber, statements, bytes, isAcknowledged, written } of batch) {
      const own = errors.slice(at, at + statements.length).filter((error) => error !== null);
      at += statements.length;
      this.#queue.shift();
      this.#bytes -= bytes;
      this.#status.sequenceNumber = sequenceNumber;
      this.#status.errors += own.length;
      isLoss ||= isAcknowledged && own.length > 0;
      written(own[0] ?? null);
    }
    const failures = errors.filter((error) => error !== null);
    if (failures.length > 0) this.#report(failures, isLoss);
    this.#admitWaiters();
  }

  /** Only the log gets the error's message, because it could reveal table names. */
  #report(failures: readonly string[], isLoss: boolean): void {
    const fields = { count: failures.length, reason: failures[0] };
    if (!isLoss) {
      this.#logger.warn?.('Queued statements failed', fields);
      return;
    }
    problemsOf(this.#logger).raise({
      kind: 'queued-write-failed',
      subject: this.#name,
      message: `A queued write to the database ${this.#name} was acknowledged, and has then failed`,
      fields,
    });
  }

  #workOf(statements: readonly Statement[]): Work {
    const { transaction } = this.#options;
    const work = { statements, transaction, rows: false, format: FORMAT };
    return this.#rights === undefined ? work : { ...work, rights: this.#rights };
  }
}

/**
 * Returns whether the statement might set a PRAGMA, create a temporary object, or be a misquoted
 * copy, whose refusal stops later writes. Each would affect the other requests of its batch.
 */
function mayChangeConnection({ sql }: Statement): boolean {
  if (sql.includes('"') && COPY_WORDS.every((word) => word.test(sql))) return true;
  return /\bpragma\b/i.test(sql) || (/\bcreate\b/i.test(sql) && /\btemp(?:orary)?\b/i.test(sql));
}

function queueFull(): QuorliteError {
  return new QuorliteError('overloaded', 'the queue for writes is full, try again later');
}

/** Builds an outcome in which every statement has the same `error`. Null means success. */
function outcomeForAll({ statements }: Work, error: string | null): Outcome {
  return { errors: statements.map(() => error), isRolledBack: false };
}

function errorsOf(
  statements: readonly Statement[],
  results: Uint8Array,
): readonly (string | null)[] {
  if (!statements.includes(ROLLBACK)) return errorsIn(results);
  return resultsIn(results).map((result, at) =>
    statements[at] === ROLLBACK && result !== null ? LEFT_OPEN : (result?.error ?? null),
  );
}

/** The result of one write statement, in rqlite's JSON format. */
export interface WriteResult {
  readonly last_insert_id?: number;
  readonly rows_affected?: number;
  readonly error?: string;
}

/** Returns each statement's error or null. The list may be empty if no statement failed. */
export function errorsIn(body: Uint8Array): readonly (string | null)[] {
  // Avoid parsing the JSON if it contains no error, which is the usual case.
  if (!Buffer.from(body.buffer, body.byteOffset, body.length).includes('"error":')) return [];
  return resultsIn(body).map((result) => result?.error ?? null);
}

/** Parses the results of a write. The result of a skipped statement is null. */
function resultsIn(body: Uint8Array): readonly (WriteResult | null)[] {
  return JSON.parse(`[${new TextDecoder().decode(body)}]`) as readonly (WriteResult | null)[];
}
