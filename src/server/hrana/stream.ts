import { messageOf, QuorliteError } from '../../base/pure/errors.ts';
import { markHandled } from '../../base/system/failures.ts';
import type { Access } from '../../cluster/users/access.ts';
import type { Database } from '../../database/requests/database.ts';
import { onlyReads } from '../../database/requests/open-transactions.ts';
import type { ReadRequest, Reply } from '../../database/requests/request.ts';
import type { Verdict } from '../../database/session/lost-transaction.ts';
import {
  type Carried,
  Session,
  type SessionTransaction,
  wasRejected,
} from '../../database/session/session.ts';
import { readsInSession } from '../../sqlite/execute/reads-by-text.ts';
import type { Statement } from '../../sqlite/request/command.ts';
import { keptIdOf } from '../../sqlite/request/kept-temporary.ts';
import { type SessionState, SWITCHES } from '../../sqlite/request/session-state.ts';
import type { TableRights } from '../../sqlite/request/table-rights.ts';
import { createRowsWriter } from '../../sqlite/result/create-writer.ts';
import { formatToNumber, PLAIN_FORMAT, type ResultFormat } from '../../sqlite/result/format.ts';
import { type HranaResult, readHranaResults } from '../../sqlite/result/hrana-results.ts';
import { insideOf, mayBegin, mayEnd } from '../../sqlite/text/control.ts';
import { BY_CONTENT } from '../common/declarations.ts';
import { requestKey } from '../common/idempotency.ts';
import type { InFlight } from '../common/in-flight.ts';
import { checkRights } from '../common/rights.ts';
import { levelOf, type Parameters, parseLevel } from '../http/parameters.ts';
import type { Batch } from './batch.ts';
import { HranaError } from './error.ts';

/** The dependencies and initial state of a stream. */
export interface StreamOptions {
  readonly database: Database;
  /** The database name, used for permission checks. */
  readonly name: string;
  /** Returns the client's current permissions. @throws {QuorliteError} `unauthorized` */
  readonly access: () => Access | Promise<Access>;
  readonly inFlight: InFlight;
  /** The transaction to continue, or null. */
  readonly transaction: SessionTransaction | null;
  /** Whether the client ends the stream at its first failure. A BEGIN then reports its own. */
  readonly isBrittle?: boolean;
  /** The state of the stream's session. Absent if each request stands alone. */
  readonly session?: SessionState | undefined;
  /** Whether temporary objects last until the stream closes. Default: the session's state says. */
  readonly keepsTemporary?: boolean;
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

const NO_CHANGE = { changed: false, lastInsertId: 0n, rowsAffected: 0, seconds: 0 } as const;
const NO_DESCRIPTION = { parameters: [], columns: [], isExplain: false, isReadOnly: true } as const;

/** A sequence of requests from one client, which can share a transaction. No failure closes it. */
export class Stream {
  readonly #options: StreamOptions;
  readonly #session: Session;
  #isClosed = false;
  #mayHaveWritten = false;
  /** The error of all further requests. */
  #refusal: Error | null = null;
  /** Zero-based number of the current request. */
  #number = -1;
  #seen: Pick<Reply, 'index' | 'servedBy'> = { index: 0, servedBy: '' };

  constructor(options: StreamOptions) {
    this.#options = options;
    const { database, session: state, transaction, keepsTemporary = false } = options;
    const abandon = (name: string): void => database.abandon(name);
    this.#session = new Session({ state, transaction, keepsTemporary, abandon });
  }

  /** The PRAGMAs and counters of the stream's session, if it has one. */
  get session(): SessionState | undefined {
    return this.#session.state;
  }

  /** See `Session.transaction`. */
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

  /** See `StreamOptions.isBrittle`. */
  get isBrittle(): boolean {
    return this.#options.isBrittle === true;
  }

  /** Whether the stream has been closed. */
  get isClosed(): boolean {
    return this.#isClosed;
  }

  /**
   * Runs a batch and returns the result of each statement.
   *
   * @throws {HranaError} if the stream is closed
   * @throws {QuorliteError} if the database rejects the batch. A transaction is then lost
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
    this.#number++;
    const describes = options.kind === 'describe';
    const mustReport = this.isBrittle && !describes && batch.statements.some(mayBegin);
    const request = {
      statements: batch.statements.map(toSqlite),
      mayStayOpen: options.mayStayOpen,
      describes,
      send: (carried: Carried, statements: readonly Statement[]) =>
        this.#send({ batch, statements }, options, carried),
      succeed: mustReport
        ? undefined
        : (verdicts: readonly Verdict[]) => this.#succeed(verdicts, options),
    };
    try {
      const reply = await this.#session.ask(request);
      this.#seen = { index: reply.index, servedBy: reply.servedBy };
      return reply;
    } catch (cause) {
      // The client may have sent its COMMIT without waiting for this answer.
      if (wasRejected(cause)) this.#session.lose(request, messageOf(cause));
      throw cause;
    }
  }

  /** Makes all further requests fail with `error`, as if the database had rejected them. */
  refuse(error: Error): void {
    this.#refusal = error;
  }

  /** Closes the stream, rolls back its open transaction and frees its temporary objects. */
  close(): void {
    const { session } = this;
    const wasOpen = !this.#isClosed;
    this.#session.rollBack();
    this.#isClosed = true;
    // A session that asks for `keeping` itself goes on in another stream.
    if (!wasOpen || keptIdOf(session) === null || session?.keeping !== undefined) return;
    const { database, read } = this.#options;
    const format = formatToNumber(PLAIN_FORMAT);
    const work = { statements: [], transaction: false, rows: false, format, session };
    // After a failure, the leader frees the objects when it needs their memory.
    markHandled(database.execute({ work, timeoutMs: read.timeoutMs, forward: true }));
  }

  /** `statements` are those of `batch`, as SQLite gets them. */
  async #send(
    { batch, statements }: { readonly batch: Batch; readonly statements: readonly Statement[] },
    options: RunOptions,
    carried: Carried,
  ): Promise<Reply> {
    if (this.#refusal !== null) throw this.#refusal;
    const { access: ask, name, inFlight } = this.#options;
    const access = await ask();
    // If the user may not write, run every batch as a read. A statement that writes then fails,
    // but BEGIN and COMMIT still work.
    const mayWrite = access.permits('execute', name);
    const isRead =
      !mayWrite ||
      (carried.transaction === null
        ? this.#beginsRead(batch.statements, options, access.rightsOn(name, 'execute'))
        : onlyReads(carried.transaction));
    const needed = isRead ? 'a statement that reads' : 'a statement that writes';
    checkRights(access, BY_CONTENT[needed], name);
    const rights = access.rightsOn(name, isRead ? 'query' : 'execute');
    const authorized = { ...batch, statements, ...(rights === undefined ? undefined : { rights }) };
    try {
      return await inFlight.run(() =>
        isRead
          ? this.#query(authorized, options, carried)
          : this.#execute(authorized, options, carried),
      );
    } catch (cause) {
      const isSetUp =
        carried.session !== undefined &&
        carried.transaction === null &&
        statements.every(setsSession);
      if (!isSetUp || !(cause instanceof QuorliteError) || wasRejected(cause)) throw cause;
      return inFlight
        .run(() => this.#setUpHere(authorized, options, carried))
        .catch(() => Promise.reject(cause));
    }
  }

  /**
   * Sets PRAGMAs of the session without the leader. ORMs send them on each new connection, and
   * MikroORM never releases its connection if that fails.
   */
  #setUpHere(batch: AuthorizedBatch, options: RunOptions, { session }: Carried): Promise<Reply> {
    const { database, read } = this.#options;
    return database.query({ ...read, level: 'none', work: { ...workOf(batch, options), session } });
  }

  #succeed(verdicts: readonly Verdict[], options: RunOptions): Reply {
    const writer = createRowsWriter(formatOf(options));
    for (const verdict of verdicts)
      if (verdict === 'skipped') writer.skipped();
      else if (options.kind === 'describe') writer.describe(NO_DESCRIPTION);
      else writer.changes(NO_CHANGE);
    return { ...this.#seen, body: writer.finish(), transaction: null };
  }

  #beginsRead(
    statements: readonly Statement[],
    { kind }: RunOptions,
    rights: TableRights | undefined,
  ): boolean {
    if (kind === 'describe' || statements.some(beginsReadOnly)) return true;
    const inside = insideOf(statements);
    if (inside === null) return false;
    const { database } = this.#options;
    return readsInSession(inside, this.session, () => database.onlyReads(inside, rights));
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
    const part = {
      number: this.#number,
      transaction: transaction?.kind === 'open' ? transaction.name : '',
    };
    const reply = await database.execute({
      ...transactionFields(carried, options.mayStayOpen),
      ...(key === null ? undefined : { key: requestKey(key, work, part) }),
      work: { ...work, session: this.#sessionFor(carried, options) },
      timeoutMs: read.timeoutMs,
      forward: read.forward,
      acknowledge: read.acknowledge,
      caller: read.caller,
    });
    this.#mayHaveWritten = true;
    return reply;
  }

  /**
   * A request in the middle of a rebuild must not commit its DROP if its copy cannot be kept.
   * Objects that are created just before the stream closes need not be kept.
   */
  #sessionFor({ session }: Carried, { mayStayOpen }: RunOptions): SessionState | undefined {
    if (session === undefined || this.#options.keepsTemporary !== true) return session;
    if (mayStayOpen) return { ...session, keeping: 'or undo' };
    return keptIdOf(session) === null ? session : { ...session, keeping: 'if small' };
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
  { statements, wantsRows: rows, isAtomic = false, errorPlaces, rights }: AuthorizedBatch,
  options: RunOptions,
): ReadRequest['work'] {
  const format = formatToNumber(formatOf(options, errorPlaces));
  const plain = { statements, transaction: isAtomic, rows, format };
  const work = rights === undefined ? plain : { ...plain, rights };
  return options.kind === 'describe' ? { ...work, describes: true } : work;
}

function formatOf({ kind }: RunOptions, errorPlaces = false): ResultFormat {
  const hrana = kind === 'cursor' ? 'hrana-cursor' : 'hrana';
  return { ...PLAIN_FORMAT, protocol: kind === 'typed' ? kind : hrana, errorPlaces };
}

const SET_PRAGMA = /^\s*pragma\s+(\w+)\s*=\s*\w+\s*(?:;\s*)?$/i;
const SESSION_PRAGMAS = new Set(['foreign_keys', 'recursive_triggers', ...SWITCHES]);

/** Whether a statement only sets a PRAGMA that belongs to the session. */
function setsSession({ sql }: Statement): boolean {
  const name = SET_PRAGMA.exec(sql)?.[1];
  return name !== undefined && SESSION_PRAGMAS.has(name.toLowerCase());
}

/** libSQL's variants of BEGIN, which SQLite does not have. */

const READ_ONLY_BEGIN = /^\s*begin\s+(?:transaction\s+)?readonly\s*(?:;\s*)?$/i;
const CONCURRENT_BEGIN = /^(\s*begin\s+)concurrent\b/i;

/** Detects `BEGIN TRANSACTION READONLY`. */
export function beginsReadOnly({ sql }: Statement): boolean {
  return READ_ONLY_BEGIN.test(sql);
}

/** Rewrites a BEGIN for SQLite. `CONCURRENT` becomes `IMMEDIATE`: quorlite has a single writer. */
export function toSqlite(statement: Statement): Statement {
  if (beginsReadOnly(statement)) return { ...statement, sql: 'BEGIN' };
  const sql = statement.sql.replace(CONCURRENT_BEGIN, '$1immediate');
  return sql === statement.sql ? statement : { ...statement, sql };
}

const ROWS = ',"rows":[';

/** Returns a result of the plain format without its rows. */
function withoutRows(result: HranaResult): HranaResult {
  if (result.kind !== 'result') return result;
  const json = Buffer.from(result.json.buffer, result.json.byteOffset, result.json.length);
  // A JSON string escapes its quotes, so neither text can be part of a name or a value.
  const [from, to] = [json.indexOf(ROWS) + ROWS.length, json.lastIndexOf('],"affected_row_count"')];
  if (from === to) return result;
  return { kind: 'result', json: Buffer.concat([json.subarray(0, from), json.subarray(to)]) };
}
