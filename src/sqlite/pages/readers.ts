/**
 * One thread, the *owner*, adds and frees versions of database pages. Readers on other threads use
 * this lock-free protocol to tell the owner which versions they still need.
 *
 * Each reader has its own slot in shared memory. The slot holds the reader's transaction number,
 * the database version and page count that it sees, and the number of the page that it is reading.
 *
 * **Pins.** A pin keeps one database version readable. On each commit, the owner writes the new
 * version and page count into a ring buffer, and then increments the commit counter TICKET. A
 * reader copies the newest ring entry into its slot, stores its transaction number there,
 * and reads TICKET again. If TICKET is unchanged, every later commit will see the pin before it
 * frees anything. Otherwise the reader retries.
 *
 * **Lookups.** Before a reader looks up a page's location, it stores the page number in its
 * slot. It clears that number after copying the page. The owner reuses the storage of an old
 * page version only when no reader is looking up that page.
 *
 * **Revocation.** The owner revokes a pin by setting the reader's transaction number to 0. The
 * reader checks that number after copying each page, and discards the copy if it has changed. So
 * the reader never uses a page that was freed or overwritten after the revocation.
 *
 * Versions and page counts are doubles, which `Atomics` cannot access. To detect a change while
 * reading them, a reader checks TICKET again, and the owner checks the transaction number again.
 */

import { assert } from '../../base/pure/assert.ts';

/** A state of the database: its version (a Raft index) and its size in pages. */
export interface State {
  readonly version: number;
  readonly pageCount: number;
}

/** Copies a state to a plain object that can be posted to another thread. */
export function plainState({ version, pageCount }: State): State {
  return { version, pageCount };
}

/** Maximum readers of one database. Each reader thread and each open read transaction counts. */
const READERS_MAX = 192;

/** Each reader has its own 64-byte cache line, to avoid false sharing. */
const LINE_BYTES = 64;
const LINE_WORDS = LINE_BYTES / 4;
const LINE_DOUBLES = LINE_BYTES / 8;

/**
 * Layout of the shared buffer. Cache line 0 holds the commit counter, `TICKET`. Lines 1 and 2 hold
 * a ring buffer with the version and page count of recent commits. One line per reader follows.
 */
const TICKET = 0;
const CELLS = 8;
const FIRST_CELL = LINE_DOUBLES;
const FIRST_READER = 3;

/**
 * Positions of the fields in each reader's part of the shared buffer. `TRANSACTION` and `LOOKUP`
 * are counted in 32-bit integers. `VERSION` and `PAGE_COUNT` are counted in 64-bit doubles.
 */
const TRANSACTION = 0;
const LOOKUP = 1;
const VERSION = 1;
const PAGE_COUNT = 2;

/**
 * Tracks the readers of a database and the versions that they have pinned. It runs on the thread
 * that commits new versions, and shares the buffer `control` with the reader threads.
 */
export class Readers {
  readonly control: SharedArrayBuffer = new SharedArrayBuffer(
    (FIRST_READER + READERS_MAX) * LINE_BYTES,
  );
  readonly #words = new Int32Array(this.control);
  readonly #doubles = new Float64Array(this.control);
  /** Reader numbers that are in use. */
  readonly #numbers: number[] = [];
  readonly #onOtherThreads = new Set<number>();

  get hasOtherThreads(): boolean {
    return this.#onOtherThreads.size > 0;
  }

  /** Like `add`, for a reader that gets the pages by `postMessage`. */
  addThread(): number {
    const number = this.add();
    this.#onOtherThreads.add(number);
    return number;
  }

  /** Registers a new reader and returns its number. */
  add(): number {
    let number = 0;
    while (this.#numbers.includes(number)) number++;
    assert(number < READERS_MAX, () => `Too many page readers: the limit is ${READERS_MAX}`);
    this.#numbers.push(number);
    return number;
  }

  /** Unregisters a reader that has stopped, and releases the version and page it was reading. */
  remove(number: number): void {
    this.#numbers.splice(this.#numbers.indexOf(number), 1);
    this.#onOtherThreads.delete(number);
    const line = lineOf(number);
    Atomics.store(this.#words, line * LINE_WORDS + TRANSACTION, 0);
    Atomics.store(this.#words, line * LINE_WORDS + LOOKUP, 0);
  }

  /** Publishes the database version that new read transactions will see. */
  publish({ version, pageCount }: State): void {
    const ticket = (Atomics.load(this.#words, TICKET) + 1) | 0;
    const cell = cellOf(ticket);
    this.#doubles[cell] = version;
    this.#doubles[cell + 1] = pageCount;
    Atomics.store(this.#words, TICKET, ticket);
  }

  /** Calls `take` with the version and page count that each active reader has pinned. */
  forEachPin(take: (version: number, pageCount: number) => void): void {
    for (const number of this.#numbers) {
      const line = lineOf(number);
      const transaction = Atomics.load(this.#words, line * LINE_WORDS + TRANSACTION);
      if (transaction === 0) continue;
      const version = this.#doubles[line * LINE_DOUBLES + VERSION] ?? 0;
      const pageCount = this.#doubles[line * LINE_DOUBLES + PAGE_COUNT] ?? 0;
      // Skip the reader if its transaction ended while the two values above were read. Its next
      // transaction will use the newest version, so it no longer needs an old one.
      if (Atomics.load(this.#words, line * LINE_WORDS + TRANSACTION) !== transaction) continue;
      take(version, pageCount);
    }
  }

  /** Cancels every read transaction whose database version is from `from` to `to`, inclusive. */
  revoke(from: number, to: number): void {
    for (const number of this.#numbers) {
      const line = lineOf(number);
      const word = line * LINE_WORDS + TRANSACTION;
      const transaction = Atomics.load(this.#words, word);
      const version = this.#doubles[line * LINE_DOUBLES + VERSION] ?? 0;
      if (transaction === 0 || version < from || version > to) continue;
      // If the exchange fails, the transaction has just ended, so there is nothing to revoke.
      Atomics.compareExchange(this.#words, word, transaction, 0);
    }
  }

  /** Returns the numbers of the pages that active readers are looking up at this moment. */
  lookups(): number[] {
    const pages: number[] = [];
    for (const number of this.#numbers) {
      const word = lineOf(number) * LINE_WORDS;
      const page = Atomics.load(this.#words, word + LOOKUP);
      if (page !== 0 && Atomics.load(this.#words, word + TRANSACTION) !== 0) pages.push(page);
    }
    return pages;
  }

  /** Cancels the read transaction of every reader that is currently looking up one of `pages`. */
  revokeLookups(pages: readonly number[]): void {
    for (const number of this.#numbers) {
      const word = lineOf(number) * LINE_WORDS;
      const transaction = Atomics.load(this.#words, word + TRANSACTION);
      if (!pages.includes(Atomics.load(this.#words, word + LOOKUP))) continue;
      // If the exchange fails, the transaction has just ended, so there is nothing to revoke.
      Atomics.compareExchange(this.#words, word + TRANSACTION, transaction, 0);
    }
  }
}

/**
 * A database snapshot that is kept across several reads. It may be discarded when space runs out,
 * so a read is valid only if `isHeld` is still true afterwards.
 */
export interface KeptState extends State {
  readonly isHeld: boolean;
  release(): void;
}

/**
 * Lets one reader, on any thread, pin a database version so that it stays readable. The constructor
 * takes the reader number that `Readers.add` returned.
 */
export class ReaderPin implements State {
  version = 0;
  pageCount = 0;
  readonly #words: Int32Array;
  readonly #doubles: Float64Array;
  readonly #line: number;
  /** The number of the current transaction; 0 when there is none. */
  #transaction = 0;
  #transactions = 0;

  constructor(control: SharedArrayBuffer, number: number) {
    this.#words = new Int32Array(control);
    this.#doubles = new Float64Array(control);
    this.#line = lineOf(number);
  }

  /**
   * Pins the newest committed database version, so that it stays readable. If `at` is given, pins
   * that version instead. The writing thread must then also keep `at` pinned until this read ends.
   */
  begin(at?: State): void {
    const words = this.#words;
    let ticket;
    do {
      this.end();
      ticket = Atomics.load(words, TICKET);
      const cell = cellOf(ticket);
      this.version = at?.version ?? this.#doubles[cell] ?? 0;
      this.pageCount = at?.pageCount ?? this.#doubles[cell + 1] ?? 0;
      this.#doubles[this.#line * LINE_DOUBLES + VERSION] = this.version;
      this.#doubles[this.#line * LINE_DOUBLES + PAGE_COUNT] = this.pageCount;
      this.#transactions = (this.#transactions + 1) & 0x7fffffff || 1;
      this.#transaction = this.#transactions;
      Atomics.store(words, this.#line * LINE_WORDS + TRANSACTION, this.#transaction);
    } while (at === undefined && Atomics.load(words, TICKET) !== ticket);
  }

  /** Ends the read transaction, so that its database version no longer has to be kept readable. */
  end(): void {
    this.#transaction = 0;
    Atomics.store(this.#words, this.#line * LINE_WORDS + TRANSACTION, 0);
  }

  /**
   * Whether this reader's database version is still pinned (kept readable). The writing thread can
   * revoke a pin at any time, and data read after that is invalid.
   */
  get isHeld(): boolean {
    const word = Atomics.load(this.#words, this.#line * LINE_WORDS + TRANSACTION);
    return word === this.#transaction && word !== 0;
  }

  /** Tells the writing thread not to reuse the storage of `page`. Call before looking it up. */
  enter(page: number): void {
    Atomics.store(this.#words, this.#line * LINE_WORDS + LOOKUP, page);
  }

  /** Tells the writing thread that this reader has finished copying its current page. */
  leave(): void {
    Atomics.store(this.#words, this.#line * LINE_WORDS + LOOKUP, 0);
  }
}

function lineOf(number: number): number {
  return FIRST_READER + number;
}

/** Returns the ring buffer position of commit number `ticket`, as a Float64Array index. */
function cellOf(ticket: number): number {
  return FIRST_CELL + 2 * (ticket & (CELLS - 1));
}
