/** The header of a SQLite file; see https://www.sqlite.org/fileformat.html#the_database_header. */

import { PAGE_BYTES } from '../pages/base-file.ts';

/** The length of the header. */
export const FILE_HEADER_BYTES = 100;

const MAGIC = Buffer.from('SQLite format 3\0');
const AT = { pageSize: 16, reserved: 20, counter: 24, pageCount: 28, encoding: 56, validFor: 92 };

/** What the header says about a file. */
export interface FileHeader {
  readonly pageBytes: number;
  /** The size of the database. Very old versions of SQLite did not record it, and give null. */
  readonly bytes: number | null;
  /** The encoding of its text, unless that is UTF-8. */
  readonly utf16: 'utf-16le' | 'utf-16be' | null;
  /** Whether quorlite can use the pages as they are: 4096 bytes, none reserved, and UTF-8. */
  readonly isNative: boolean;
}

/** Whether a file that starts with `head` is a SQLite database. */
export function isDatabase(head: Uint8Array): boolean {
  return MAGIC.equals(head.subarray(0, MAGIC.length));
}

/** Parses the first `FILE_HEADER_BYTES` of a SQLite file. */
export function readFileHeader(header: Buffer): FileHeader {
  const stored = header.readUInt16BE(AT.pageSize);
  const pageBytes = stored === 1 ? 65_536 : stored;
  const isValid = header.readUInt32BE(AT.counter) === header.readUInt32BE(AT.validFor);
  const bytes = isValid ? header.readUInt32BE(AT.pageCount) * pageBytes : 0;
  // The encoding is 1 for UTF-8, and 0 in an empty database.
  const encoding = header.readUInt32BE(AT.encoding) & 3;
  const utf16 = encoding < 2 ? null : encoding === 2 ? 'utf-16le' : 'utf-16be';
  const isNative = pageBytes === PAGE_BYTES && header[AT.reserved] === 0 && utf16 === null;
  return { pageBytes, bytes: bytes || null, utf16, isNative };
}
