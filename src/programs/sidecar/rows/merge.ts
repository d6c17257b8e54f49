// Merges rows from the cluster into the file.
//
// A shard keeps only the version with the latest time. So whenever the merge of two versions is not
// simply the later one, the node sends the result as a new version that is later than both. The
// author of each write does that at the latest, because it receives whatever replaced its write.

import { messageOf } from '../../../base/pure/errors.ts';
import type { AppFile } from '../file/app-file.ts';
import { VERSIONS, WAITING } from '../file/layout.ts';
import type { Revision } from '../schema/revision.ts';
import type { Cell } from './cell.ts';
import { REASONS } from './conflicts.ts';
import { isSameCell, join, type Side } from './join.ts';
import { compareDots, decodeLineage, impliedBy, lineageIn, stampAfter } from './lineage.ts';
import { childrenOf, displaces, lostParents } from './references.ts';
import { type Key, readRows, type Row } from './row.ts';
import { lineageOf, type StoredVersion, type Table } from './table.ts';
import { accountsFor, reachOf, repetitionOf } from './tombstone.ts';
import { compareVersions, tickOf, UNKNOWN_TIME, type Version } from './version.ts';
import { setAside, stopWaiting } from './waiting.ts';
import type { Writes } from './writes.ts';

/** Maximum number of conflicting rows resolved per transaction. Each takes several statements. */
const RESOLVED_ROWS_MAX = 500;

const NO_VERSION: Version = { time: 0n, hash: 0 };

/** What a merge needs besides the file. */
export interface MergeContext {
  readonly writes: Writes;
  readonly revisions: readonly Revision[];
  /** The tables that may have writes which no trigger has logged, by slot. */
  readonly unscanned: Pick<ReadonlySet<number>, 'has'>;
}

/** A row that is not deleted, with its version. */
interface Live extends Side {
  readonly version: Version;
}

/** Merges received rows. An instance lasts for one write transaction on the application's file. */
export class Merge {
  readonly writes: Writes;
  readonly #file: AppFile;
  readonly #context: MergeContext;
  readonly #refused: (readonly [Table, Row])[] = [];
  /** The rows whose parents may have lost their keys. */
  readonly #suspects: (readonly [Table, Key])[] = [];

  constructor(file: AppFile, context: MergeContext) {
    this.writes = context.writes;
    this.#file = file;
    this.#context = context;
  }

  /** Merges a row from the cluster. Call `finish` after the last row. */
  receive(table: Table, row: Row): void {
    this.writes.observe(table, row.time);
    let local = table.version(row.key);
    if (this.#context.unscanned.has(table.tracked.slot)) {
      if (local === null) this.#saveUnversioned(table, row);
      else if (this.writes.correct(table, row.key)) local = table.version(row.key);
    }
    if (local === null) this.#adopt(table, row, null);
    else if (local.isDeleted) this.#onDeleted(table, row, local);
    else this.#onPresent(table, row, local);
    if (row.data === null) return;
    if (table.parents.length > 0) this.#suspects.push([table, row.key]);
    if (local === null || table.children.length === 0) return;
    const now = table.version(row.key);
    if (now !== null && displaces(lineageOf(now), lineageOf(local).birth))
      for (const [{ child }, key] of childrenOf(table, row.key)) this.#suspects.push([child, key]);
  }

  /** Notes the version of a row in the cluster, and leaves the row in the file as it is. */
  learn(table: Table, row: Row): void {
    this.writes.observe(table, row.time);
    const local = table.version(row.key);
    if (local === null || compareVersions(row, local) > 0) table.setVersion(row, local);
  }

  /** Applies a row of the only node that writes. Call `finish` after the last row. */
  follow(table: Table, row: Row): void {
    this.writes.observe(table, row.time);
    const local = table.version(row.key);
    if (local === null || compareVersions(row, local) > 0) this.#adopt(table, row, local);
  }

  /** Retries the received rows that violated a constraint. Those that fail again keep waiting. */
  finish(): void {
    for (const [table, row] of this.#refused)
      if (isCurrent(table, row) && store(this.#file, table, row))
        stopWaiting(this.#file, table, row.key);
    for (const [table, key] of this.#suspects) this.#checkParents(table, key);
  }

  /** Applies or discards a batch of the rows that were set aside for violating a constraint. */
  resolve(tables: ReadonlyMap<number, Table>): void {
    const slots = [...tables.values()].map(({ tracked }) => tracked.slot);
    const sql = `DELETE FROM ${WAITING} WHERE rowid IN (SELECT rowid FROM ${WAITING}
      WHERE is_due AND slot IN (${slots.join()}) LIMIT ${RESOLVED_ROWS_MAX}) RETURNING row`;
    for (const row of this.#file.all<[Uint8Array]>(sql).flat().flatMap(readRows)) {
      const table = tables.get(row.object);
      if (table !== undefined) this.#resolve(table, row);
      if (table !== undefined && table.parents.length > 0) this.#suspects.push([table, row.key]);
    }
  }

  #checkParents(table: Table, key: Key): void {
    const [cells, version] = [table.read(key), table.version(key)];
    if (cells === null || version === null) return;
    const lineage = lineageOf(version);
    const { isLost, equal } = lostParents(table, cells, lineage);
    if (isLost) return this.#removeOrphan(table, key);
    const parents = new Map([...lineage.parents, ...equal]);
    if (equal.size > 0) this.#publish(table, key, { cells, lineage: { ...lineage, parents } });
  }

  /** The key of a removed row can be generated again, so the rows that refer to it go too. */
  #removeOrphan(table: Table, key: Key): void {
    const orphans: (readonly [Table, Key])[] = [[table, key]];
    for (const [one, its] of orphans) {
      const [cells, version] = [one.read(its), one.version(its)];
      if (cells === null || version === null) continue;
      this.#remove(one, { ...version, key: its }, cells, REASONS.parent);
      for (const [{ child }, next] of childrenOf(one, its)) orphans.push([child, next]);
    }
  }

  /** The cluster's row wins over a local one that no sidecar has seen. Saves that if it differs. */
  #saveUnversioned(table: Table, { key, data }: Row): void {
    const cells = table.read(key);
    if (cells === null) return;
    const given = data === null ? null : table.codec.decode(data);
    if (given === null || cells.some((cell, at) => !isSameCell(cell, given[at])))
      table.report(cells, REASONS.unversioned);
  }

  #onDeleted(table: Table, row: Row, local: StoredVersion): void {
    const isNewer = compareVersions(row, local) > 0;
    if (row.data === null) {
      const [newer, older] = isNewer ? [row, local] : [local, row];
      if (reachOf(older) > reachOf(newer)) this.#repeat(table, row.key, older, local);
      else if (isNewer) this.#adopt(table, row, local);
      return;
    }
    const received = liveOf(table, row, row.data);
    if (survives(received, local)) {
      if (isNewer) this.#adopt(table, row, local);
      else this.#publish(table, row.key, received);
    } else if (isNewer) {
      table.report(received.cells, REASONS.deleted, { time: row.time });
      this.#repeat(table, row.key, local, local);
    }
  }

  #onPresent(table: Table, row: Row, local: StoredVersion): void {
    const { key } = row;
    const isNewer = compareVersions(row, local) > 0;
    const cells = this.writes.waiting(table, key, local) ?? table.read(key);
    // The row has disappeared without a DELETE. The scan will stop the table.
    if (cells === null) return isNewer ? this.#adopt(table, row, local) : undefined;
    const isImplied = local.lineage === null;
    const own: Live = { version: local, lineage: lineageOf(local), isImplied, cells };
    // After a crash, a write that was sent is read from the log again, and may have new columns.
    if (row.data !== null && row.time === local.time && row.revision < local.revision)
      if (isSameWrite(own, liveOf(table, row, row.data)))
        return isNewer ? this.#publish(table, key, own) : undefined;
    if (row.data !== null) return this.#join(table, row, own, liveOf(table, row, row.data));
    if (survives(own, row)) return isNewer ? this.#publish(table, key, own) : undefined;
    if (!accountsFor(row, local)) table.report(cells, REASONS.deleted, { time: local.time });
    if (isNewer) return this.#adopt(table, row, local);
    table.delete(key);
    this.#repeat(table, key, row, local);
  }

  #join(table: Table, row: Row, own: Live, received: Live): void {
    const isNewer = compareVersions(row, own.version) >= 0;
    const [newer, older] = isNewer ? [received, own] : [own, received];
    const { result, losses } = join(newer, older, table.ids);
    for (const { side, places, isEqual } of losses) {
      if (isEqual) {
        // A file gives up a write once, but may receive it many times.
        if (side === own) table.reportEqual(own.cells, places);
        continue;
      }
      // Release 0.2 stored no lineage with the rows that it received. So a local row without one
      // may be an earlier state of the received row.
      const { time } = side === own ? own.version : row;
      const mayBeEarlier = time > UNKNOWN_TIME && time >= received.lineage.birth.time;
      if (side === own && own.isImplied && mayBeEarlier) continue;
      table.report(side.cells, places === null ? REASONS.row : REASONS.columns, { time, places });
    }
    if (result === received && isNewer) this.#adopt(table, row, null, own);
    else if (result === newer) return;
    else if (result === older || !table.violatesCheck(result.cells))
      this.#publish(table, row.key, result);
    else this.#fallBack(table, row.key, { newer, older, mixed: result });
  }

  /** The merged columns violate a CHECK constraint. Writes the later row again, as a whole. */
  #fallBack(table: Table, key: Key, rows: Record<'newer' | 'older', Live> & { mixed: Side }): void {
    const { newer, older, mixed } = rows;
    const places = [...table.ids.keys()].filter(
      (at) => !isSameCell(mixed.cells[at], newer.cells[at]),
    );
    table.report(older.cells, REASONS.check, { time: older.version.time, places });
    const { time, writer } = this.writes.next();
    const dot = { time: time + 1n, writer };
    const updates = new Map(mixed.lineage.updates);
    for (const [id, stamp] of mixed.lineage.updates)
      if (places.includes(table.ids.indexOf(id))) updates.set(id, stampAfter(dot, [stamp]));
    this.#publish(table, key, { ...newer, lineage: { ...mixed.lineage, updates } });
  }

  /** Makes a received version the local one. `own` is the row that it replaces, if it was read. */
  #adopt(table: Table, row: Row, local: StoredVersion | null, own?: Live): void {
    table.setVersion(row, local);
    if (own !== undefined && compareVersions(row, own.version) === 0) return;
    const completed = own === undefined ? null : this.#completed(table, row, own.cells);
    this.#store(table, completed === null ? row : this.writes.found(table, row.key, completed));
  }

  /** Stores a merged row, and sends it with a time that is later than all that this node knows. */
  #publish(table: Table, key: Key, { cells, lineage }: Omit<Side, 'isImplied'>): void {
    const row = table.rowOf(key, cells, this.writes.next().time, lineage);
    this.writes.publish(table, row, null);
    this.#store(table, row);
  }

  /** Sends a deletion again, because the shard holds a later version that it must replace. */
  #repeat(table: Table, key: Key, tombstone: Version, local: StoredVersion): void {
    const row = table.tombstoneOf(key, { ...this.writes.next(), hash: repetitionOf(tombstone) });
    this.writes.publish(table, row, local);
  }

  #store(table: Table, row: Row): void {
    if (store(this.#file, table, row)) return;
    // The new version violates a constraint and is retried later. Delete the outdated version now,
    // because its values in UNIQUE columns could block other incoming rows.
    table.delete(row.key);
    setAside(this.#file, table, row);
    this.writes.hasWaiting = true;
    this.#refused.push([table, row]);
  }

  /**
   * Inserts a received row. If it conflicts with another row on a UNIQUE constraint, the older of
   * the two is deleted. All nodes choose the same row.
   */
  #resolve(table: Table, row: Row): void {
    if (row.data === null || !isCurrent(table, row)) return;
    const cells = table.codec.decode(row.data);
    try {
      for (;;) {
        const other = table.insertOrFind(cells);
        if (table.read(row.key) !== null) return;
        const key = table.codec.keyOf(other);
        const version = (key === null ? null : table.version(key)) ?? NO_VERSION;
        if (key === null || compareVersions(version, row) > 0) break;
        this.#remove(table, { ...version, key }, other);
      }
      this.#remove(table, row, cells);
    } catch (error) {
      if (!this.#file.isRefusal(error)) throw error;
      // The row violates a constraint other than UNIQUE, probably after a schema change. Mark the
      // row as deleted locally, but do not replicate the deletion. The node that changed the schema
      // may still send a valid version of the row.
      const sql = `UPDATE ${VERSIONS} SET deleted = 1 WHERE slot = ? AND key = ?`;
      this.#file.run(sql, table.tracked.slot, row.key);
      table.report(cells, `refused: ${messageOf(error)}`, { time: row.time });
    }
  }

  /**
   * Deletes a row that lost a UNIQUE conflict, or its parent. The deletion gets the timestamp of
   * the deleted row, so any later write to that row wins over the deletion.
   */
  #remove(
    table: Table,
    { key, time, hash }: Version & { readonly key: Key },
    cells: readonly Cell[],
    reason: string = REASONS.unique,
  ): void {
    table.delete(key);
    table.report(cells, reason, { time });
    const row = table.tombstoneOf(key, { time, hash: hash + 1 });
    this.writes.publish(table, row, table.version(key));
  }

  /**
   * A row without a lineage replaces all columns. If it was written before some columns were added,
   * returns it with their local values. Returns null if that changes nothing.
   */
  #completed(table: Table, { data, revision }: Row, local: readonly Cell[]): Cell[] | null {
    if (data === null || lineageIn(data) !== null || revision >= table.revision.number) return null;
    const known = new Set(this.#context.revisions[revision - 1]?.columns.map(({ id }) => id));
    const given = table.codec.decode(data);
    const cells = table.ids.map((id, at) => (known.has(id) ? given : local)[at] ?? null);
    return cells.every((cell, at) => isSameCell(cell, given[at])) ? null : cells;
  }
}

function liveOf(table: Table, version: Version, data: Uint8Array): Live {
  const bytes = lineageIn(data);
  const lineage = bytes === null ? impliedBy(version) : decodeLineage(bytes);
  return { version, lineage, isImplied: bytes === null, cells: table.codec.decode(data) };
}

function isSameWrite(own: Live, received: Live): boolean {
  const isKnown = !own.isImplied && !received.isImplied;
  return isKnown && compareDots(own.lineage.birth, received.lineage.birth) === 0;
}

/** Whether a row wins over a deletion. */
function survives({ version, lineage }: Live, tombstone: Version): boolean {
  const reach = reachOf(tombstone);
  return reach < 0 ? compareVersions(version, tombstone) > 0 : tickOf(lineage.birth.time) > reach;
}

/** Writes or deletes a row. Returns false if that violates a constraint. */
function store(file: AppFile, table: Table, { key, data }: Row): boolean {
  try {
    if (data === null) table.delete(key);
    else table.put(table.codec.decode(data));
    return true;
  } catch (error) {
    if (!file.isRefusal(error)) throw error;
    return false;
  }
}

function isCurrent(table: Table, row: Row): boolean {
  return compareVersions(table.version(row.key) ?? NO_VERSION, row) === 0;
}
