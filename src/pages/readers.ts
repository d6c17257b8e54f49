/**
 * How readers on any thread and the owner of the page index agree, without locks, on what may be
 * freed. Everything here is 32-bit words read and written with `Atomics`, and plain doubles that
 * such a word guards.
 *
 * **Pins.** A commit writes the new state into the next cell of a ring, and then the number of that
 * commit into the word TICKET. A reader copies the state that TICKET points to into its cache line,
 * stores the number of its transaction beside it, and looks at TICKET again. If that is unchanged,
 * every later commit sees the pin before it frees anything. Otherwise the reader starts again.
 *
 * **Lookups.** Before a reader looks for a page in the index, it stores the page's number in its
 * word LOOKUP, and 0 after it has copied the page. A slot that was unlinked can be used again once
 * no reader is seen looking for its page.
 *
 * **Revocation.** The owner can revoke a pin: it replaces the transaction's number by 0. The reader
 * compares that number after each page that it copied, and drops the copy if it differs. So the
 * reader never uses a page that was freed or overwritten after the revocation.
 */

import { assert } from '../base/assert.ts';

/** A state of the database: its version (a Raft index) and its size in pages. */
export interface State {
  readonly version: number;
  readonly pageCount: number;
}

/** Copies a state to a plain object that can be posted to another thread. */
export function plainState({ version, pageCount }: State): State {
  return { version, pageCount };
}

/** Maximum readers of one database: reading threads plus states kept for read transactions. */
const READERS_MAX = 128;

/** Each reader has its own 64-byte cache line, to avoid false sharing. */
const LINE_BYTES = 64;
const LINE_WORDS = LINE_BYTES / 4;
const LINE_DOUBLES = LINE_BYTES / 8;

/**
 * Cache line 0 holds the number of the latest commit (the ticket). Lines 1 and 2 hold a ring of
 * recent states, each a cell of two doubles.
 */
const TICKET = 0;
const CELLS = 8;
const FIRST_CELL = LINE_DOUBLES;
const FIRST_READER = 3;

/** Layout of a reader's cache line: two words, followed by two doubles. */
const TRANSACTION = 0;
const LOOKUP = 1;
const VERSION = 1;
const PAGE_COUNT = 2;

/** The owner thread's side of the protocol. `control` is posted to the reader threads. */
export class Readers {
  readonly control: SharedArrayBuffer = new SharedArrayBuffer(
    (FIRST_READER + READERS_MAX) * LINE_BYTES,
  );
  readonly #words = new Int32Array(this.control);
  readonly #doubles = new Float64Array(this.control);
  /** Reader numbers that are in use. */
  readonly #numbers: number[] = [];

  /** Registers a new reader and returns its number. */
  add(): number {
    let number = 0;
    while (this.#numbers.includes(number)) number++;
    assert(number < READERS_MAX, () => `Too many page readers: the limit is ${READERS_MAX}`);
    this.#numbers.push(number);
    return number;
  }

  /** Unregisters a reader that has stopped, and clears its pin and lookup. */
  remove(number: number): void {
    this.#numbers.splice(this.#numbers.indexOf(number), 1);
    const line = lineOf(number);
    Atomics.store(this.#words, line * LINE_WORDS + TRANSACTION, 0);
    Atomics.store(this.#words, line * LINE_WORDS + LOOKUP, 0);
  }

  /** Publishes `state` as the state that new transactions read. */
  publish({ version, pageCount }: State): void {
    const ticket = (Atomics.load(this.#words, TICKET) + 1) | 0;
    const cell = cellOf(ticket);
    this.#doubles[cell] = version;
    this.#doubles[cell + 1] = pageCount;
    Atomics.store(this.#words, TICKET, ticket);
  }

  /** Calls `take` with the state that each reader has pinned. */
  forEachPin(take: (version: number, pageCount: number) => void): void {
    for (const number of this.#numbers) {
      const line = lineOf(number);
      const transaction = Atomics.load(this.#words, line * LINE_WORDS + TRANSACTION);
      if (transaction === 0) continue;
      const version = this.#doubles[line * LINE_DOUBLES + VERSION] ?? 0;
      const pageCount = this.#doubles[line * LINE_DOUBLES + PAGE_COUNT] ?? 0;
      // The reader's transaction has ended. Its next one will see the newest commit.
      if (Atomics.load(this.#words, line * LINE_WORDS + TRANSACTION) !== transaction) continue;
      take(version, pageCount);
    }
  }

  /** Revokes the pins of all readers on versions `from` to `to`, inclusive. */
  revoke(from: number, to: number): void {
    for (const number of this.#numbers) {
      const line = lineOf(number);
      const word = line * LINE_WORDS + TRANSACTION;
      const transaction = Atomics.load(this.#words, word);
      const version = this.#doubles[line * LINE_DOUBLES + VERSION] ?? 0;
      if (transaction === 0 || version < from || version > to) continue;
      // If this fails, the transaction has just ended.
      Atomics.compareExchange(this.#words, word, transaction, 0);
    }
  }

  /** Returns the pages that readers are looking up, ignoring readers without a pin. */
  lookups(): number[] {
    const pages: number[] = [];
    for (const number of this.#numbers) {
      const word = lineOf(number) * LINE_WORDS;
      const page = Atomics.load(this.#words, word + LOOKUP);
      if (page !== 0 && Atomics.load(this.#words, word + TRANSACTION) !== 0) pages.push(page);
    }
    return pages;
  }

  /** Revokes the pins of all readers that are looking up one of `pages`. */
  revokeLookups(pages: readonly number[]): void {
    for (const number of this.#numbers) {
      const word = lineOf(number) * LINE_WORDS;
      const transaction = Atomics.load(this.#words, word + TRANSACTION);
      if (!pages.includes(Atomics.load(this.#words, word + LOOKUP))) continue;
      // If this fails, the transaction has just ended, and its lookup with it.
      Atomics.compareExchange(this.#words, word + TRANSACTION, transaction, 0);
    }
  }
}

/**
 * A state that is kept between reads, as long as memory allows. A read is valid only if `isHeld` is
 * still true after the read.
 */
export interface KeptState extends State {
  readonly isHeld: boolean;
  release(): void;
}

/** One reader's side of the protocol, on its own thread. `number` is from `Readers.add`. */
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

  /** Pins the newest committed state, or `at`, which the owner has pinned and keeps pinned. */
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

  /** Releases the pin. */
  end(): void {
    this.#transaction = 0;
    Atomics.store(this.#words, this.#line * LINE_WORDS + TRANSACTION, 0);
  }

  /** False if the owner thread has revoked the pin. Data read since then is invalid. */
  get isHeld(): boolean {
    const word = Atomics.load(this.#words, this.#line * LINE_WORDS + TRANSACTION);
    return word === this.#transaction && word !== 0;
  }

  /** Call before looking up `page` in the index. */
  enter(page: number): void {
    Atomics.store(this.#words, this.#line * LINE_WORDS + LOOKUP, page);
  }

  /** Call after copying the page that was looked up. */
  leave(): void {
    Atomics.store(this.#words, this.#line * LINE_WORDS + LOOKUP, 0);
  }
}

function lineOf(number: number): number {
  return FIRST_READER + number;
}

/** Returns the index, in doubles, of the cell that holds the state of the commit `ticket`. */
function cellOf(ticket: number): number {
  return FIRST_CELL + 2 * (ticket & (CELLS - 1));
}
