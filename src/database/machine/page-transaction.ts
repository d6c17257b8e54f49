import { NO_BYTES } from '../../base/pure/bytes.ts';
import { QuorliteError } from '../../base/pure/errors.ts';
import type { Index } from '../../replication/raft/entry.ts';
import { PAGE_BYTES } from '../../sqlite/pages/base-file.ts';
import { firstPageProblem, pageCountIn } from '../../sqlite/pages/first-page.ts';
import { borrowComparer } from '../../sqlite/pages/page-comparer.ts';
import {
  encodePageOutcome,
  NUMBER_BYTES,
  type PagePart,
  type PageRequest,
  pagesOfWork,
} from '../../sqlite/request/page-change.ts';
import { type PackedBody, packBody } from '../state/entry.ts';
import { deposed } from '../state/failure.ts';
import type { Header } from '../state/header.ts';
import type { Written } from '../state/long-work.ts';
import { PackedBodies, tooLargeForFullDisk } from '../state/packed-bodies.ts';
import { bytesAllowed } from '../state/settings.ts';
import { RoomCheck } from './room-check.ts';
import {
  Transaction,
  type TransactionParts,
  type TransactionRequest,
  type WriteContext,
} from './transaction.ts';

/** What a `PageTransaction` needs of its database. */
export interface PageTransactionParts extends TransactionParts {
  /** `tip` is the index of the database's newest entry, which may not be committed. */
  readonly now: () => {
    readonly header: Header | null;
    readonly tip: Index;
    readonly applied: Index;
  };
}

/** A transaction of SQL or of pages. */
export type AnyTransaction = Pick<Transaction, 'run' | 'abandon'>;

/** Returns the kind of transaction that `first` begins. */
export function begin(first: TransactionRequest, parts: PageTransactionParts): AnyTransaction {
  return first.work.isPages === true ? new PageTransaction(parts) : new Transaction(parts);
}

/** The end of a rollback, and of a search for a commit's outcome, where results mean a commit. */
const NOTHING: Written = { ...writtenOf(0, 'none'), results: NO_BYTES };

/**
 * The leader's side of a transaction whose client runs SQLite itself; see page-change.ts. It holds
 * the write lock, and turns the client's pages into log entries. Any other request rolls it back.
 *
 * A volume's commit has no limit, so its parts enter the log as they arrive. As with any
 * transaction of several entries, they take effect with the last one.
 */
class PageTransaction {
  readonly #parts: PageTransactionParts;
  readonly #bodies: PackedBodies;
  readonly #rows: PackedBody[] = [];
  /** Null on a volume, whose mount has got the room for its commit, and cannot take it back. */
  readonly #room: RoomCheck | null;
  readonly #changeBytesMax: number;
  #changedBytes = 0;
  #isLocked = false;
  #isAbandoned = false;
  /** The highest page that has arrived. */
  #page = 0;
  /** The size of the database after the commit. */
  #pageCount: number;
  readonly #oldPageCount: number;
  readonly #isOfVolume: boolean;

  constructor(parts: PageTransactionParts) {
    this.#parts = parts;
    const isOfVolume = parts.now().header?.isOfVolume === true;
    this.#room = isOfVolume ? null : new RoomCheck(parts);
    this.#changeBytesMax = this.#room?.changeBytesMax ?? Infinity;
    const freeBytes = (): number => parts.roomBytes?.() ?? Infinity;
    this.#bodies = new PackedBodies(freeBytes, { keepsUnpacked: isOfVolume });
    this.#pageCount = parts.versions.pageCount;
    this.#oldPageCount = this.#pageCount;
    this.#isOfVolume = isOfVolume;
  }

  /** Runs the next request. A large commit calls `done` later, unless `abandon` comes first. */
  run(
    { work }: TransactionRequest,
    _context: WriteContext,
    done: (written: Written) => void,
  ): void {
    let written: Written;
    try {
      written = this.#take(pagesOfWork(work));
    } catch (cause) {
      const error = QuorliteError.from(cause, 'disk');
      this.#parts.onFailure(error);
      this.#room?.onFailure(error);
      written = writtenOf(error, 'none');
    }
    if (this.#room === null) return done(written);
    this.#room.admit(written, (refusal) => {
      if (!this.#isAbandoned) done(refusal === null ? written : writtenOf(refusal, 'none'));
    });
  }

  /** The next transaction in the log discards the entries of this one. */
  abandon(): void {
    this.#isAbandoned = true;
  }

  #take(request: PageRequest | null): Written {
    if (request === null) return NOTHING;
    if (request.kind === 'lock') return this.#lock(request.writer);
    if (request.kind === 'whole') {
      this.#addPages(request.pages);
      return this.#commit();
    }
    check(this.#isLocked, 'the write lock was not taken');
    this.#addRows(request);
    this.#addPages(request.pages);
    if (request.isLast) return this.#commit();
    if (!this.#isOfVolume) return writtenOf(0, 'open');
    const rows = this.#parts.limits().changes ? [] : null;
    return { ...writtenOf(0, 'open'), bodies: this.#bodies.takeEarlier(), rows, isPartial: true };
  }

  /** The header cannot change while the lock is held, so this check covers the commit. */
  #lock(writer: number): Written {
    const { header, tip } = this.#parts.now();
    if (writer !== 0 && writer !== header?.writer) throw deposed();
    this.#isLocked = true;
    return writtenOf(Math.min(this.#parts.versions.lastWrite, tip), 'open');
  }

  #addRows({ rows }: PagePart): void {
    if (!this.#parts.limits().changes) return;
    if (rows === null) {
      const text = 'the database records changed rows, but this transaction has not recorded them';
      throw new QuorliteError('invalid-request', text);
    }
    if (rows.length > 0) this.#rows.push(packBody(new Uint8Array(rows)));
  }

  #addPages(pages: Uint8Array): void {
    const { versions } = this.#parts;
    const comparer = borrowComparer();
    const { oldPage, newPage, body } = comparer;
    const given = Buffer.from(pages.buffer, pages.byteOffset, pages.length);
    check(given.length % (NUMBER_BYTES + PAGE_BYTES) === 0, 'a page is incomplete');
    this.#changedBytes += given.length;
    if (this.#changedBytes > this.#changeBytesMax) throw tooLargeForFullDisk(this.#changeBytesMax);
    for (let at = 0; at < given.length; at += NUMBER_BYTES + PAGE_BYTES) {
      const page = given.readUInt32LE(at);
      const isNew = page > this.#oldPageCount;
      const isNext = !isNew || page === Math.max(this.#page, this.#oldPageCount) + 1;
      check(page > this.#page && isNext, `page ${page} follows page ${this.#page}`);
      const start = at + NUMBER_BYTES;
      given.copy(newPage, 0, start, start + PAGE_BYTES);
      if (!isNew) versions.readPage(page, Infinity, oldPage, 0);
      if (page === 1) this.#takeFirstPage(newPage);
      check(page <= this.#pageCount, `page ${page} is beyond the end of the database`);
      comparer.add(page, isNew);
      this.#page = page;
    }
    if (body.length > 0) this.#bodies.add(body.take());
  }

  #fullDiskError(): QuorliteError {
    const node = this.#parts.fullDisk.fullVoter ?? 'the leader';
    return new QuorliteError('disk-full', `the disk of ${node} is full. Free some space`);
  }

  #takeFirstPage(page: Buffer): void {
    const problem = firstPageProblem(page);
    if (problem !== null)
      throw new QuorliteError('invalid-request', `the database cannot be replicated: ${problem}`);
    const pageCount = pageCountIn(page);
    if (pageCount > this.#pageCount && this.#changeBytesMax < Infinity) throw this.#fullDiskError();
    const bytesMax = bytesAllowed(this.#parts.limits().maxBytes);
    if (pageCount > this.#pageCount && pageCount * PAGE_BYTES > bytesMax)
      throw new QuorliteError(
        'too-large',
        `the database would exceed its limit of ${bytesMax} bytes`,
      );
    this.#pageCount = pageCount;
  }

  #commit(): Written {
    const { limits, now } = this.#parts;
    const isWhole = this.#pageCount <= Math.max(this.#page, this.#oldPageCount);
    check(isWhole, `the pages after page ${this.#page} are missing`);
    const { all: bodies, diskBytes } = this.#bodies;
    const rows = limits().changes ? this.#rows : null;
    return { ...writtenOf(now().applied + bodies.length, 'none'), bodies, diskBytes, rows };
  }
}

function writtenOf(outcome: Index | QuorliteError, transaction: 'open' | 'none'): Written {
  const results = encodePageOutcome(outcome);
  return { results, settings: null, bodies: [], rows: null, rest: null, transaction };
}

function check(holds: boolean, problem: string): void {
  if (!holds) throw new QuorliteError('invalid-request', `Malformed change of pages: ${problem}`);
}
