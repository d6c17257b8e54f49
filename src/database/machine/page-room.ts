/**
 * A node keeps the pages of a large transaction only while its disk has room for their checkpoint.
 * Otherwise it drops them, and reads on without pages. If the transaction is rolled back, nothing
 * is missing. If it commits, the node returns to its beginning, and waits until all of it fits.
 *
 * A small transaction is always tried, because a full disk must still take deletions. Its pages
 * stay in memory, and the node waits in the same way if they fit neither there nor on the disk.
 */

import { PAGE_BYTES } from '../../sqlite/pages/base-file.ts';
import { ChangedPages, SMALL_TRANSACTION_BYTES } from '../state/changed-pages.ts';

/** Applied pages leave this much free. An entry is counted after it has taken its room. */
const LEFT_BYTES = 4_194_304;

/** What a new transaction must leave free. It is more, so that equal disks all take it. */
export const LEFT_BY_LEADER_BYTES: number = 2 * LEFT_BYTES;

/** A small transaction that has failed is repeated with this much beside its pages. */
const SMALL_MARGIN_BYTES = 1_048_576;

/** What a database asks of its node's account. Each call measures the disk. */
export interface DatabaseDisk {
  /** Returns the space that the checkpoints of all databases leave. It may be negative. */
  leftBytes(): number;
  /** Returns how much is missing for `bytes`. If history is in the way, its deletion begins. */
  lackOf(bytes: number): number;
  /** Returns the free space, with the room that checkpoints and other work will need. */
  freeBytes(): number;
}

/** What `PageRoom` uses of its database. */
export interface PageRoomParts {
  readonly disk: DatabaseDisk;
  /** The limit for the database's pages in memory. */
  readonly memoryBytes: number;
}

type PageRoomState =
  | { readonly kind: 'applying' }
  /** The pages of the unfinished transaction were dropped. */
  | { readonly kind: 'skipping' }
  /** The state is that before a transaction which needs `neededBytes`. */
  | {
      readonly kind: 'waiting';
      readonly neededBytes: number;
      readonly isSmall: boolean;
      lackingBytes: number;
    }
  /** A snapshot has arrived, and the disk has no room to install it. */
  | { readonly kind: 'installing' };

const APPLYING: PageRoomState = { kind: 'applying' };

/** Decides whether one database applies pages. It changes none itself. */
export class PageRoom {
  readonly #parts: PageRoomParts;
  #state: PageRoomState = APPLYING;
  /** Those of the unfinished transaction. */
  readonly #pages = new ChangedPages();

  constructor(parts: PageRoomParts) {
    this.#parts = parts;
  }

  get isSkipping(): boolean {
    return this.#state.kind === 'skipping';
  }

  get isWaiting(): boolean {
    return this.#state.kind === 'waiting' || this.#state.kind === 'installing';
  }

  /** What `resume` has last found missing, or 0. */
  get lackingBytes(): number {
    return this.#state.kind === 'waiting' ? this.#state.lackingBytes : 0;
  }

  /** Counts the body of the next entry of the unfinished transaction. */
  count(body: Uint8Array): void {
    this.#pages.add(body);
  }

  /** Whether the unfinished transaction is large, and has taken room that checkpoints need. */
  isOverdrawn(): boolean {
    return !this.#isSmall && this.#parts.disk.leftBytes() < LEFT_BYTES;
  }

  /** Call it when a transaction has ended or was discarded, or a snapshot replaces the state. */
  becomeApplying(): void {
    this.#state = APPLYING;
    this.#pages.clear();
  }

  /** Call it when the pages of the unfinished transaction have been dropped. */
  becomeSkipping(): void {
    this.#state = { kind: 'skipping' };
  }

  /** Call it at the beginning of the transaction. `logBytes` of its entries must be taken anew. */
  becomeWaiting(logBytes: number): void {
    const state = this.#state;
    const isSmall = logBytes === 0 && this.#isSmall;
    // Other databases may have taken all memory. A wait that ended too early would only repeat.
    const largeMarginBytes = LEFT_BY_LEADER_BYTES + this.#pages.spilledBytes(0);
    const pagesBytes = this.#pages.diskBytes + (isSmall ? SMALL_MARGIN_BYTES : largeMarginBytes);
    const neededBytes = logBytes + (state.kind === 'waiting' ? state.neededBytes : pagesBytes);
    this.#state = { kind: 'waiting', neededBytes, isSmall, lackingBytes: 0 };
    this.#pages.clear();
  }

  becomeInstalling(): void {
    this.#state = { kind: 'installing' };
  }

  /** Ends the wait if the transaction fits now. Returns whether it has. */
  resume(): boolean {
    const state = this.#state;
    if (state.kind !== 'waiting') return false;
    const { disk } = this.#parts;
    const fitsNow = state.isSmall && state.neededBytes <= disk.freeBytes();
    state.lackingBytes = fitsNow ? 0 : disk.lackOf(state.neededBytes);
    if (state.lackingBytes > 0) return false;
    this.becomeApplying();
    return true;
  }

  get #isSmall(): boolean {
    const smallBytes = Math.min(SMALL_TRANSACTION_BYTES, this.#parts.memoryBytes);
    return this.#pages.count * PAGE_BYTES <= smallBytes;
  }
}
