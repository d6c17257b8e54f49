// Takes out of a standby's file all that the cluster lacks, and saves it as conflicts. What it has
// removed is copied from the cluster again, so the file ends up equal to the others.

import { quoted } from '../../../sqlite/text/quote.ts';
import type { SidecarTenure } from '../cluster/tenures.ts';
import type { AppFile } from '../file/app-file.ts';
import { hideTriggers } from '../file/hide-triggers.ts';
import { LOG, OUTBOX, VERSIONS } from '../file/layout.ts';
import { isSameSql } from '../file/sql-text.ts';
import { type Cell, cellColumn, cellToHex } from '../rows/cell.ts';
import { RowCodec } from '../rows/codec.ts';
import { REASONS, saveRow, saveTable } from '../rows/conflicts.ts';
import type { Outbox } from '../rows/outbox.ts';
import { type Key, revisionIn, type Row } from '../rows/row.ts';
import { scan, SCAN_START, type ScanPosition } from '../rows/scan.ts';
import { Table } from '../rows/table.ts';
import { hashOf } from '../rows/version.ts';
import { stopWaiting, waitingCells } from '../rows/waiting.ts';
import { needOf } from '../rows/writes.ts';
import { followSchema, logWidth } from '../schema/capture.ts';
import { type Column, keyColumns } from '../schema/columns.ts';
import { dropSql, hasData, type SchemaObject, type TablePatterns } from '../schema/objects.ts';
import { latestOf, type Revision } from '../schema/revision.ts';
import {
  forget,
  loadTracked,
  markIncomplete,
  saveTracked,
  sharedNames,
  type Tracked,
} from '../schema/tracked.ts';
import { CREATED_AT, dropCapture } from '../schema/triggers.ts';

/** What is known of the cluster. */
export interface Known {
  readonly revisions: readonly Revision[];
  readonly patterns: TablePatterns;
  /** How far the cluster has this file's changes; null if it has none of them. */
  readonly sent: Pick<SidecarTenure, 'position' | 'sentMs'> | null;
}

/** One withdrawal, within one write transaction. */
export class Withdrawal {
  readonly #file: AppFile;
  readonly #known: Known;
  /** The tables whose definition is one of the cluster's, by slot. */
  readonly #tables = new Map<number, Table>();
  /** The tables from which rows were removed. */
  readonly #touched = new Set<Table>();
  /** The rows that the outbox or the log has, with the hash of their last values there. */
  readonly #written = new Map<string, readonly [Table, Key, hash: number | null]>();

  constructor(file: AppFile, known: Known) {
    this.#file = file;
    this.#known = known;
  }

  /** `unscanned` are the slots of the tables that may have writes which no trigger has logged. */
  run(outbox: Outbox, unscanned: Iterable<number>): void {
    const file = this.#file;
    const { revisions, patterns, sent } = this.#known;
    const suspected = new Set([...unscanned, ...followSchema(file, patterns)]);
    const unsent = outbox.revisionsAfter(sent?.position ?? 0);
    const shared = revisions.slice(0, (unsent[0]?.number ?? Infinity) - 1);
    const own = [...shared, ...unsent];
    const all = loadTracked(file);
    const changed = all.filter((one) => !isDefinedBy(one, shared));
    for (const one of all) if (!changed.includes(one)) this.#open(one);
    hideTriggers(file, { shared: sharedNames(file), captures: false });
    for (const row of outbox.rowsAfter(sent?.position ?? 0)) this.#onRow(row, own);
    this.#takeLog(all);
    for (const [table, key, hash] of this.#written.values()) {
      // A later write may have fired no trigger.
      const cells = table.read(key);
      if (hashOfRow(table, cells) !== hash) this.#savePresent(table, key, cells);
      this.#remove(table, key);
    }
    for (const table of this.#tables.values())
      if (suspected.has(table.tracked.slot) || this.#touched.has(table)) this.#scan(table);
    for (const one of changed) this.#save(one, own);
    file.exec(`DELETE FROM ${LOG}; DELETE FROM ${OUTBOX}`);
    file.set('tenure', null);
    const touched = [...this.#touched].map(({ revision }) => revision.object);
    if (touched.length > 0) markIncomplete(file, touched);
    if (changed.length > 0 || unsent.length > 0) this.drop(changed);
  }

  /** Drops and forgets objects, so that they are created and filled as the cluster has them. */
  drop(objects: readonly Tracked[]): void {
    const file = this.#file;
    const { revisions, patterns } = this.#known;
    const present = objects.filter(({ object }) => object.sql !== null);
    hideTriggers(file, { shared: sharedNames(file), captures: false });
    // The application's triggers then remove the rows from a full-text index.
    for (const { object } of present)
      if (object.kind === 'table')
        file.attempt(() => file.exec(`DELETE FROM ${quoted(object.name)}`));
    file.reloadSchema();
    for (const { object } of present) {
      if (object.kind === 'table') dropCapture(file, object.name);
      file.exec(dropSql(object));
    }
    followSchema(file, patterns);
    for (const one of loadTracked(file)) if (one.object.sql === null) forget(file, one);
    const kept = new Set(loadTracked(file).map(({ revision }) => revisions[revision - 1]?.object));
    const missing = [...latestOf(revisions).values()].filter(
      ({ kind, sql, object }) => kind === 'table' && sql !== null && !kept.has(object),
    );
    markIncomplete(
      file,
      missing.map(({ object }) => object),
    );
  }

  #open(one: Tracked): void {
    const revision = this.#known.revisions[one.revision - 1];
    if (revision === undefined || keyColumns(revision.columns).length === 0) return;
    Object.assign(one, { needsResend: false, hasOwnRows: false, missingRows: 'none' });
    saveTracked(this.#file, one);
    const table = new Table(this.#file, one, revision);
    if (this.#file.attempt(() => table.check()) === null) this.#tables.set(one.slot, table);
  }

  #onRow(row: Row, own: readonly Revision[]): void {
    const statement = revisionIn(row);
    if (statement !== null) return this.#saveStatement(statement);
    const revision = own[row.revision - 1];
    if (revision === undefined) return;
    const codec = new RowCodec(revision.columns);
    if (row.data === null) this.#saveDeletion(revision, codec.cellsOf(row.key));
    else this.#saveRow(revision, codec.decode(row.data));
    for (const table of this.#tables.values())
      if (table.revision.object === row.object)
        this.#note(table, row.key, row.data && table.codec.decode(row.data));
  }

  /** The rows of entries that were sent are removed too, because their versions are not stored. */
  #takeLog(all: readonly Tracked[]): void {
    const file = this.#file;
    const { position = 0, sentMs = 0 } = this.#known.sent ?? {};
    const sentId = position - file.get('position');
    const bySlot = new Map(all.map((one) => [one.slot, { ...one, codec: codecOf(one.columns) }]));
    const width = logWidth(file);
    const values = Array.from({ length: width }, (_, at) => `, ${cellColumn(`val_${at + 1}`)}`);
    const sql = `SELECT slot, type, id <= ? AND ${CREATED_AT} <= ? ${values.join('')} FROM ${LOG}`;
    for (const entry of file.prepare(sql).iterate(sentId, sentMs) as Iterable<never>) {
      const [slot, type, wasSent, ...cells] = entry as Cell[];
      const one = bySlot.get(Number(slot));
      if (one === undefined) continue;
      const [key, table] = [one.codec.keyOf(cells), this.#tables.get(one.slot)];
      if (key !== null && table !== undefined)
        this.#note(table, key, type === 'delete' ? null : cells);
      if (wasSent === 1n) continue;
      const named = { name: one.object.name, columns: one.columns };
      if (type !== 'delete') this.#saveRow(named, cells);
      else if (key !== null) this.#saveDeletion(named, one.codec.cellsOf(key));
    }
  }

  #scan(table: Table): void {
    const file = this.#file;
    for (let position: ScanPosition | null = SCAN_START; position !== null;) {
      const { suspects, next } = scan(file, table, position);
      position = next;
      for (const key of suspects) {
        const [cells, last] = [table.read(key), table.version(key)];
        if (needOf(table, last, cells) !== 'correction') continue;
        if (cells === null && last !== null && waitingCells(file, table, { ...last, key }) !== null)
          continue;
        this.#savePresent(table, key, cells);
        this.#remove(table, key);
      }
    }
  }

  #note(table: Table, key: Key, cells: readonly Cell[] | null): void {
    const id = `${table.tracked.slot} ${cellToHex(key)}`;
    this.#written.set(id, [table, key, hashOfRow(table, cells)]);
  }

  #savePresent(table: Table, key: Key, cells: readonly Cell[] | null): void {
    if (cells !== null) this.#saveRow(table.revision, cells);
    else this.#saveDeletion(table.revision, table.codec.cellsOf(key));
  }

  #remove(table: Table, key: Key): void {
    table.delete(key);
    stopWaiting(this.#file, table, key);
    this.#file.run(`DELETE FROM ${VERSIONS} WHERE slot = ? AND key = ?`, table.tracked.slot, key);
    this.#touched.add(table);
  }

  #save({ object, revision }: Tracked, own: readonly Revision[]): void {
    if (!isSameSql(object.sql, own[revision - 1]?.sql ?? null)) this.#saveStatement(object);
    if (object.sql === null || !hasData(object)) return;
    const saved = { table: object.name, reason: REASONS.unsentTable, part: null };
    // A virtual table cannot be read without its module, or without the table that it indexes.
    if (object.kind === 'virtual') this.#file.attempt(() => saveTable(this.#file, saved));
    else saveTable(this.#file, saved);
  }

  #saveStatement(object: SchemaObject): void {
    const cell = Buffer.from(object.sql ?? dropSql(object)).toString('hex');
    this.#saveCells(object.table, REASONS.unsentSchema, ['sql'], [cell]);
  }

  #saveRow({ name, columns }: Named, cells: readonly Cell[]): void {
    this.#saveCells(name, REASONS.unsentRow, namesOf(columns), cells);
  }

  #saveDeletion({ name, columns }: Named, key: readonly Cell[]): void {
    this.#saveCells(name, REASONS.unsentDeletion, namesOf(keyColumns(columns)), key);
  }

  #saveCells(table: string, reason: string, names: string[], cells: readonly Cell[]): void {
    saveRow(this.#file, { table, reason, names, cells, places: null, time: null });
  }
}

interface Named {
  readonly name: string;
  readonly columns: readonly Column[];
}

function isDefinedBy({ object, revision, columns }: Tracked, all: readonly Revision[]): boolean {
  const base = all[revision - 1];
  if (base === undefined || object.sql === null || !isSameSql(object.sql, base.sql)) return false;
  return columns.map(({ id }) => id).join() === base.columns.map(({ id }) => id).join();
}

function hashOfRow({ codec }: Table, cells: readonly Cell[] | null): number | null {
  return cells && hashOf(codec.encode(cells));
}

function codecOf(columns: Tracked['columns']): RowCodec {
  return new RowCodec(columns.map((column) => ({ ...column, absent: cellToHex(null) })));
}

function namesOf(columns: readonly Column[]): string[] {
  return columns.map(({ name }) => name);
}
