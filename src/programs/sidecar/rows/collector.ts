// Turns the entries of the change log into versions, and queues them in the outbox.

import type { Random } from '../../../base/pure/prng.ts';
import type { AppFile } from '../file/app-file.ts';
import type { Tracked } from '../schema/tracked.ts';
import { Ahead } from './ahead.ts';
import { ChangeLog, type Taken } from './change-log.ts';
import { hasRoom, moveCounter } from './keys.ts';
import { writerOf } from './lineage.ts';
import { BATCH, Outbox } from './outbox.ts';
import type { Row } from './row.ts';
import type { Table } from './table.ts';
import { Writes } from './writes.ts';

/**
 * What a file is to its cluster. All are `peer`s if every node writes. Otherwise the `writer` has
 * the newest tenure, and is its `heir` from a start of the sidecar until it gets a term.
 */
export type Role = 'peer' | 'standby' | 'heir' | 'writer';

/** What a collector needs of a `FileReplica`, which explains the members. */
export interface Collected {
  readonly file: AppFile;
  readonly role: Role;
  readonly lane: number | null;
  readonly replicatesDrops: boolean;
  readonly sending: ReadonlyMap<number, Table>;
  readonly tables: ReadonlyMap<number, Table>;
  scan(slots: Iterable<number>): void;
}

/** What a collector knows of the entries that it has removed from the log. */
interface Progress {
  /** The rows to compare with their versions when the change log is empty. */
  readonly repeated: Writes['repeated'];
  /** The clock before a transaction of which the change log still has a part; otherwise null. */
  partStart: bigint | null;
  /** Whether the writer's last batch may end within a transaction. */
  isOpen: boolean;
}

/** The way of local writes, from the change log to the outbox. */
export class Collector {
  readonly log: ChangeLog;
  readonly outbox: Outbox;
  /**
   * A random id attached to the rows that this sidecar sends. When the cluster sends those rows
   * back, the sidecar recognizes the id and skips them. The id is replaced after a schema change,
   * because the sidecar may then need the rows that it sent earlier, for example to refill a table
   * that was dropped.
   */
  sender = 0;
  /** The latest time of an entry that was taken from the change log. */
  loggedMs = 0;
  /** When an entry was last taken, by `clock.now`. */
  loggedAt: number = -Infinity;
  progress: Progress = { repeated: new Map(), partStart: null, isOpen: false };
  readonly #replica: Collected;
  readonly #file: AppFile;
  readonly #ahead: Ahead;
  readonly #writer: number;

  constructor(replica: Collected, node: string) {
    this.#replica = replica;
    this.#file = replica.file;
    this.log = new ChangeLog(replica.file);
    this.outbox = new Outbox(replica.file);
    this.#ahead = new Ahead(replica.file);
    this.#writer = writerOf(node);
  }

  /** The highest time of a row. */
  get clock(): bigint {
    const [ahead, stored] = [this.#ahead.clock ?? 0n, BigInt(this.#file.get('clock'))];
    return ahead > stored ? ahead : stored;
  }

  /** Whether the file lacks changes that this sidecar has taken from it, as after a restore. */
  get isRewound(): boolean {
    return this.outbox.isRewound || (this.#ahead.clock !== null && !this.#ahead.isValid);
  }

  renewSender(random: Random): void {
    this.sender = 1 + random.uint32() * 2 ** 14 + (random.uint32() >>> 18);
  }

  /** Moves entries to the outbox until `deadline`. Returns whether the log is now empty. */
  collect(deadline: number): boolean {
    const [replica, { progress }] = [this.#replica, this];
    do {
      const taken = this.log.take(replica.sending);
      if (taken === null) return true;
      const writes = this.newWrites(progress.partStart);
      for (const entry of taken.entries) writes.logged(entry);
      this.finish(writes);
      progress.partStart = taken.isEnd ? null : writes.start;
      for (const [id, row] of writes.repeated) {
        if (progress.repeated.size < BATCH.rows) progress.repeated.set(id, row);
        else if (!progress.repeated.has(id)) replica.scan([row[0].tracked.slot]);
      }
      // The writer's transactions are whole only with the corrections and scans that follow.
      this.queue(writes.outgoing, { ...taken, isEnd: taken.isEnd && replica.role !== 'writer' });
    } while (this.#file.clock.now() < deadline);
    return !this.log.observe();
  }

  /** Corrects the rows that were logged more than once. The log must be empty. */
  correctRepeated(writes: Writes): void {
    for (const [table, key] of this.progress.repeated.values()) {
      const present = this.#replica.tables.get(table.revision.object);
      if (present === table) writes.correct(table, key);
      else if (present !== undefined) this.#replica.scan([present.tracked.slot]);
    }
    this.progress.repeated.clear();
  }

  /**
   * Queues all entries, if they are at most `rowsMax`, without writing to the file. Needs a
   * snapshot. Returns false, and does nothing, if they need the write lock.
   */
  collectAhead(rowsMax: number): boolean {
    const { log, progress } = this;
    if (progress.isOpen || progress.partStart !== null || progress.repeated.size > 0) return false;
    if (!log.observe()) return true;
    const pending = log.measure(rowsMax + 1);
    if (pending.rows > rowsMax || !this.#ahead.hasRoomFor(pending)) return false;
    const taken = log.peek(this.#replica.sending);
    const writes = this.newWrites();
    if (writes.hasWaiting || this.#needsLock(taken)) return false;
    this.#ahead.add(taken.entries, pending.bytes);
    for (const entry of taken.entries) writes.logged(entry);
    for (const [table, key] of writes.repeated.values()) writes.correct(table, key);
    log.pass(taken.through);
    if (taken.entries.length === 0) return true;
    this.#ahead.clock = writes.clock;
    this.queue(writes.outgoing, taken);
    return true;
  }

  /** Stores what was collected ahead. Begins each write transaction. */
  storeAhead({ movesCounters }: { readonly movesCounters: boolean }): void {
    const { clock, tables } = this.#ahead;
    this.outbox.store();
    if (clock === null) return;
    this.#ahead.store();
    this.log.onDeleted();
    this.#file.set('clock', String(clock));
    if (movesCounters) this.moveCounters(countedOf(tables));
  }

  /** Forgets what was collected ahead, because it is stored or must be read again. */
  forgetAhead(): void {
    this.#ahead.clear();
    this.outbox.forgetUnstored();
  }

  /** Adds a batch to the outbox. */
  queue(rows: readonly Row[], taken: Partial<Taken> & Pick<Taken, 'isEnd'>): void {
    const { entries = [], through = 0, isEnd } = taken;
    const { clock } = this.#file;
    const createdMs = entries[0]?.createdMs ?? Math.floor(clock.calendar());
    if (entries.length > 0) this.loggedAt = clock.now();
    for (const entry of entries) this.loggedMs = Math.max(this.loggedMs, entry.createdMs);
    this.outbox.add({ rows, sender: this.sender, createdMs, isEnd, through });
    this.progress.isOpen = this.#replica.role === 'writer' && !isEnd;
  }

  /** `start` is the clock before the application's transaction, if a part of it is done. */
  newWrites(start: bigint | null = null): Writes {
    const { replicatesDrops, role } = this.#replica;
    const clock = this.#file.isWriting ? null : this.#ahead.clock;
    const author = { writer: this.#writer, replicatesDrops, isSole: role !== 'peer', clock };
    return new Writes(this.#file, author, start);
  }

  /** Stores the clock, and moves the counters of the tables with new versions. */
  finish({ clock, touched }: Writes): void {
    if (touched.size === 0) return;
    this.#file.set('clock', String(clock));
    this.moveCounters(countedOf(touched));
  }

  moveCounters(tables: readonly Tracked[]): void {
    const lane = tables.length === 0 ? null : this.#replica.lane;
    if (lane !== null) for (const one of tables) moveCounter(this.#file, one, lane);
  }

  /** Whether entries may save a row, or need a counter to be moved. */
  #needsLock({ entries }: Taken): boolean {
    const tables = new Set(entries.map(({ table }) => table));
    const counted = countedOf(tables);
    const lane = counted.length === 0 ? null : this.#replica.lane;
    return (
      [...tables].some(({ tracked }) => tracked.copied !== undefined) ||
      entries.some(({ table, cells }) => table.codec.lacksKey(cells)) ||
      (lane !== null && !counted.every((one) => hasRoom(this.#file, one, lane)))
    );
  }
}

function countedOf(tables: Iterable<Table>): readonly Tracked[] {
  return [...tables].filter((one) => one.hasCounter).map(({ tracked }) => tracked);
}
