import type { Access } from '../../access/access.ts';
import { QuorliteError } from '../../base/errors.ts';
import { WaitingReader } from '../../base/reader.ts';
import {
  type ChangedTransaction,
  parsePosition,
  TransactionReader,
  wantsTables,
} from '../../changes/transactions.ts';
import type { Database } from '../../db/database.ts';
import { checkPermissions } from '../gate.ts';

/** So often a client without news hears that all is well, and where it is. */
export const KEEP_ALIVE_MS = 15_000;

/** What a client wants to follow. */
export interface Followed {
  readonly database: Database;
  readonly name: string;
  /** The id of the last transaction that it has; empty: it wants those from now on. */
  readonly since: string;
  /** Empty: all. */
  readonly tables: readonly string[];
  /** All integers are bigints, so that a number is always a REAL. */
  readonly bigints?: boolean;
  /** What it may do by now. @throws {QuorliteError} `unauthorized` */
  readonly access: () => Access | Promise<Access>;
}

/** What a client is told at a time. */
export interface News {
  readonly transactions: readonly ChangedTransaction[];
  /** Without transactions: where to go on; null: where the client is. */
  readonly id: string | null;
  readonly index: number;
}

/** Gives a client the changes of a database, transaction by transaction, until it leaves. */
export class Follower {
  readonly #followed: Followed;
  readonly #reader = new WaitingReader();
  readonly #transactions: TransactionReader;
  /** Before it the client is further than `#after` says. */
  readonly #start: number;
  #after: number | null;

  /** @throws {QuorliteError} `invalid-request` */
  constructor(followed: Followed) {
    const { since, tables } = followed;
    const start = since === '' ? { index: 0, count: 0 } : parsePosition(since);
    if (start === null) {
      const text = `since is the id of a transaction, such as 812 or 812.1, not ${since}`;
      throw new QuorliteError('invalid-request', text);
    }
    this.#followed = followed;
    this.#start = start.index;
    this.#after = since === '' ? null : start.index - 1;
    this.#transactions = new TransactionReader(start, wantsTables(tables), followed.bigints);
  }

  /** Ends it: what `next` waits for is not wanted any more. */
  leave(): void {
    this.#reader.leave();
  }

  /**
   * What comes next, after some seconds without a change an empty list; null after `leave`.
   *
   * @throws {QuorliteError} `not-kept`, `unauthorized`
   */
  async next(timeoutMs: number = KEEP_ALIVE_MS): Promise<News | null> {
    const { database, name, access } = this.#followed;
    if (this.#reader.isGone) return null;
    const request = { after: this.#after, timeoutMs, reader: this.#reader };
    const { records, through } = await database.changes(request);
    // Who could read them when the wait began may not do so any more.
    checkReadsAll(await access(), name);
    this.#after = through;
    const transactions = records.flatMap((record) => [...this.#transactions.read(record)]);
    const canResume = through >= this.#start && !this.#transactions.isInTransaction;
    const id = canResume ? String(through) : null;
    return { transactions, id, index: through };
  }
}

/**
 * Old rows stand under the name that their table had, which may be that of another one by now, or
 * of a view: rights on single tables are not enough.
 *
 * @throws {QuorliteError} `unauthorized`
 */
export function checkReadsAll(access: Access, database: string): void {
  checkPermissions(access, ['query'], database);
  if (access.rightsOn(database, 'query') === undefined) return;
  const text = 'to follow changes needs the right to read the whole database';
  throw new QuorliteError('unauthorized', text);
}
