/** What a volume must know of SQLite's files; see https://www.sqlite.org/fileformat.html. */

import { encodeText, equalBytes, fromHex } from '../../base/pure/bytes.ts';
import { PAGE_BYTES } from './protocol.ts';

/** The length of a database's header. */
export const HEADER_BYTES = 100;

/** The lengths of the header of a WAL, and of a frame in it. */
export const WAL = { headerBytes: 32, frameHeaderBytes: 24 } as const;

/** The files that SQLite keeps beside a database, by the ends of their names. */
export type CompanionRole = 'wal' | 'journal' | 'shm';

const MAGIC = encodeText('SQLite format 3\0');
const JOURNAL_MAGIC = fromHex('d9d505f920a163d7');

/** Its last bit is set if the checksums are big-endian. */
const WAL_MAGIC = 0x37_7f_06_82;

/** Where the journal mode, the change counter and its copy are in the header. */
const UNSTORED = [18, 19, 24, 25, 26, 27, 92, 93, 94, 95];

/** If `name` is that of a companion, returns its role and the name of its database. */
export function companionOf(name: string): { role: CompanionRole; main: string } | null {
  const at = name.lastIndexOf('-');
  const role = name.slice(at + 1);
  const isCompanion = at > 0 && (role === 'wal' || role === 'journal' || role === 'shm');
  return isCompanion ? { role, main: name.slice(0, at) } : null;
}

/**
 * If deleting the file `name` commits a transaction over several databases, returns the name of the
 * connection's main database.
 */
export function mainOfSuperJournal(name: string): string | null {
  return /^(.*)-mj[\dA-F]{9}$/s.exec(name)?.[1] ?? null;
}

/** Whether a file that begins with `head` is a SQLite database. */
export function isSqlite(head: Uint8Array): boolean {
  return equalBytes(head.subarray(0, MAGIC.length), MAGIC);
}

/** Returns the size in bytes that a database's header states. */
export function statedBytes(header: Uint8Array): number {
  return pageBytesOf(header) * viewOf(header).getUint32(28);
}

/** Returns the page size that a database's header states. */
export function pageBytesOf(header: Uint8Array): number {
  const stated = viewOf(header).getUint16(16);
  return stated === 1 ? 65_536 : stated;
}

/** Returns the number in a database's header that each commit of page 1 raises, without a WAL. */
export function changeCounterOf(header: Uint8Array): number {
  return viewOf(header).getUint32(24);
}

/**
 * Returns the page count in a header, or null unless the cluster can keep the file as a database:
 * with whole pages of 4096 bytes, UTF-8, and a valid page count.
 */
export function usablePageCount(header: Uint8Array): number | null {
  if (header.length < HEADER_BYTES || !isSqlite(header)) return null;
  const view = viewOf(header);
  const hasPlainPages = view.getUint16(16) === PAGE_BYTES && view.getUint32(20) === 0x00_40_20_20;
  const isKnownMode = view.getUint16(18) === 0x01_01 || view.getUint16(18) === 0x02_02;
  const isKnownSchema = view.getUint32(44) <= 4 && view.getUint32(56) <= 1;
  const hasCount = view.getUint32(24) === view.getUint32(92) && view.getUint32(28) > 0;
  return hasPlainPages && isKnownMode && isKnownSchema && hasCount ? view.getUint32(28) : null;
}

/** Returns the bytes of page 1 for which a database has values of its own. The mode is first. */
export function unstoredHeaderOf(page: Uint8Array): Uint8Array {
  return Uint8Array.from(UNSTORED, (at) => page[at] as number);
}

/** Puts the result of `unstoredHeaderOf` back into page 1. */
export function restoreHeader(page: Uint8Array, unstored: Uint8Array): void {
  for (const [index, at] of UNSTORED.entries()) page[at] = unstored[index] as number;
}

/** Whether SQLite would roll back a journal that begins with `head`. */
export function isHot(head: Uint8Array): boolean {
  return head.length > 0 && head[0] !== 0;
}

/**
 * Whether SQLite writes such bytes at the start of a journal: a header of one sector, its first
 * two fields, or the zeros that end a transaction.
 */
export function isJournalHeader(data: Uint8Array): boolean {
  const magic = data.subarray(0, JOURNAL_MAGIC.length);
  if (!isJournalMagic(magic) && !isZero(magic)) return false;
  if (data.length <= 28) return data.length === 12 || data.length === 28;
  return data.length === Math.min(PAGE_BYTES, viewOf(data).getUint32(20));
}

/** A journal that names a super-journal ends with these bytes. */
export function isJournalMagic(data: Uint8Array): boolean {
  return equalBytes(data, JOURNAL_MAGIC);
}

/** Returns the length of the frames of a WAL that begins with `head`, or null if it is no WAL. */
export function frameBytesOf(head: Uint8Array): number | null {
  if (head.length < WAL.headerBytes || viewOf(head).getUint32(0) >>> 1 !== WAL_MAGIC >>> 1)
    return null;
  return WAL.frameHeaderBytes + viewOf(head).getUint32(8);
}

/** Whether all bytes are 0. */
export function isZero(data: Uint8Array): boolean {
  for (let at = 0; at < data.length; at++) if (data[at] !== 0) return false;
  return true;
}

/** Returns a view of exactly these bytes. */
export function viewOf(bytes: Uint8Array): DataView {
  return new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
}

/** The last bytes of a journal have the name of its super-journal, if it has one. */
export const JOURNAL_END_BYTES = 512;

/**
 * Returns the base name of the super-journal that a journal with these last bytes names, or null.
 */
export function superJournalIn(end: Uint8Array): string | null {
  if (end.length < 16 || !isJournalMagic(end.subarray(-8))) return null;
  // The path is followed by its length, its checksum, and the magic number.
  const path = String.fromCharCode(
    ...end.subarray(-16 - viewOf(end).getUint32(end.length - 16), -16),
  );
  return path.slice(path.lastIndexOf('/') + 1);
}
