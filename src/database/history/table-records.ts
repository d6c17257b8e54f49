/** Reads tables and indexes; see https://www.sqlite.org/fileformat.html#b_tree_pages. */

import { type BaseFile, PAGE_BYTES } from '../../sqlite/pages/base-file.ts';

/** A value in a row. Its page may have only the bytes up to `end`. */
export interface RecordField {
  readonly serialType: number;
  readonly size: number;
  readonly page: Buffer;
  readonly start: number;
  readonly end: number;
}

type TreeKind = 'table' | 'index';

/** The root of `sqlite_schema`. */
export const SCHEMA_PAGE = 1;

const FILE_HEADER_BYTES = 100;

/** The types of a page. */
const INDEX_INTERIOR = 2;
const TABLE_INTERIOR = 5;
const INDEX_LEAF = 10;

/** A row that is larger continues on other pages, and its own page has at least `LOCAL_MIN`. */
const TABLE_LOCAL_MAX = PAGE_BYTES - 35;
const INDEX_LOCAL_MAX = Math.floor(((PAGE_BYTES - 12) * 64) / 255) - 23;
const LOCAL_MIN = Math.floor(((PAGE_BYTES - 12) * 32) / 255) - 23;

/** SQLite's own limit for the depth of a tree. */
const DEPTH_MAX = 20;

/** The size of each serial type that is not a text or a blob. */
const SIZES = [0, 1, 2, 3, 4, 6, 8, 8, 0, 0, 0, 0];
const SERIAL_TYPE = { null: 0, one: 9 };

/** Yields the rows of a table or index. Without rowids, the columns of the key come first. */
export function* recordsIn(
  pages: BaseFile,
  root: number,
  depth: number = 0,
): Generator<RecordField[]> {
  if (pages.pageCount === 0) return;
  const page = Buffer.allocUnsafe(PAGE_BYTES);
  pages.read(root, page, 0);
  const start = root === SCHEMA_PAGE ? FILE_HEADER_BYTES : 0;
  const type = page[start];
  const isIndex = type === INDEX_INTERIOR || type === INDEX_LEAF;
  const isInterior = (type === TABLE_INTERIOR || type === INDEX_INTERIOR) && depth < DEPTH_MAX;
  for (let cell = 0; cell < page.readUInt16BE(start + 3); cell++) {
    const at = page.readUInt16BE(start + (isInterior ? 12 : 8) + 2 * cell);
    if (isInterior) yield* recordsIn(pages, page.readUInt32BE(at), depth + 1);
    // An index has rows in its interior pages too, each after the number of a child.
    if (isIndex) yield recordAt(page, isInterior ? at + 4 : at, 'index');
    else if (!isInterior) yield recordAt(page, at, 'table');
  }
  if (isInterior) yield* recordsIn(pages, page.readUInt32BE(start + 8), depth + 1);
}

/** Returns the root of a table or index, or null if the database has none of that name. */
export function rootPageOf(
  pages: BaseFile,
  wanted: string,
  kind: TreeKind = 'table',
): number | null {
  for (const [type, name, , root] of recordsIn(pages, SCHEMA_PAGE))
    if (textIn(type) === kind && textIn(name) === wanted) return integerIn(root);
  return null;
}

/** Returns as much of a text as its page has. A missing field is NULL, whose text is empty. */
export function textIn(field: RecordField | undefined): string {
  return field === undefined ? '' : field.page.toString('utf8', field.start, field.end);
}

/** Returns the value of a field that is an integer or NULL. */
export function integerIn(field: RecordField | undefined): number | null {
  if (field === undefined || field.serialType === SERIAL_TYPE.null) return null;
  const { serialType, size, page, start } = field;
  if (size === 0) return Number(serialType === SERIAL_TYPE.one);
  return size === 8 ? Number(page.readBigInt64BE(start)) : page.readIntBE(start, size);
}

function recordAt(page: Buffer, cell: number, kind: TreeKind): RecordField[] {
  let at = cell;
  const varint = (): number => {
    let value = 0;
    for (let byte = 128; byte >= 128; value = value * 128 + (byte & 127)) byte = page[at++] ?? 0;
    return value;
  };
  const bytes = varint();
  if (kind === 'table') varint();
  const localMax = kind === 'table' ? TABLE_LOCAL_MAX : INDEX_LOCAL_MAX;
  const localEnd = at + (bytes > localMax ? LOCAL_MIN : bytes);
  const headerEnd = Math.min(at + varint(), localEnd);
  const fields: RecordField[] = [];
  for (let start = headerEnd; at < headerEnd;) {
    const serialType = varint();
    const size = SIZES[serialType] ?? Math.floor((serialType - 12) / 2);
    fields.push({ serialType, size, page, start, end: Math.min(start + size, localEnd) });
    start += size;
  }
  return fields;
}
