/**
 * Compares indexes with their table in one pass over each. SQLite's `integrity_check` searches each
 * index for each row, which costs a read per row once the index has outgrown the cache.
 *
 * An index is right if its entries ascend, and have the same sum of 64-bit hashes as the keys of
 * the rows. This check only ever confirms that. In all other cases, SQLite must decide.
 */

import type { DiskFile } from '../../base/disk/disk.ts';
import { PAGE_BYTES } from '../pages/base-file.ts';
import { Fields, TreeReader, Undecided } from './tree-reader.ts';

/** The column number that stands for the rowid. */
export const ROWID = -1;

/** A table with a rowid and no generated columns. */
export interface PlainTable {
  readonly root: number;
  readonly indexes: readonly PlainIndex[];
}

/** An index of all rows, on columns with the collation BINARY. */
export interface PlainIndex {
  readonly root: number;
  readonly isUnique: boolean;
  /** The last one is `ROWID`. */
  readonly columns: readonly {
    readonly number: number;
    readonly isDescending: boolean;
    readonly hasDefault: boolean;
  }[];
}

/** The serial types that are not an integer of some bytes. Texts and blobs begin at `blob`. */
const TYPE = { null: 0, long: 6, real: 7, zero: 8, one: 9, blob: 12 } as const;

/** Returns true if all indexes of `table` are right, and false if that is not certain. */
export function confirmIndexes(file: Pick<DiskFile, 'read'>, table: PlainTable): boolean {
  if (table.indexes.length === 0) return true;
  const sums = table.indexes.map((index) => new KeySum(index));
  const numbers = new Set(
    table.indexes.flatMap(({ columns }) => columns.map(({ number }) => number)),
  );
  const take = (fields: Fields, rowid: number): void => {
    for (const sum of sums) sum.addRow(fields, rowid);
  };
  try {
    new TreeReader(file, { kind: 'table', fieldCount: Math.max(...numbers) + 1, take }).read(
      table.root,
    );
    return sums.every((sum) => sum.equals(sumOfIndex(file, sum.index)));
  } catch (error) {
    if (error instanceof Undecided) return false;
    throw error;
  }
}

/** @throws {Undecided} also if the entries do not ascend */
function sumOfIndex(file: Pick<DiskFile, 'read'>, index: PlainIndex): KeySum {
  const fieldCount = index.columns.length;
  const sum = new KeySum(index);
  const last = new Fields(fieldCount, Buffer.alloc(PAGE_BYTES));
  const take = (fields: Fields): void => {
    if (!fields.isWhole || fields.count < fieldCount) throw new Undecided();
    if (last.count > 0 && !mayFollow(index, last, fields)) throw new Undecided();
    sum.addEntry(fields);
    copyFields(fields, last);
  };
  new TreeReader(file, { kind: 'index', fieldCount, take }).read(index.root);
  return sum;
}

/** A hash of the keys of an index that does not depend on their order. */
class KeySum {
  readonly index: PlainIndex;
  #count = 0;
  #lowSum = 0;
  #highSum = 0;
  /** The two halves of the hash of the current key. */
  #low = 0;
  #high = 0;

  constructor(index: PlainIndex) {
    this.index = index;
  }

  addRow(row: Fields, rowid: number): void {
    for (const { number, hasDefault } of this.index.columns) {
      if (number === ROWID) this.#mixRowid(rowid);
      else if (number < row.count) this.#mixField(row, number);
      // The row is older than the column.
      else if (hasDefault) throw new Undecided();
      else this.#mix(TYPE.null);
    }
    this.#endKey();
  }

  addEntry(entry: Fields): void {
    for (let at = 0; at < entry.count; at++) {
      if (this.index.columns[at]?.number === ROWID) this.#mixRowid(rowidIn(entry, at));
      else this.#mixField(entry, at);
    }
    this.#endKey();
  }

  equals(other: KeySum): boolean {
    return (
      this.#count === other.#count &&
      this.#lowSum === other.#lowSum &&
      this.#highSum === other.#highSum
    );
  }

  #mixField({ types, starts, bytes }: Fields, field: number): void {
    const end = starts[field + 1] as number;
    this.#mix(types[field] as number);
    for (let at = starts[field] as number; at < end; at++) this.#mix(bytes[at] as number);
  }

  #mixRowid(rowid: number): void {
    this.#mix(rowid | 0);
    this.#mix(Math.floor(rowid / 2 ** 32));
  }

  /** Each step can be reversed, so keys that differ in one word have different hashes. */
  #mix(word: number): void {
    const low = Math.imul(this.#low ^ word, 0x85eb_ca6b);
    const high = Math.imul(this.#high ^ low ^ (low >>> 15), 0xc2b2_ae35);
    this.#high = high ^ (high >>> 16);
    this.#low = (low + this.#high + 1) | 0;
  }

  #endKey(): void {
    this.#mix(0);
    this.#count++;
    this.#lowSum = (this.#lowSum + this.#low) | 0;
    this.#highSum = (this.#highSum + this.#high) | 0;
    this.#low = 0;
    this.#high = 0;
  }
}

function mayFollow({ columns, isUnique }: PlainIndex, last: Fields, next: Fields): boolean {
  let hasNull = false;
  for (let at = 0; at < columns.length; at++) {
    if (isUnique && !hasNull && at === columns.length - 1) return false;
    const order = compare(last, next, at);
    if (order !== 0) return columns[at]?.isDescending === true ? order > 0 : order < 0;
    hasNull ||= next.types[at] === TYPE.null;
  }
  return false;
}

/** Compares one field of two records; see https://www.sqlite.org/datatype3.html#sort_order. */
function compare(left: Fields, right: Fields, field: number): number {
  const type = left.types[field] as number;
  const ranks = rankOf(type) - rankOf(right.types[field] as number);
  if (ranks !== 0 || type === TYPE.null) return ranks;
  if (type >= TYPE.blob) return compareBytes(left, right, field);
  const first = numberIn(left, field);
  const second = numberIn(right, field);
  return first < second ? -1 : Number(first > second);
}

/** NULL comes first, then numbers, texts and blobs. */
function rankOf(type: number): number {
  if (type < TYPE.blob) return Math.min(type, 1);
  return type % 2 === 1 ? 2 : 3;
}

function compareBytes(left: Fields, right: Fields, field: number): number {
  const leftAt = left.starts[field] as number;
  const rightAt = right.starts[field] as number;
  const leftLength = (left.starts[field + 1] as number) - leftAt;
  const rightLength = (right.starts[field + 1] as number) - rightAt;
  for (let at = 0; at < leftLength && at < rightLength; at++) {
    const order = (left.bytes[leftAt + at] as number) - (right.bytes[rightAt + at] as number);
    if (order !== 0) return order;
  }
  return leftLength - rightLength;
}

function numberIn({ types, starts, bytes }: Fields, field: number): number | bigint {
  const type = types[field] as number;
  const at = starts[field] as number;
  if (type < TYPE.long) {
    // This loop is several times as fast as `readIntBE`.
    let value = ((bytes[at] as number) << 24) >> 24;
    for (let next = at + 1; next < (starts[field + 1] as number); next++)
      value = value * 256 + (bytes[next] as number);
    return value;
  }
  if (type === TYPE.long) return bytes.readBigInt64BE(at);
  if (type !== TYPE.real) return type - TYPE.zero;
  const real = bytes.readDoubleBE(at);
  if (Number.isNaN(real)) throw new Undecided();
  return real;
}

function rowidIn(entry: Fields, field: number): number {
  const type = entry.types[field] as number;
  if (type === TYPE.null || type === TYPE.real || type > TYPE.one) throw new Undecided();
  const rowid = Number(numberIn(entry, field));
  if (!Number.isSafeInteger(rowid)) throw new Undecided();
  return rowid;
}

/** Copies byte by byte, because most keys are too short to be worth a call. */
function copyFields(from: Fields, to: Fields): void {
  const end = from.starts[from.count] as number;
  if (to.bytes.length < end) to.bytes = Buffer.alloc(from.bytes.length);
  for (let at = from.starts[0] as number; at < end; at++) to.bytes[at] = from.bytes[at] as number;
  for (let at = 0; at < from.count; at++) to.types[at] = from.types[at] as number;
  for (let at = 0; at <= from.count; at++) to.starts[at] = from.starts[at] as number;
  to.count = from.count;
}
