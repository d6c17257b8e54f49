import type { Access } from '../../cluster/users/access.ts';
import type { Database } from '../../database/requests/database.ts';
import type { ReadRequest, Reply } from '../../database/requests/request.ts';
import { type Carried, Session, type SessionTransaction } from '../../database/session/session.ts';
import type { Statement } from '../../sqlite/request/command.ts';
import type { SessionState } from '../../sqlite/request/session-state.ts';
import type { TableRights } from '../../sqlite/request/table-rights.ts';
import { formatToNumber, PLAIN_FORMAT } from '../../sqlite/result/format.ts';
import { type HranaResult, readHranaResults } from '../../sqlite/result/hrana-results.ts';
import { insideOf, mayBegin, mayEnd } from '../../sqlite/text/control.ts';
import { checkPermissions } from '../gate.ts';
import { levelOf, type Parameters, parseLevel } from '../http/parameters.ts';
import { requestKey } from '../idempotency.ts';
import type { InFlight } from '../in-flight.ts';
import type { Batch } from './batch.ts';
import { HranaError } from './error.ts';
import { beginsReadOnly, toSqlite } from './transactions.ts';
import { withoutRows } from './without-rows.ts';

/** The dependencies and initial state of a stream. */
export interface StreamOptions {
  readonly database: Database;
  /** The database name, used for permission checks. */
  readonly name: string;
  /** Returns the client's current permissions. @throws {QuorliteError} `unauthorized` */
  readonly access: () => Access | Promise<Access>;
  readonly inFlight: InFlight;
  /** The open transaction to continue, or null. */
  readonly transaction: SessionTransaction | null;
  /** The state of the stream's session. Absent if each request stands alone. */
  readonly session?: SessionState | undefined;
  /** The `Idempotency-Key` for the stream's writes, or null. */
  readonly key: string | null;
  /** The options for each database request, such as the read consistency level and timeout. */
  readonly read: Omit<ReadRequest, 'work' | 'transaction' | 'mayStayOpen'> & Parameters['promise'];
}

/**
 * Builds the options for a stream's reads. `level` is the consistency level from the
 * `X-Quorlite-Level` header. If it is empty, the level from the query string applies.
 */
export function readsOf(
  database: Database,
  { bounds, promise, level: usual, timeoutMs }: Parameters,
  level: string,
): StreamOptions['read'] {
  const wanted = level === '' ? usual : parseLevel(level);
  return { ...bounds, ...promise, level: levelOf(wanted, database), timeoutMs, forward: true };
}

/** Options for running a batch. */
export interface RunOptions {
  /** Whether the client may continue a transaction that the batch leaves open. */
  readonly mayStayOpen: boolean;
  /**
   * Selects a special result format. Results in the `typed` format must be fetched with
   * `Stream.ask` and decoded with `readTyped`.
   */
  readonly kind?: 'describe' | 'cursor' | 'typed';
}

/** A batch with the client's table rights. `rights` is absent if access is unrestricted. */
interface AuthorizedBatch extends Batch {
  readonly rights?: TableRights;
}

/** A sequence of requests from one client, which can share a transaction. */
export class Stream {
  readonly #options: StreamOptions;
  readonly #session: Session;
  #isClosed = false;
  #mayHaveWritten = false;
  /** Zero-based number of the current request. */
  #number = -1;
  #seen: Pick<Reply, 'index' | 'servedBy'> = { index: 0, servedBy: '' };

  constructor(options: StreamOptions) {
    this.#options = options;
    const { database, session: state, transaction } = options;
    this.#session = new Session({ state, transaction, abandon: (name) => database.abandon(name) });
  }

  /** The PRAGMAs and counters of the stream's session, if it has one. */
  get session(): SessionState | undefined {
    return this.#session.state;
  }

  /** The open transaction, or null in autocommit mode. */
  get transaction(): SessionTransaction | null {
    return this.#session.transaction;
  }

  /** The log index of the last reply, and the node that served it. */
  get seen(): Pick<Reply, 'index' | 'servedBy'> {
    return this.#seen;
  }

  /** Whether the database has executed a batch of this stream that may have changed data. */
  get mayHaveWritten(): boolean {
    return this.#mayHaveWritten;
  }

  /** Whether the stream has been closed. */
  get isClosed(): boolean {
    return this.#isClosed;
  }

  /**
   * Runs a batch and returns the result of each statement.
   *
   * @throws {HranaError} if the stream is closed
   * @throws {QuorliteError} if the database rejects the batch. In a transaction this also closes
   *   the stream, so that later statements do not run outside the transaction
   */
  async run(batch: Batch, options: RunOptions): Promise<readonly HranaResult[]> {
    const results = [...readHranaResults((await this.ask(batch, options)).body)];
    for (const at of options.kind === undefined ? (batch.rowless ?? []) : [])
      if (results[at] !== undefined) results[at] = withoutRows(results[at]);
    return results;
  }

  /** Runs a batch as `run` does, but returns the database's reply without decoding it. */
  async ask(batch: Batch, options: RunOptions): Promise<Reply> {
    if (this.#isClosed) throw new HranaError('STREAM_CLOSED', 'The stream is closed');
    const statements = batch.statements.map(toSqlite);
    const wasOpen = this.transaction !== null;
    this.#number++;
    try {
      const { access: ask, name, inFlight } = this.#options;
      const access = await ask();
      // If the user may not write, run every batch as a read. A statement that writes then fails,
      // but BEGIN and COMMIT still work.
      const mayWrite = access.permits('execute', name);
      const isRead =
        !mayWrite || this.#isRead(batch.statements, options, access.rightsOn(name, 'execute'));
      checkPermissions(access, [isRead ? 'query' : 'execute'], name);
      const rights = access.rightsOn(name, isRead ? 'query' : 'execute');
      const authorized = {
        ...batch,
        statements,
        ...(rights === undefined ? undefined : { rights }),
      };
      const send = (carried: Carried): Promise<Reply> =>
        isRead
          ? this.#query(authorized, options, carried)
          : this.#execute(authorized, options, carried);
      const reply = await inFlight.run(() => this.#session.ask({ statements, isRead }, send));
      this.#seen = { index: reply.index, servedBy: reply.servedBy };
      return reply;
    } catch (cause) {
      if (wasOpen || statements.some(mayBegin)) this.close();
      throw cause;
    }
  }

  /** Closes the stream and rolls back its open transaction. */
  close(): void {
    this.#session.rollBack();
    this.#isClosed = true;
  }

  #isRead(
    statements: readonly Statement[],
    { kind }: RunOptions,
    rights: TableRights | undefined,
  ): boolean {
    if (this.transaction !== null) return this.transaction.isReadOnly;
    if (kind === 'describe' || statements.some(beginsReadOnly)) return true;
    const inside = insideOf(statements);
    return inside !== null && this.#options.database.onlyReads(inside, rights);
  }

  #query(batch: AuthorizedBatch, options: RunOptions, carried: Carried): Promise<Reply> {
    const { statements } = batch;
    const isInside = carried.transaction !== null;
    const work = { ...workOf(batch, options), session: carried.session };
    const isPlain =
      options.kind === 'describe' ||
      (!isInside && !statements.some((one) => mayBegin(one) || mayEnd(one)));
    // Snapshots are limited in number, so ask for one only if it may be needed afterwards.
    const mayBeOpen = isInside || (!isPlain && insideOf(statements) === null);
    return this.#options.database.query({
      ...this.#options.read,
      ...transactionFields(carried, mayBeOpen && options.mayStayOpen),
      work: isPlain ? work : { ...work, isInside },
    });
  }

  async #execute(batch: AuthorizedBatch, options: RunOptions, carried: Carried): Promise<Reply> {
    const { database, read, key, transaction } = this.#options;
    const work = workOf(batch, options);
    const part = { number: this.#number, transaction: transaction?.name ?? '' };
    const reply = await database.execute({
      ...transactionFields(carried, options.mayStayOpen),
      ...(key === null ? undefined : { key: requestKey(key, work, part) }),
      work: { ...work, session: carried.session },
      timeoutMs: read.timeoutMs,
      forward: read.forward,
      acknowledge: read.acknowledge,
      caller: read.caller,
    });
    this.#mayHaveWritten = true;
    return reply;
  }
}

function transactionFields(
  { transaction }: Carried,
  mayStayOpen: boolean,
): Pick<ReadRequest, 'transaction' | 'mayStayOpen'> {
  return {
    ...(transaction === null ? undefined : { transaction }),
    ...(mayStayOpen ? { mayStayOpen } : undefined),
  };
}

function workOf(
  { statements, wantsRows: rows, isAtomic = false, rights }: AuthorizedBatch,
  { kind }: RunOptions,
): ReadRequest['work'] {
  const hrana = kind === 'cursor' ? 'hrana-cursor' : 'hrana';
  const protocol = kind === 'typed' ? kind : hrana;
  const format = formatToNumber({ ...PLAIN_FORMAT, protocol });
  const plain = { statements, transaction: isAtomic, rows, format };
  const work = rights === undefined ? plain : { ...plain, rights };
  return kind === 'describe' ? { ...work, describes: true } : work;
}
