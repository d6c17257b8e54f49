import { constants, zstdCompressSync, zstdDecompressSync } from 'node:zlib';

import { ByteWriter } from '../../../base/pure/bytes.ts';
import type { AppFile } from '../file/app-file.ts';
import { OUTBOX } from '../file/layout.ts';
import type { Revision } from '../schema/revision.ts';
import { readRows, revisionIn, type Row, sizeOf, writeRow } from './row.ts';

/** The size limits of a batch. Processing one takes a few tens of milliseconds. */
export const BATCH = { rows: 5000, bytes: 2_097_152 } as const;

/** A transaction larger than this is sent in parts, to limit the memory that nodes need for it. */
const TRANSACTION_BYTES_MAX = 67_108_864;

/** Smaller batches are not worth compressing. */
const COMPRESSED_BYTES_MIN = 2048;
const ZSTD = { params: { [constants.ZSTD_c_compressionLevel]: 1 } };

/** A batch of outgoing rows, in the order in which they were written. */
export interface Batch {
  readonly rows: readonly Row[];
  /** Identifies the sending sidecar, so that it can skip its own rows when it receives them. */
  readonly sender: number;
  /** When the first row was written, in milliseconds since 1970. */
  readonly createdMs: number;
  /** Whether this batch ends at the end of an application transaction. */
  readonly isEnd: boolean;
  /** The id of the last entry of the change log that the batch covers, or 0. */
  readonly through: number;
}

/** The columns of a batch that decide when it is sent: id, sender, count, size and is_end. */
type Summary = readonly number[];

/** A group of batches that is sent to the cluster as one transaction. */
export interface Unit {
  readonly ids: readonly number[];
  readonly sender: number;
  readonly count: number;
  /** Whether the group was cut off at a size limit, possibly inside an application transaction. */
  readonly isCut: boolean;
}

/**
 * Holds rows until the cluster acknowledges them. After a crash, batches may be sent again.
 *
 * The ids of batches are *positions*, which grow through the life of a file. An entry of the change
 * log has the file's stored `position` plus its own id. So one number tells a file that was not
 * running which of its batches and entries the cluster has.
 */
export class Outbox {
  readonly #file: AppFile;
  #acknowledged = 0;
  /** The batches that were added without the write lock, by id. They follow those in the file. */
  readonly #unstored = new Map<number, Batch & { readonly size: number }>();
  /** The id of the newest batch. */
  #last = 0;
  #stored = 0;

  constructor(file: AppFile) {
    this.#file = file;
  }

  /** The number of pending rows, and the time of the oldest (0 if there are none). */
  get backlog(): { readonly rows: number; readonly sinceMs: number } {
    const sql = `SELECT total(count), min(created_at) FROM ${OUTBOX} WHERE id > ?`;
    const [[stored, since] = []] = this.#file.all<unknown[]>(sql, this.#acknowledged);
    const unstored = [...this.#unstored.values()];
    const rows = unstored.reduce((sum, batch) => sum + batch.rows.length, Number(stored));
    return { rows, sinceMs: Number(since ?? unstored[0]?.createdMs ?? 0) };
  }

  get isEmpty(): boolean {
    const sql = `SELECT 1 FROM ${OUTBOX} WHERE id > ?`;
    return this.#unstored.size === 0 && this.#file.number(sql, this.#acknowledged) === 0;
  }

  /** Appends a batch. Without the write lock, it stays in memory until `store`. */
  add(batch: Batch): void {
    const file = this.#file;
    const stored = file.isWriting ? file.number(`SELECT max(id) FROM ${OUTBOX}`) : 0;
    const after = Math.max(this.#last, this.#acknowledged, stored);
    this.#last = Math.max(after + 1, file.get('position') + Math.max(1, batch.through));
    if (file.isWriting) return this.#insert(this.#last, batch);
    const size = batch.rows.reduce((sum, row) => sum + sizeOf(row), 0);
    this.#unstored.set(this.#last, { ...batch, size });
  }

  /** Deletes acknowledged batches, and stores those in memory. Begins each write transaction. */
  store(): void {
    this.#file.run(`DELETE FROM ${OUTBOX} WHERE id <= ?`, this.#acknowledged);
    for (const [id, batch] of this.#unstored) this.#insert(id, batch);
  }

  /** Whether the file is older than at the last `finish`, as after a restore. */
  get isRewound(): boolean {
    return this.#file.get('position') < this.#stored;
  }

  /** Notes the position after a commit. */
  onCommit(): void {
    this.#stored = this.#last;
  }

  /** Stores the position. Ends each write transaction. */
  finish(): void {
    if (this.#last > this.#file.get('position')) this.#file.set('position', this.#last);
  }

  /** Forgets the batches in memory, after they were stored or have lost their entries. */
  forgetUnstored(): void {
    this.#unstored.clear();
  }

  /** Makes new batches follow `position`, up to which the cluster has all. */
  continueAfter(position: number): void {
    this.#acknowledged = position;
    this.#last = Math.max(this.#last, position);
  }

  /** Marks the last batch as the end of a transaction. Needs the write lock. */
  end(): void {
    this.#file.run(`UPDATE ${OUTBOX} SET is_end = 1 WHERE id = (SELECT max(id) FROM ${OUTBOX})`);
  }

  /**
   * Selects the batches to send next: as many complete transactions as fit within the `BATCH`
   * limits, but at least one. A transaction with more than `rowsMax` rows is split. Returns null if
   * nothing is ready to send.
   */
  next(rowsMax: number): Unit | null {
    const ids: number[] = [];
    let [count, bytes, first] = [0, 0, 0];
    let whole: (Omit<Unit, 'ids'> & { readonly length: number }) | null = null;
    for (const [id = 0, sender = 0, rows = 0, size = 0, isEnd] of this.#pending()) {
      count += rows;
      bytes += size;
      if (whole !== null && (count > Math.min(BATCH.rows, rowsMax) || bytes > BATCH.bytes)) break;
      if (ids.push(id) === 1) first = sender;
      const isCut = isEnd === 0 && (count >= rowsMax || bytes >= TRANSACTION_BYTES_MAX);
      if (isEnd === 1 || isCut) whole = { length: ids.length, sender: first, count, isCut };
    }
    return whole === null ? null : { ...whole, ids: ids.slice(0, whole.length) };
  }

  /** Yields the rows of the given batches, reading one batch at a time from the file. */
  *rowsOf({ ids }: Pick<Unit, 'ids'>): Generator<Row> {
    const sql = `SELECT size, rows FROM ${OUTBOX} WHERE id = ?`;
    for (const id of ids) {
      const unstored = this.#unstored.get(id);
      if (unstored !== undefined) yield* unstored.rows;
      else
        for (const [size, bytes] of this.#file.all<[bigint, Uint8Array]>(sql, id))
          yield* readRows(bytes.length < size ? zstdDecompressSync(bytes) : bytes);
    }
  }

  /** Yields the rows that the file has after a position. */
  rowsAfter(position: number): Generator<Row> {
    const ids = this.#file.all<[bigint]>(`SELECT id FROM ${OUTBOX} WHERE id > ?`, position);
    return this.rowsOf({ ids: ids.map(([id]) => Number(id)) });
  }

  /** Returns the revisions that the file has after a position. */
  revisionsAfter(position: number): readonly Revision[] {
    const revisions: Revision[] = [];
    for (const row of this.rowsAfter(position)) {
      const revision = revisionIn(row);
      if (revision !== null) revisions.push(revision);
    }
    return revisions;
  }

  /** Records that the cluster has committed the given batches. */
  acknowledge({ ids }: Unit): void {
    this.#acknowledged = ids.at(-1) ?? this.#acknowledged;
    for (const id of ids) this.#unstored.delete(id);
  }

  *#pending(): Generator<Summary> {
    const sql = `SELECT id, sender, count, size, is_end FROM ${OUTBOX} WHERE id > ?`;
    for (const batch of this.#file.prepare(sql).iterate(this.#acknowledged))
      yield Object.values(batch).map(Number);
    for (const [id, { sender, rows, size, isEnd }] of this.#unstored)
      yield [id, sender, rows.length, size, Number(isEnd)];
  }

  #insert(id: number, { rows, sender, createdMs, isEnd }: Batch): void {
    const bytes = rows.reduce((writer, row) => writeRow(writer, row), new ByteWriter()).view();
    const packed = bytes.length < COMPRESSED_BYTES_MIN ? bytes : zstdCompressSync(bytes, ZSTD);
    const stored = packed.length < bytes.length ? packed : bytes;
    const sql = `INSERT INTO ${OUTBOX} VALUES (?, ?, ?, ?, ?, ?, ?)`;
    this.#file.run(sql, id, sender, createdMs, rows.length, bytes.length, Number(isEnd), stored);
  }
}
