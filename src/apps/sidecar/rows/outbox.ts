import { constants, zstdCompressSync, zstdDecompressSync } from 'node:zlib';

import { ByteWriter } from '../../../base/pure/bytes.ts';
import type { AppFile } from '../file/app-file.ts';
import { OUTBOX } from '../file/layout.ts';
import { readRows, type Row, writeRow } from './row.ts';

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
}

/** A group of batches that is sent to the cluster as one transaction. */
export interface Unit {
  readonly ids: readonly number[];
  readonly sender: number;
  readonly count: number;
  /** Whether the group was cut off at a size limit, possibly inside an application transaction. */
  readonly isCut: boolean;
}

/** Holds rows until the cluster acknowledges them. After a crash, batches may be sent again. */
export class Outbox {
  readonly #file: AppFile;
  #acknowledged = 0;

  constructor(file: AppFile) {
    this.#file = file;
  }

  /** The number of pending rows, and the time of the oldest (0 if there are none). */
  get backlog(): { readonly rows: number; readonly sinceMs: number } {
    const sql = `SELECT total(count), min(created_at) FROM ${OUTBOX} WHERE id > ?`;
    const [[rows, since] = []] = this.#file.all<unknown[]>(sql, this.#acknowledged);
    return { rows: Number(rows), sinceMs: Number(since) };
  }

  /** Appends a batch. Needs the write lock. */
  add({ rows, sender, createdMs, isEnd }: Batch): void {
    const bytes = rows.reduce((writer, row) => writeRow(writer, row), new ByteWriter()).view();
    const packed = bytes.length < COMPRESSED_BYTES_MIN ? bytes : zstdCompressSync(bytes, ZSTD);
    const stored = packed.length < bytes.length ? packed : bytes;
    const id = Math.max(this.#acknowledged, this.#file.number(`SELECT max(id) FROM ${OUTBOX}`)) + 1;
    const sql = `INSERT INTO ${OUTBOX} VALUES (?, ?, ?, ?, ?, ?, ?)`;
    this.#file.run(sql, id, sender, createdMs, rows.length, bytes.length, Number(isEnd), stored);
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
    const sql = `SELECT id, sender, count, size, is_end FROM ${OUTBOX} WHERE id > ?`;
    const ids: number[] = [];
    let [count, bytes, first] = [0, 0, 0];
    let whole: (Omit<Unit, 'ids'> & { readonly length: number }) | null = null;
    for (const batch of this.#file.prepare(sql).iterate(this.#acknowledged)) {
      const [id = 0, sender = 0, rows = 0, size = 0, isEnd] = Object.values(batch).map(Number);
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
  *rowsOf({ ids }: Unit): Generator<Row> {
    const sql = `SELECT size, rows FROM ${OUTBOX} WHERE id = ?`;
    for (const id of ids)
      for (const [size, bytes] of this.#file.all<[bigint, Uint8Array]>(sql, id))
        yield* readRows(bytes.length < size ? zstdDecompressSync(bytes) : bytes);
  }

  /** Records that the cluster has committed the given batches. */
  acknowledge({ ids }: Unit): void {
    this.#acknowledged = ids.at(-1) ?? this.#acknowledged;
  }

  /** Deletes the acknowledged batches. Needs the write lock. */
  trim(): void {
    this.#file.run(`DELETE FROM ${OUTBOX} WHERE id <= ?`, this.#acknowledged);
  }
}
