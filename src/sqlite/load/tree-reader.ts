/**
 * Reads the records of a b-tree without SQLite; see https://www.sqlite.org/fileformat.html, 1.6 and
 * 2.1. The file must have passed `quick_check`, and have pages of 4096 bytes, none reserved.
 */

import type { DiskFile } from '../../base/disk/disk.ts';
import { PAGE_BYTES } from '../pages/base-file.ts';

/** The type bytes of the pages of a tree, and the longest record that needs no overflow page. */
const KINDS = {
  table: { interior: 5, leaf: 13, localMax: 4061 },
  index: { interior: 2, leaf: 10, localMax: 1002 },
} as const;
const LOCAL_MIN = 489;
const OVERFLOW_BYTES = PAGE_BYTES - 4;

/** SQLite's own limit. */
const DEPTH_MAX = 20;

/** The wanted fields must end within this many bytes of their record. */
const RECORD_BYTES_MAX = 1_048_576;

/** The sizes of the values with the serial types 0 to 9. */
const FIXED_BYTES = [0, 1, 2, 3, 4, 6, 8, 8, 0, 0];

/** The data may be valid, but only SQLite can tell. */
export class Undecided extends Error {}

/** The first fields of a record. */
export class Fields {
  bytes: Buffer;
  /** How many fields were read, and whether they are the whole record. */
  count = 0;
  isWhole = false;
  readonly types: Uint32Array;
  /** Field n is from `starts[n]` to `starts[n + 1]` in `bytes`. */
  readonly starts: Uint32Array;

  constructor(countMax: number, bytes: Buffer) {
    this.bytes = bytes;
    this.types = new Uint32Array(countMax);
    this.starts = new Uint32Array(countMax + 1);
  }
}

/** What to read of a b-tree. */
export interface TreeScan {
  readonly kind: keyof typeof KINDS;
  readonly fieldCount: number;
  /** Gets each record in the tree's order. `fields` is reused. The rowid of an index entry is 0. */
  readonly take: (fields: Fields, rowid: number) => void;
}

/** Runs one `TreeScan`. */
export class TreeReader {
  readonly #file: Pick<DiskFile, 'read'>;
  readonly #scan: TreeScan;
  readonly #kind: (typeof KINDS)[keyof typeof KINDS];
  readonly #fields: Fields;
  /** A page for each level of the tree. */
  readonly #pages: Buffer[] = [];
  readonly #overflow = Buffer.alloc(PAGE_BYTES);
  #joined: Buffer | null = null;
  /** Where the next varint begins. */
  #at = 0;

  constructor(file: Pick<DiskFile, 'read'>, scan: TreeScan) {
    this.#file = file;
    this.#scan = scan;
    this.#kind = KINDS[scan.kind];
    this.#fields = new Fields(scan.fieldCount, this.#overflow);
  }

  /** Reads the tree that begins at page `root`. @throws {Undecided} */
  read(root: number, depth = 0): void {
    if (depth >= DEPTH_MAX) throw new Undecided();
    this.#pages[depth] ??= Buffer.alloc(PAGE_BYTES);
    const page = this.#pages[depth];
    this.#readPage(root, page);
    const cells = page.readUInt16BE(3);
    if (cells === 0 && depth > 0) throw new Undecided();
    if (page[0] === this.#kind.leaf) {
      for (let cell = 0; cell < cells; cell++)
        this.#readCell(page, page.readUInt16BE(8 + 2 * cell));
      return;
    }
    if (page[0] !== this.#kind.interior || cells === 0) throw new Undecided();
    for (let cell = 0; cell < cells; cell++) {
      const at = page.readUInt16BE(12 + 2 * cell);
      this.read(page.readUInt32BE(at), depth + 1);
      if (this.#scan.kind === 'index') this.#readCell(page, at + 4);
    }
    this.read(page.readUInt32BE(8), depth + 1);
  }

  #readCell(page: Buffer, at: number): void {
    this.#at = at;
    const size = this.#varint(page);
    const rowid = this.#scan.kind === 'table' ? this.#varint(page) : 0;
    const start = this.#at;
    const local = this.#localBytes(size);
    const needed = this.#readHeader(page, start + local);
    if (needed > size || needed > RECORD_BYTES_MAX) throw new Undecided();
    this.#fields.isWhole &&= needed === size;
    this.#fields.bytes =
      needed <= local ? page : this.#join(page, { end: start + local, wanted: start + needed });
    this.#scan.take(this.#fields, rowid);
  }

  /** Reads the header of a record, and returns how many of its bytes the wanted fields need. */
  #readHeader(page: Buffer, localEnd: number): number {
    const fields = this.#fields;
    const start = this.#at;
    const headerEnd = start + this.#varint(page);
    if (headerEnd > localEnd) throw new Undecided();
    let end = headerEnd;
    let count = 0;
    fields.starts[0] = end;
    while (this.#at < headerEnd && count < fields.types.length) {
      const type = this.#varint(page);
      const size = type < 12 ? FIXED_BYTES[type] : Math.floor((type - 12) / 2);
      if (size === undefined) throw new Undecided();
      end += size;
      fields.types[count] = type;
      fields.starts[++count] = end;
    }
    if (this.#at > headerEnd) throw new Undecided();
    fields.count = count;
    fields.isWhole = this.#at === headerEnd;
    return end - start;
  }

  #localBytes(size: number): number {
    const { localMax } = this.#kind;
    if (size <= localMax) return size;
    const rest = LOCAL_MIN + ((size - LOCAL_MIN) % OVERFLOW_BYTES);
    return rest <= localMax ? rest : LOCAL_MIN;
  }

  /** Returns `page` up to `end`, continued from the overflow pages to a length of `wanted`. */
  #join(page: Buffer, { end, wanted }: { readonly end: number; readonly wanted: number }): Buffer {
    this.#joined ??= Buffer.alloc(PAGE_BYTES + RECORD_BYTES_MAX);
    const joined = this.#joined;
    let length = page.copy(joined, 0, 0, end);
    let next = page.readUInt32BE(end);
    while (length < wanted) {
      this.#readPage(next, this.#overflow);
      length += this.#overflow.copy(joined, length, 4);
      next = this.#overflow.readUInt32BE(0);
    }
    return joined;
  }

  /** Reads a varint that is in its shortest form, and is a safe integer. */
  #varint(page: Buffer): number {
    for (let value = 0, length = 0; length < 8; length++) {
      const byte = page[this.#at++];
      if (byte === undefined) break;
      value = value * 128 + (byte & 127);
      if (value > Number.MAX_SAFE_INTEGER) break;
      if (byte < 128) return value;
      if (value === 0) break;
    }
    throw new Undecided();
  }

  #readPage(number: number, into: Buffer): void {
    if (number < 2 || this.#file.read(into, (number - 1) * PAGE_BYTES) < PAGE_BYTES)
      throw new Undecided();
  }
}
