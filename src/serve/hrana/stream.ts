import type { Access } from '../../access/access.ts';
import { QuorliteError } from '../../base/errors.ts';
import type { Statement } from '../../command/command.ts';
import type { TableRights } from '../../command/table-rights.ts';
import type { Database } from '../../db/database.ts';
import type { ReadRequest, Reply } from '../../db/request.ts';
import { formatToNumber, PLAIN_FORMAT } from '../../result/format.ts';
import { type HranaResult, readHranaResults } from '../../result/hrana-results.ts';
import { checkPermissions } from '../gate.ts';
import { levelOf, type Parameters, parseLevel } from '../http/parameters.ts';
import { requestKey } from '../idempotency.ts';
import type { InFlight } from '../in-flight.ts';
import type { Batch } from './batch.ts';
import { HranaError } from './error.ts';
import {
  asRead,
  beginsReadOnly,
  commitNothing,
  insideOf,
  mayBegin,
  withoutConcurrent,
} from './transactions.ts';

/** The transaction of a stream. */
export interface OpenTransaction {
  /** As the database names it. */
  readonly name: string;
  readonly isReadOnly: boolean;
}

/** What a stream is made of. */
export interface StreamOptions {
  readonly database: Database;
  /** Its name, for the rights of the client. */
  readonly name: string;
  /** What the client may do now. @throws {QuorliteError} `unauthorized` */
  readonly access: () => Access | Promise<Access>;
  readonly inFlight: InFlight;
  /** Null: none is open. */
  readonly transaction: OpenTransaction | null;
  /** The `Idempotency-Key` of its writes; null: they have none. */
  readonly key: string | null;
  /** How its reads are answered, and when its writes are. */
  readonly read: Omit<ReadRequest, 'work' | 'transaction' | 'mayStayOpen'> & Parameters['promise'];
}

/** Reads as a request wants them: `level` is what its field says, empty for none. */
export function readsOf(
  database: Database,
  { bounds, promise, level: usual, timeoutMs }: Parameters,
  level: string,
): StreamOptions['read'] {
  const wanted = level === '' ? usual : parseLevel(level);
  return { ...bounds, ...promise, level: levelOf(wanted, database), timeoutMs, forward: true };
}

/** What the database is asked besides statements. */
export interface Wish {
  /** The client may go on with a transaction that this leaves open. */
  readonly mayStayOpen: boolean;
  /** `typed`: results for `readTyped`, from `ask`. */
  readonly kind?: 'describe' | 'cursor' | 'typed';
}

/** A batch whose client may use some tables only; missing: it may use all of the database. */
interface JudgedBatch extends Batch {
  readonly rights?: TableRights;
}

/** A client's requests that follow each other, and can share a transaction. */
export class Stream {
  readonly #options: StreamOptions;
  #transaction: OpenTransaction | null;
  #isClosed = false;
  /** Of the request under way, from 0 on. */
  #number = -1;
  #seen: Pick<Reply, 'index' | 'servedBy'> = { index: 0, servedBy: '' };

  constructor(options: StreamOptions) {
    this.#options = options;
    this.#transaction = options.transaction;
  }

  /** Null: every statement stands by itself. */
  get transaction(): OpenTransaction | null {
    return this.#transaction;
  }

  /** What the last reply said about where it comes from. */
  get seen(): Pick<Reply, 'index' | 'servedBy'> {
    return this.#seen;
  }

  /** Nothing of it is left. */
  get isClosed(): boolean {
    return this.#isClosed;
  }

  /**
   * What came of each statement.
   *
   * @throws {HranaError} when the stream is closed
   * @throws {QuorliteError} when the database refuses. With a transaction that closes the stream:
   * what follows would take place outside of it
   */
  async run(batch: Batch, wish: Wish): Promise<readonly HranaResult[]> {
    return readHranaResults((await this.ask(batch, wish)).body);
  }

  /** The same as `run`, with the results still encoded. */
  async ask(batch: Batch, wish: Wish): Promise<Reply> {
    if (this.#isClosed) throw new HranaError('STREAM_CLOSED', 'The stream is closed');
    const statements = batch.statements.map(withoutConcurrent);
    this.#number++;
    try {
      const { access: ask, name } = this.#options;
      const access = await ask();
      // Who may not write gets an error for a statement that does, and can still use transactions.
      const mayWrite = access.permits('execute', name);
      const isRead = !mayWrite || this.#isRead(statements, wish, access.rightsOn(name, 'execute'));
      checkPermissions(access, [isRead ? 'query' : 'execute'], name);
      const rights = access.rightsOn(name, isRead ? 'query' : 'execute');
      const judged = { ...batch, statements, ...(rights === undefined ? undefined : { rights }) };
      return await this.#options.inFlight.run(() =>
        isRead ? this.#query(judged, wish) : this.#execute(judged, wish),
      );
    } catch (cause) {
      const isOpen = this.#transaction !== null;
      if (isOpen || statements.some(mayBegin)) this.close();
      const isUnknown = cause instanceof QuorliteError && cause.code === 'unknown-outcome';
      if (!isUnknown || !commitNothing(statements, isOpen)) throw cause;
      const text = 'The transaction is over, and nothing of it has happened: its leader is lost';
      throw new QuorliteError('transaction-ended', text, { cause });
    }
  }

  /** Takes back what its transaction has done. */
  close(): void {
    if (this.#transaction !== null) this.#options.database.abandon(this.#transaction.name);
    this.#transaction = null;
    this.#isClosed = true;
  }

  #isRead(
    statements: readonly Statement[],
    { kind }: Wish,
    rights: TableRights | undefined,
  ): boolean {
    if (this.#transaction !== null) return this.#transaction.isReadOnly;
    if (kind === 'describe' || statements.some(beginsReadOnly)) return true;
    const inside = insideOf(statements);
    return inside !== null && this.#options.database.onlyReads(inside, rights);
  }

  async #query(batch: JudgedBatch, wish: Wish): Promise<Reply> {
    const wasOpen = this.#transaction !== null;
    const { statements, isOpen } =
      wish.kind === 'describe' ? { ...batch, isOpen: wasOpen } : asRead(batch.statements, wasOpen);
    const reply = await this.#options.database.query({
      ...this.#options.read,
      ...this.#goOn(isOpen && wish.mayStayOpen),
      work: workOf({ ...batch, statements }, wish),
    });
    this.#keep(reply, true);
    return reply;
  }

  async #execute(batch: JudgedBatch, wish: Wish): Promise<Reply> {
    const { database, read, key, transaction } = this.#options;
    const work = workOf(batch, wish);
    const part = { number: this.#number, transaction: transaction?.name ?? '' };
    const reply = await database.execute({
      ...this.#goOn(wish.mayStayOpen),
      ...(key === null ? undefined : { key: requestKey(key, work, part) }),
      work,
      timeoutMs: read.timeoutMs,
      forward: read.forward,
      acknowledge: read.acknowledge,
      reader: read.reader,
    });
    this.#keep(reply, false);
    return reply;
  }

  #goOn(mayStayOpen: boolean): Pick<ReadRequest, 'transaction' | 'mayStayOpen'> {
    const transaction = this.#transaction?.name;
    return {
      ...(transaction === undefined ? undefined : { transaction }),
      ...(mayStayOpen ? { mayStayOpen } : undefined),
    };
  }

  #keep({ transaction: name, index, servedBy }: Reply, isReadOnly: boolean): void {
    this.#seen = { index, servedBy };
    this.#transaction = name === null ? null : { name, isReadOnly };
  }
}

function workOf(
  { statements, wantsRows: rows, isAtomic = false, rights }: JudgedBatch,
  { kind }: Wish,
): ReadRequest['work'] {
  const hrana = kind === 'cursor' ? 'hrana-cursor' : 'hrana';
  const protocol = kind === 'typed' ? kind : hrana;
  const format = formatToNumber({ ...PLAIN_FORMAT, protocol });
  const plain = { statements, transaction: isAtomic, rows, format };
  const work = rights === undefined ? plain : { ...plain, rights };
  return kind === 'describe' ? { ...work, describes: true } : work;
}
