import { assert } from '../../base/pure/assert.ts';
import type { SnapshotMark, Write } from './effects.ts';
import type { HardState, Index } from './entry.ts';
import type { Log } from './log.ts';

/**
 * Tracks which changes to the Raft state still have to be written to disk, and which are durable.
 *
 * Each write gets a sequence number, called its ticket. Writes become durable in ticket order.
 *
 * An entry's index and term would not be enough to identify a write. The entry can be replaced and
 * then appended again while its first write is still running (the ABA problem described in etcd's
 * log_unstable.go).
 */
export class Writes {
  #issued = 0;
  #done = 0;
  #durable: Index;
  /**
   * The unfinished writes, oldest first, each with the last log index that it makes durable. That
   * index is lowered if the log is truncated before the write finishes.
   */
  readonly #underWay: { readonly ticket: number; last: Index }[] = [];
  #hardStateTicket = 0;
  #hardStateChanged = false;
  #entriesFrom: Index | null = null;
  #installed: SnapshotMark | null = null;
  #compacted: SnapshotMark | null = null;
  #installTicket = 0;

  constructor(durable: Index) {
    this.#durable = durable;
  }

  /** The ticket (sequence number) of the last durable write. */
  get done(): number {
    return this.#done;
  }

  /** Whether all changes have been written and are durable. */
  get isSettled(): boolean {
    const isWritten = !this.#hardStateChanged && this.#installed === null;
    return (
      isWritten &&
      this.#entriesFrom === null &&
      this.#compacted === null &&
      this.#issued === this.#done
    );
  }

  /** The ticket (sequence number) of the next write, which will include any change made now. */
  get pending(): number {
    return this.#issued + 1;
  }

  /** The ticket (sequence number) of the write with the latest term and vote. */
  get hardStateTicket(): number {
    return this.#hardStateTicket;
  }

  /** The last log index that is durable. */
  get durable(): Index {
    return this.#durable;
  }

  /** Whether a snapshot was accepted but its installation is not durable yet. */
  get installing(): boolean {
    return this.#installTicket > this.#done;
  }

  /**
   * Returns the ticket (sequence number) of the write that stores the entry now at `index`, or 0 if
   * that entry is already durable.
   */
  ticketOf(index: Index): number {
    if (index <= this.#durable) return 0;
    if (this.#entriesFrom !== null && index >= this.#entriesFrom) return this.pending;
    for (const write of this.#underWay) if (write.last >= index) return write.ticket;
    return this.pending;
  }

  hardStateChanged(): void {
    this.#hardStateChanged = true;
    this.#hardStateTicket = this.pending;
  }

  /** Records that the entries from `index` onward were appended or replaced. */
  entriesChanged(index: Index): void {
    this.#entriesFrom = Math.min(this.#entriesFrom ?? index, index);
    this.#durable = Math.min(this.#durable, index - 1);
    for (const write of this.#underWay) write.last = Math.min(write.last, index - 1);
  }

  installed(mark: SnapshotMark): void {
    this.#installed = mark;
    this.#installTicket = this.pending;
    this.#compacted = null;
    this.#entriesFrom = null;
    this.#durable = 0;
    for (const write of this.#underWay) write.last = 0;
  }

  compacted(mark: SnapshotMark): void {
    this.#compacted = mark;
  }

  /** Returns one write with all changes since the last call, or null if there are none. */
  take(log: Log, hardState: HardState, commit: Index): Write | null {
    const from = this.#entriesFrom;
    const nothing = !this.#hardStateChanged && this.#installed === null && from === null;
    if (nothing && this.#compacted === null) return null;
    const ticket = ++this.#issued;
    const write: Write = {
      ticket,
      hardState: this.#hardStateChanged ? hardState : null,
      installed: this.#installed,
      entries: from === null ? [] : log.entries(from - 1, log.last),
      compacted: this.#compacted,
      commit,
    };
    if (from !== null || this.#installed !== null) {
      this.#underWay.push({ ticket, last: log.last });
    }
    this.#hardStateChanged = false;
    this.#installed = null;
    this.#entriesFrom = null;
    this.#compacted = null;
    return write;
  }

  /** Records that the write numbered `ticket` and all earlier writes are durable. */
  ioDone(ticket: number): void {
    assert(
      ticket <= this.#issued,
      () => `Write ${ticket} completed, but the last write issued is ${this.#issued}`,
    );
    this.#done = Math.max(this.#done, ticket);
    for (;;) {
      const oldest = this.#underWay[0];
      if (oldest === undefined || oldest.ticket > this.#done) return;
      this.#durable = Math.max(this.#durable, oldest.last);
      this.#underWay.shift();
    }
  }
}
