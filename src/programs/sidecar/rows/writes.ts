// Turns local writes into versions. The triggers log whole rows. To find the columns that a write
// has changed, the row is compared with the digests of the columns in its last version.

import type { AppFile } from '../file/app-file.ts';
import { WAITING } from '../file/layout.ts';
import { type Cell, cellToHex } from './cell.ts';
import type { Logged } from './change-log.ts';
import { REASONS, ROW_MIB_MAX } from './conflicts.ts';
import {
  type Dot,
  encodeLineage,
  inserted,
  lastTimeOf,
  type Lineage,
  stampAfter,
  stampOf,
  withLineage,
} from './lineage.ts';
import { isReferredTo, parentsOf } from './references.ts';
import { type Key, type Row, sizeOf } from './row.ts';
import { lineageOf, type StoredVersion, type Table } from './table.ts';
import { deletionOf, repetitionOf } from './tombstone.ts';
import { hashOf, nextTime, UNKNOWN_TIME, type Version } from './version.ts';
import { waitingCells } from './waiting.ts';

const NO_WRITER = 0;

/** How a node's writes are marked and handled. */
export interface Author {
  readonly writer: number;
  /** Whether rows that disappear without a DELETE are deleted on all nodes, without an operator. */
  readonly replicatesDrops: boolean;
  /** Whether no other node writes, so that no write is concurrent with another. */
  readonly isSole: boolean;
  /** The clock, if it is ahead of the one in the file. */
  readonly clock: bigint | null;
}

/** What a row needs, according to a comparison with its last version. */
export type Need = 'nothing' | 'digests' | 'resending' | 'correction';

/** Creates the versions of this node. An instance lasts for one write transaction on the file. */
export class Writes {
  /** The highest timestamp of any row written locally or received from the cluster. */
  clock: bigint;
  /** The clock before the first of the logged writes. */
  readonly start: bigint;
  /** The row versions created in this transaction. The caller queues them for replication. */
  readonly outgoing: Row[] = [];
  /** The tables with new versions, whether local or received. */
  readonly touched: Set<Table> = new Set();
  /**
   * The rows that were logged more than once. Cascades and temporary triggers run before the write
   * that causes them is logged, so the last entry of such a row may have outdated values.
   */
  readonly repeated: Map<string, readonly [Table, Key]> = new Map();
  /** Whether any row waits. If none does, no row has to be looked up there. */
  hasWaiting: boolean;
  readonly #file: AppFile;
  readonly #author: Author;

  /** `start` is the clock before the application's transaction, if a part of it is done. */
  constructor(file: AppFile, author: Author, start: bigint | null = null) {
    this.clock = author.clock ?? BigInt(file.get('clock'));
    this.start = start ?? this.clock;
    this.hasWaiting = file.number(`SELECT 1 FROM ${WAITING} LIMIT 1`) === 1;
    this.#file = file;
    this.#author = author;
  }

  /** Notes a version of a row, so that later writes get later times. */
  observe(table: Table, time: bigint): void {
    if (time > this.clock) this.clock = time;
    this.touched.add(table);
  }

  /** Returns the identity of a new write. */
  next(calendarMs: number = this.#file.clock.calendar()): Dot {
    this.clock = nextTime(this.clock, calendarMs);
    return { time: this.clock, writer: this.#author.writer };
  }

  /** Returns the values of a version of a row if it is waiting, and otherwise null. */
  waiting(table: Table, key: Key, version: Version): Cell[] | null {
    return this.hasWaiting ? waitingCells(this.#file, table, { ...version, key }) : null;
  }

  /** Assigns a version to a row that the application wrote, and queues it for sending. */
  logged({ table, cells, type, createdMs }: Logged): void {
    const key = table.codec.keyOf(cells);
    if (key === null) return type === 'delete' ? undefined : table.report(cells, REASONS.keyless);
    const last = table.version(key);
    const live = last?.isDeleted === false ? last : null;
    if (live !== null && live.time > this.start)
      this.repeated.set(`${table.tracked.slot} ${cellToHex(key)}`, [table, key]);
    const dot = this.next(createdMs);
    const isUnseen = live !== null && this.#saveUnseen(table, key, live);
    const isBlind =
      live !== null && this.#mayBeOutdated(table, live, type === 'update' ? cells : null);
    if (type === 'delete') {
      const hash = deletionOf(isBlind ? 0 : (live?.hash ?? 0));
      this.publish(
        table,
        table.tombstoneOf(key, { time: dot.time, hash }),
        deletedBy(dot, table, last),
      );
    } else if (type === 'insert' || live === null || isUnseen || isBlind) {
      if (type === 'update' && last?.isDeleted === true && table.tracked.copied !== undefined)
        table.report(cells, REASONS.revived, { time: last.time });
      const before = last === null || isBlind ? null : lineageOf(last);
      const reuse = last === null ? null : this.#reuseOf(table, { key, dot, last });
      const lineage = { ...inserted(dot, before), reuse };
      this.publish(table, table.rowOf(key, cells, dot.time, linked(table, cells, lineage)), null);
    } else {
      const values = table.codec.encode(cells);
      if (hashOf(values) === live.hash) return;
      const lineage = updated(lineageOf(live), table.changed(live, values), () => dot);
      this.publish(table, table.rowOf(key, cells, dot.time, linked(table, cells, lineage)), null);
    }
  }

  /**
   * Sends a row if it differs from its last version, although no trigger has logged a write. The
   * change log must be empty. Returns false if the row is missing, and the operator must confirm
   * its deletion.
   */
  correct(table: Table, key: Key): boolean {
    const [cells, last] = [table.read(key), table.version(key)];
    const need = needOf(table, last, cells);
    if (need === 'nothing') return true;
    if (last !== null && need !== 'correction') {
      const values = cells && table.codec.encode(cells);
      const data = values && withLineage(values, last.lineage);
      const row = { ...table.tombstoneOf(key, last), data };
      if (need === 'resending') this.publish(table, row, last);
      else table.setVersion({ ...row, revision: last.revision }, last);
    } else if (cells !== null && last?.isDeleted === true && table.tracked.copied !== undefined) {
      table.report(cells, REASONS.copied, { time: last.time });
      table.delete(key);
    } else if (cells !== null) this.found(table, key, cells);
    else if (last !== null && this.waiting(table, key, last) === null) {
      if (!this.#author.replicatesDrops && table.tracked.missingRows !== 'confirmed') return false;
      // This deletion names no values that it has seen, so the other nodes save the row.
      const hash = repetitionOf({ time: last.time, hash: deletionOf(0) });
      this.publish(table, table.tombstoneOf(key, { ...this.next(), hash }), last);
    }
    return true;
  }

  /**
   * Sends values whose write was not logged. Its time is unknown, so it gets the earliest possible
   * one: just after the column's last write, and this node's last write to the row.
   */
  found(table: Table, key: Key, cells: readonly Cell[]): Row {
    const { writer } = this.#author;
    const last = table.version(key);
    let row: Row;
    if (this.#author.isSole) {
      const dot = this.next();
      row = table.rowOf(key, cells, dot.time, inserted(dot, null));
    } else if (last === null) row = table.rowOf(key, cells, UNKNOWN_TIME, null);
    else if (last.isDeleted || this.#saveUnseen(table, key, last)) {
      const time = nextTime(last.time, 0);
      row = table.rowOf(key, cells, time, inserted({ time, writer }, lineageOf(last)));
    } else if (this.#mayBeOutdated(table, last, cells)) {
      // As a new row that has seen no other, it makes the other nodes save what it replaces.
      const time = nextTime(last.time, 0);
      row = table.rowOf(key, cells, time, inserted({ time, writer }, null));
    } else {
      const before = lineageOf(last);
      const changed = table.changed(last, table.codec.encode(cells));
      // Whoever has seen a write of this node counts as having seen all with an earlier time.
      const own = lastTimeOf(before, writer);
      const dotOf = (id: number): Dot => {
        const { time } = stampOf(before, id);
        return { time: (time > own ? time : own) + 1n, writer };
      };
      const lineage = linked(table, cells, updated(before, changed, dotOf));
      row = table.rowOf(key, cells, last.time + 1n, lineage);
    }
    this.publish(table, row, null);
    return row;
  }

  /** Stores a version and queues it for sending. For a deletion, `last` is the previous version. */
  publish(table: Table, row: Row, last: StoredVersion | null): void {
    table.setVersion(row, last);
    this.observe(table, row.time);
    if (row.data === null || sizeOf(row) <= ROW_MIB_MAX * 2 ** 20) this.outgoing.push(row);
    else {
      const { columns } = table.revision;
      const key = table.codec
        .decode(row.data)
        .map((cell, at) => (columns[at]?.keyPlace === 0 ? null : cell));
      table.report(key, REASONS.oversized);
    }
  }

  /**
   * Whether a row comes from a copy of its table that may be older than another node's write.
   * `cells` are its values, or null if it was deleted or replaced, so that they are unknown.
   */
  #mayBeOutdated(table: Table, last: StoredVersion, cells: readonly Cell[] | null): boolean {
    const { copied } = table.tracked;
    if (copied === undefined) return false;
    const ids = cells === null ? table.ids : table.changed(last, table.codec.encode(cells));
    return ids.some((id) => {
      const { time, writer } = stampOf(lineageOf(last), id);
      return copied.includes(id) && writer !== this.#author.writer && time > UNKNOWN_TIME;
    });
  }

  /** Returns `Lineage.reuse` for an insert that follows the version `last`. */
  #reuseOf(
    table: Table,
    { key, dot, last }: { readonly key: Key; readonly dot: Dot; readonly last: StoredVersion },
  ): Dot | null {
    if (table.children.length === 0) return null;
    const { reuse } = lineageOf(last);
    if (!last.isDeleted) return reuse;
    // A row that is deleted and inserted at once, while others refer to it, stays the same row.
    if (last.time > this.start && isReferredTo(table, key, last.time)) return null;
    return reuse?.time === last.time ? dot : { time: dot.time, writer: NO_WRITER };
  }

  /** The application cannot see a waiting row. If its write replaces one, saves that row. */
  #saveUnseen(table: Table, key: Key, version: Version): boolean {
    const cells = this.waiting(table, key, version);
    if (cells !== null) table.report(cells, REASONS.row);
    return cells !== null;
  }
}

/** Compares a row with its last version. `cells` is null if the table does not have the row. */
export function needOf(
  table: Table,
  last: StoredVersion | null,
  cells: readonly Cell[] | null,
): Need {
  const { needsResend, scanFrom } = table.tracked;
  if (last === null) return cells === null ? 'nothing' : 'correction';
  if (last.isDeleted !== (cells === null)) return 'correction';
  if (cells === null) return needsResend ? 'resending' : 'nothing';
  const values = table.codec.encode(cells);
  const isSame = hashOf(values) === last.hash;
  if (needsResend) return isSame ? 'resending' : 'correction';
  if (isSame || last.revision < scanFrom) return last.digests === null ? 'digests' : 'nothing';
  // After a column was dropped, the hash differs although no remaining column does.
  const isOlder = last.revision < table.revision.number;
  return isOlder && table.changed(last, values).length === 0 ? 'nothing' : 'correction';
}

/** Notes in the lineage that a deletion keeps that this node has made it. */
function deletedBy(dot: Dot, table: Table, last: StoredVersion | null): StoredVersion | null {
  if (last === null || table.children.length === 0) return last;
  return { ...last, lineage: encodeLineage({ ...lineageOf(last), reuse: dot }) };
}

function linked(table: Table, cells: readonly Cell[], lineage: Lineage): Lineage {
  if (table.parents.length === 0) return lineage;
  return { ...lineage, parents: parentsOf(table, cells, lineage.parents) };
}

function updated(
  { updates, ...rest }: Lineage,
  columns: readonly number[],
  dotOf: (column: number) => Dot,
): Lineage {
  const next = new Map(updates);
  for (const id of columns) {
    const earlier = updates.get(id);
    next.set(id, stampAfter(dotOf(id), earlier === undefined ? [] : [earlier]));
  }
  return { ...rest, updates: next };
}
