import { ByteWriter, equalBytes } from '../../base/pure/bytes.ts';
import type { RowSource } from '../result/row-source.ts';
import { writeInteger, writeValue, writeValues } from '../result/typed-values.ts';
import { CHANGES_VERSION, FLAG, KIND } from './layout.ts';

/** The write buffer is reused unless it has grown beyond this size. */
const KEPT_BYTES_MAX = 1_048_576;

/** A table whose changes are written. */
export interface WrittenTable {
  /** The table's description, encoded by `encodeTable`. */
  readonly bytes: Uint8Array;
  /** The output starts with a list of tables. This is the table's index there, or -1 if absent. */
  place: number;
}

/** A row that is updated. */
export interface UpdatedRow {
  readonly rowidBefore: bigint;
  readonly rowidAfter: bigint;
  readonly before: RowSource;
  readonly after: RowSource;
}

/** Encodes changes as described in layout.ts, in pieces of about `pieceBytes`. */
export class ChangesWriter {
  readonly #pieceBytes: number;
  #items = new ByteWriter(4096);
  #tables: WrittenTable[] = [];
  #flags = 0;
  /** The byte offsets at which `take` will split the output into pieces. */
  #ends: number[] = [];

  constructor(pieceBytes: number) {
    this.#pieceBytes = pieceBytes;
  }

  /** The number of bytes written since the last `take`. */
  get length(): number {
    return this.#items.length;
  }

  /** Truncates the output to `length` bytes. */
  cut(length: number): void {
    this.#items.cut(length);
    while ((this.#ends.at(-1) ?? 0) > length) this.#ends.pop();
  }

  insert(table: WrittenTable, rowid: bigint, row: RowSource): void {
    this.#begin(KIND.insert, table, rowid);
    writeValues(this.#items, row);
  }

  delete(table: WrittenTable, rowid: bigint, row: RowSource): void {
    this.#begin(KIND.delete, table, rowid);
    writeValues(this.#items, row);
  }

  update(table: WrittenTable, { rowidBefore, rowidAfter, before, after }: UpdatedRow): void {
    this.#begin(KIND.update, table, rowidBefore);
    const items = this.#items;
    const places = [items.length];
    for (let at = 0; at < before.columnCount; at++) {
      writeValue(items, before, at);
      places.push(items.length);
    }
    writeInteger(items, rowidAfter);
    for (let at = 0; at < after.columnCount; at++) {
      const start = items.length;
      items.varint(at + 1);
      const value = items.length;
      writeValue(items, after, at);
      const bytes = items.view();
      const old = bytes.subarray(places[at], places[at + 1]);
      if (equalBytes(bytes.subarray(value), old)) items.cut(start);
    }
    items.u8(0);
  }

  /** Records that `sql` changed the schema. */
  schema(sql: string): void {
    this.#items.u8(KIND.schema).text(sql);
    this.#flags |= FLAG.schema;
  }

  /** Marks the end of a transaction. */
  end(): void {
    this.#items.u8(KIND.end);
  }

  /** Returns the changes written since the last call, split into chunks. Resets the writer. */
  take(): readonly Uint8Array[] {
    const items = this.#items.view();
    if (items.length === 0) return [];
    const head = this.#takeTables();
    const ends = [...this.#ends, items.length];
    this.#ends = [];
    const pieces = ends.map((end, at) => {
      const piece = items.subarray(ends[at - 1] ?? 0, end);
      return new ByteWriter(head.length + piece.length).raw(head).raw(piece).view();
    });
    if (items.length > KEPT_BYTES_MAX) this.#items = new ByteWriter(4096);
    else this.#items.reset();
    return pieces;
  }

  #takeTables(): Uint8Array {
    const head = new ByteWriter(256)
      .u8(CHANGES_VERSION)
      .u8(this.#flags)
      .varint(this.#tables.length);
    for (const table of this.#tables) {
      head.blob(table.bytes);
      table.place = -1;
    }
    this.#tables = [];
    this.#flags = 0;
    return head.view();
  }

  #begin(kind: number, table: WrittenTable, rowid: bigint): void {
    const items = this.#items;
    if (items.length - (this.#ends.at(-1) ?? 0) > this.#pieceBytes) this.#ends.push(items.length);
    if (table.place < 0) table.place = this.#tables.push(table) - 1;
    writeInteger(items.u8(kind).varint(table.place), rowid);
  }
}
