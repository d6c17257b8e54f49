import { ByteReader, ByteWriter } from '../../../base/pure/bytes.ts';
import { foldName } from '../../../base/pure/text.ts';
import { keyColumns } from '../schema/columns.ts';
import type { SharedColumn } from '../schema/revision.ts';
import { type Cell, cellFromHex, readCell, skipCell, writeCell } from './cell.ts';
import { type Key, malformedRow } from './row.ts';
import { hashOf } from './version.ts';

const writer = new ByteWriter(4096);

/**
 * Encodes and decodes rows for one version of a table's schema. An encoded row is a list of (column
 * id, value) pairs. A pair is omitted if the value equals the default that the column had when it
 * was created. Adding or renaming a column therefore does not change any encoded row, and rows
 * written under any version of the schema can be decoded.
 */
export class RowCodec {
  /** The value of each column when an encoded row omits it. */
  readonly absent: readonly Cell[];
  readonly #columns: readonly SharedColumn[];
  readonly #places: ReadonlyMap<number, number>;
  readonly #keyPlaces: readonly number[];

  constructor(columns: readonly SharedColumn[]) {
    this.absent = columns.map(({ absent }) => cellFromHex(absent));
    this.#columns = columns;
    this.#places = new Map(columns.map(({ id }, at) => [id, at]));
    this.#keyPlaces = keyColumns(columns).map((column) => columns.indexOf(column));
  }

  /** Encodes a row from one cell per column. Extra cells are ignored. */
  encode(cells: readonly Cell[]): Uint8Array {
    writer.reset();
    this.#columns.forEach(({ id }, at) => {
      const cell = cells[at] ?? null;
      if (!Object.is(cell, this.absent[at])) writeCell(writer.varint(id), cell);
    });
    return Buffer.from(writer.view());
  }

  /**
   * Decodes a row into one cell per column.
   *
   * @throws {QuorliteError} `corrupt` if `data` is malformed
   */
  decode(data: Uint8Array): Cell[] {
    const reader = new ByteReader(data);
    const cells = [...this.absent];
    while (reader.left > 0) {
      const at = this.#places.get(reader.varint());
      const cell = readCell(reader);
      if (reader.failed) throw malformedRow();
      if (at !== undefined) cells[at] = cell;
    }
    return cells;
  }

  /**
   * Returns a row's primary key, normalized so that keys which SQLite considers equal (such as 'a'
   * and 'A' under NOCASE) are identical. Returns null if a key column is NULL.
   */
  keyOf(cells: readonly Cell[]): Key | null {
    writer.reset();
    for (const at of this.#keyPlaces) {
      const cell = canonical(cells[at] ?? null, this.#columns[at]?.collation);
      if (cell === null) return null;
      if (typeof cell === 'bigint' && this.#keyPlaces.length === 1) return cell;
      writeCell(writer, cell);
    }
    return Buffer.from(writer.view());
  }

  /** Whether a key column is NULL. */
  lacksKey(cells: readonly Cell[]): boolean {
    return this.#keyPlaces.some((at) => (cells[at] ?? null) === null);
  }

  /** Decodes a key into the values of the primary key columns, in key order. */
  cellsOf(key: Key): readonly Cell[] {
    if (typeof key === 'bigint') return [key];
    const reader = new ByteReader(key);
    return this.#keyPlaces.map(() => readCell(reader));
  }
}

/** Returns a varint id and a 32-bit hash for each value in a row's data. */
export function digestsOf(data: Uint8Array): Uint8Array {
  const reader = new ByteReader(data);
  writer.reset();
  while (reader.left > 0 && !reader.failed) {
    const id = reader.varint();
    const start = data.length - reader.left;
    skipCell(reader);
    if (id > 0) writer.varint(id).u32(hashOf(data, start, data.length - reader.left) >>> 0);
  }
  return Buffer.from(writer.view());
}

/** Decodes the output of `digestsOf` into the hashes by column id. */
export function readDigests(digests: Uint8Array): ReadonlyMap<number, number> {
  const reader = new ByteReader(digests);
  const hashes = new Map<number, number>();
  while (reader.left > 0 && !reader.failed) hashes.set(reader.varint(), reader.u32());
  return hashes;
}

function canonical(cell: Cell, collation: string | undefined): Cell {
  if (typeof cell === 'number')
    return Number.isInteger(cell) && cell >= -(2 ** 63) && cell < 2 ** 63 ? BigInt(cell) : cell;
  if (typeof cell !== 'string' || collation === 'BINARY') return cell;
  const text = Buffer.from(cell, 'hex').toString('latin1');
  const same = collation === 'NOCASE' ? foldName(text) : text.replace(/(?<! ) +$/, '');
  return Buffer.from(same, 'latin1').toString('hex').toUpperCase();
}
