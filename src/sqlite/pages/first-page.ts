/**
 * On disk, page 1 differs from its in-memory form in ten bytes of SQLite's header
 * (https://www.sqlite.org/fileformat.html#the_database_header):
 *
 * - Bytes 18 and 19, the file format versions, are set to 2 (WAL mode), so that standard SQLite
 *   also reads `main.db-wal`.
 * - Bytes 24 to 27 (the change counter) and 92 to 95 (the version-valid-for number) both hold the
 *   *stamp*, a number that identifies the checkpoint. When these two fields are equal, SQLite
 *   trusts the page count in the header, and ignores any data after the last page.
 *
 * The original values of these bytes are kept in `main.state` and restored on every read.
 */

import { PAGE_BYTES } from './base-file.ts';

const MAGIC = Buffer.from('SQLite format 3\0');
const PAYLOAD_FRACTIONS = Buffer.of(64, 32, 32);
const PAGE_SIZE_AT = 16;
const FORMATS_AT = 18;
const RESERVED_AT = 20;
const FRACTIONS_AT = 21;
/** The place of the change counter, which on disk holds the stamp. */
export const COUNTER_AT = 24;
/** See https://www.sqlite.org/fileformat.html#in_header_database_size. */
export const PAGE_COUNT_AT = 28;
const FREE_PAGES_AT = 36;
const SCHEMA_VERSION_AT = 40;
const SCHEMA_FORMAT_AT = 44;
const ENCODING_AT = 56;
const VALID_FOR_AT = 92;
const WAL_FORMATS = 0x0202;
const PLAIN_FORMATS = 0x0101;

/** Marks page 1 until the last commit of a filling: "fill", in bytes that SQLite keeps zero. */
const UNFILLED = { at: 72, mark: 0x66_69_6c_6c };

/** The values needed to restore page 1 from its on-disk form. */
export interface FirstPage {
  /** A number that identifies the checkpoint. It is written into the header of page 1 on disk. */
  readonly stamp: number;
  /** The file format versions (header bytes 18 and 19, big-endian) as SQLite wrote them. */
  readonly formats: number;
  /** The change counter (header bytes 24 to 27) as SQLite wrote it. */
  readonly counter: number;
  /** The "version-valid-for" field (header bytes 92 to 95) as SQLite wrote it. */
  readonly validFor: number;
}

/** Overwrites header fields of page 1 for storage on disk. Returns their original values. */
export function toDisk(page: Uint8Array, stamp: number): FirstPage {
  const view = viewOf(page);
  const formats = view.getUint16(FORMATS_AT);
  const counter = view.getUint32(COUNTER_AT);
  const validFor = view.getUint32(VALID_FOR_AT);
  put(view, { formats: WAL_FORMATS, counter: stamp, validFor: stamp });
  return { stamp, formats, counter, validFor };
}

/**
 * Rewrites the SQLite header in page 1 for use in a standalone database file. Resets the change
 * counter, and enables WAL mode only if `isWal` is true.
 */
export function toPlain(page: Uint8Array, isWal: boolean): void {
  const formats = isWal ? WAL_FORMATS : PLAIN_FORMATS;
  put(viewOf(page), { formats, counter: 1, validFor: 1 });
}

/**
 * Converts page 1 from its on-disk form back to its in-memory form, using the header values saved
 * in `first`. Returns false, and changes nothing, if those values were saved by a different
 * checkpoint than the one that wrote the page.
 */
export function fromDisk(page: Uint8Array, first: FirstPage): boolean {
  const view = viewOf(page);
  const isStamped =
    view.getUint16(FORMATS_AT) === WAL_FORMATS &&
    view.getUint32(COUNTER_AT) === first.stamp &&
    view.getUint32(VALID_FOR_AT) === first.stamp;
  if (isStamped) put(view, first);
  return isStamped;
}

/** Copies the change counter and the version-valid-for number from one page 1 to another. */
export function copyCounters(from: Uint8Array, to: Uint8Array): void {
  for (const at of [COUNTER_AT, VALID_FOR_AT]) to.set(from.subarray(at, at + 4), at);
}

/** Sets the change counter and the version-valid-for number of page 1. */
export function setCounters(page: Uint8Array, counter: number): void {
  for (const at of [COUNTER_AT, VALID_FOR_AT]) viewOf(page).setUint32(at, counter);
}

/** Returns the change counter of page 1. */
export function counterIn(page: Uint8Array): number {
  return viewOf(page).getUint32(COUNTER_AT);
}

/** Adds `offset` to the schema version in page 1, modulo 2^32. */
export function addToSchemaVersion(page: Uint8Array, offset: number): void {
  const view = viewOf(page);
  view.setUint32(SCHEMA_VERSION_AT, view.getUint32(SCHEMA_VERSION_AT) + offset);
}

/** Returns the length of the freelist that page 1 states. */
export function freePagesIn(page: Uint8Array): number {
  return viewOf(page).getUint32(FREE_PAGES_AT);
}

/** Returns the size of the database that page 1 states. */
export function pageCountIn(page: Uint8Array): number {
  return viewOf(page).getUint32(PAGE_COUNT_AT);
}

/**
 * Returns why a file with this page 1 cannot be replicated page by page, or null if it can. It
 * reads only the header, the first 100 bytes. The file may be in WAL mode.
 */
export function firstPageProblem(page: Uint8Array): string | null {
  const view = viewOf(page);
  if (!MAGIC.equals(page.subarray(0, MAGIC.length)))
    return 'it is not a SQLite database, or is encrypted';
  const size = view.getUint16(PAGE_SIZE_AT);
  if (size !== PAGE_BYTES)
    return `its pages have ${size === 1 ? 65_536 : size} bytes instead of ${PAGE_BYTES}`;
  const reserved = view.getUint8(RESERVED_AT);
  if (reserved !== 0) return `it reserves ${reserved} bytes of each page`;
  const isKnown =
    page.subarray(FORMATS_AT, RESERVED_AT).every((format) => format <= 2) &&
    PAYLOAD_FRACTIONS.equals(page.subarray(FRACTIONS_AT, COUNTER_AT)) &&
    view.getUint32(SCHEMA_FORMAT_AT) <= 4;
  if (!isKnown) return 'its file format is unknown';
  // The encoding is 0 until the first table is created.
  if (view.getUint32(ENCODING_AT) > 1) return 'its text is not in UTF-8';
  if (pageCountIn(page) === 0) return 'its header does not state its size';
  return null;
}

/** Returns the only page of a database without tables. */
export function emptyFirstPage(): Uint8Array {
  const page = Buffer.alloc(PAGE_BYTES);
  page.set(MAGIC);
  page.writeUInt16BE(PAGE_BYTES, PAGE_SIZE_AT);
  page.set(PAYLOAD_FRACTIONS, FRACTIONS_AT);
  page.writeUInt32BE(1, PAGE_COUNT_AT);
  page.writeUInt32BE(4, SCHEMA_FORMAT_AT);
  page.writeUInt32BE(1, ENCODING_AT);
  // The schema table is a leaf without cells.
  page[100] = 13;
  page.writeUInt16BE(PAGE_BYTES, 105);
  toPlain(page, false);
  return page;
}

/** Returns page 1 for a database that has only the first pages of a volume's file so far. */
export function unfilledFirstPage(pageCount: number): Uint8Array {
  const page = emptyFirstPage();
  viewOf(page).setUint32(PAGE_COUNT_AT, pageCount);
  viewOf(page).setUint32(UNFILLED.at, UNFILLED.mark);
  return page;
}

/** Whether page 1 is any other. A state with that page was never a state of the file. */
export function isFilled(firstPage: Uint8Array): boolean {
  return viewOf(firstPage).getUint32(UNFILLED.at) !== UNFILLED.mark;
}

function put(
  view: DataView,
  { formats, counter, validFor }: Pick<FirstPage, 'formats' | 'counter' | 'validFor'>,
): void {
  view.setUint16(FORMATS_AT, formats);
  view.setUint32(COUNTER_AT, counter);
  view.setUint32(VALID_FOR_AT, validFor);
}

function viewOf(page: Uint8Array): DataView {
  return new DataView(page.buffer, page.byteOffset, page.length);
}
