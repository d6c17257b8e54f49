/**
 * An entry of the log, little endian:
 *
 *     u8     format                5 if it begins a run, 4 if it uses blobs, 3 if it sets the
 *                                  header, 2 with other optional fields, else 1
 *     u8     flags                 bit mask: 1 begins a transaction, 2 ends a transaction,
 *                                  4 nodes take a snapshot here, to compare their databases
 *     u8     compression           0 none, 1 zstd
 *     u8     cipher                0 none; others are not defined yet
 *     u53    clock                 milliseconds since 1970 on the leader, in eight bytes
 *     u8     settings              bit mask, in effect after the entry: 1 foreign_keys,
 *                                  2 recursive_triggers, 4 the database is being replaced,
 *                                  8 foreign_keys was set to off
 *     16 B   state                 digest of the previous entry
 *     varint header bytes          total length of the optional fields, which are indented below;
 *                                  readers skip any further fields that they do not know
 *       blobs                      a varint length, then the uses (blobs/use.ts); from format 4 on,
 *                                  and in format 5 empty if the entry uses none
 *       8 B    run                 the id of the run that the entry begins (runs.ts); format 5 only
 *       replies                    stored replies for retries (kept-replies.ts); from format 2 on
 *       varint group               group id of the replacement database; only if `settings >= 4`
 *       header                     a varint length, then the header (header.ts); from format 3 on,
 *                                  and from format 4 on empty if the entry sets none
 *       u8     compression         compression of the changed rows; absent if not recorded
 *       rows                       a varint length, then the changed rows (sqlite/rows/layout.ts)
 *     body                         changed byte ranges (sqlite/pages/ranges.ts), possibly
 * compressed
 *
 * The digest of an entry is the first half of the SHA-256 of its bytes, 32 hexadecimal digits. As
 * each entry holds the previous digest, two logs that end with the same digest are identical.
 */

import { hash } from 'node:crypto';

import { assert } from '../../base/pure/assert.ts';
import { ByteReader, ByteWriter, NO_BYTES, toHex } from '../../base/pure/bytes.ts';
import type { GroupId } from '../../base/pure/ids.ts';
import { encodeHeader, type Header, readHeader } from './header.ts';
import { type KeptReply, readReplies, writeReplies } from './reply-clients.ts';
import { closedBy, hasCloser, settingsByte, settingsFrom } from './settings.ts';
import { compress, decompress, looksRandom } from './zstd.ts';

/** The newest log entry format that this version of quorlite can read and write. */
export const ENTRY_FORMAT = 5;

/**
 * What this release announces as `Hello.entryFormat`. It is raised by every release that stores
 * something which the one before would misread: 3 is release 0.3, 4 is release 0.4, and so on.
 */
export const RELEASE_FORMAT = 9;

/** The `RELEASE_FORMAT` of the oldest release that `membership/admission.ts` accepts as a peer. */
export const PEER_FORMAT_MIN = 7;

/** The `RELEASE_FORMAT` from which leaders begin runs. */
export const RUNS_FORMAT = 9;

/** The size of the id of a run. */
export const RUN_ID_BYTES = 8;

/** The newest format of releases 0.6 to 0.8. It has no runs. */
const ENTRY_FORMAT_BLOBS = 4;

/** The newest format of releases 0.3 to 0.5. It has no blobs. */
const ENTRY_FORMAT_HEADER = 3;

/** The newest format of release 0.2. It has optional fields, but no header. */
const ENTRY_FORMAT_FIELDS = 2;

/** The format written when an entry needs no feature of a newer format. */
const ENTRY_FORMAT_LEAST = 1;

/** Offset of the variable header fields, which follow the fixed-size part. */
const HEADER_AT = 29;

/** The size of a digest. */
export const DIGEST_BYTES = 16;

/** The encoding of an empty list of optional header fields: just a length byte of 0. */
const NO_FIELDS = Uint8Array.of(0);

/** An entry can store replies, to answer clients that retry. This is the empty reply list. */
export const NO_REPLIES: readonly KeptReply[] = [];

/** The body of an entry that changes nothing. */
export const NO_BODY: PackedBody = { compression: 0, bytes: NO_BYTES };

/** The digest of the state before the first entry. */
export const FIRST_DIGEST: string = '0'.repeat(2 * DIGEST_BYTES);

/** Entry bodies up to this size are not compressed, as that would cost more time than it saves. */
const COMPRESS_FROM_BYTES = 4096;

/** A body that compresses to more than this part of its size is not worth decompressing. */
const COMPRESSED_SHARE_MAX = 15 / 16;

/**
 * Maximum uncompressed size of an entry's body. No node creates a larger one, so the decoder treats
 * a larger one as malformed.
 */
const BODY_BYTES_MAX = 67_108_864;

const FLAG = { begins: 1, ends: 2, holds: 4 } as const;
const COMPRESSION = { none: 0, zstd: 1 } as const;

/** The metadata of an entry: everything except its page changes. */
export interface EntryHeader {
  /** Whether this is the first entry of its transaction. Most transactions have only one entry. */
  readonly begins: boolean;
  /** Whether this is the last entry of its transaction. */
  readonly ends: boolean;
  /**
   * Whether every node keeps a temporary snapshot of its database as of this entry, so that the
   * nodes can be compared.
   */
  readonly holds: boolean;
  readonly clockMs: number;
  /** The replicated PRAGMA values, such as `foreign_keys`, encoded by `packSettings`. */
  readonly settings: number;
  /** Digest of the state that this entry must be applied to. */
  readonly base: string;
  /**
   * A reply for each request in this entry that has an idempotency key. If a client retries such a
   * request, it gets the stored reply.
   */
  readonly replies: readonly KeptReply[];
  /** The rows that the entry changes, or null if they were not recorded. */
  readonly rows: PackedBody | null;
  /** The database's new header, or null if the entry leaves it as it is. */
  readonly newHeader: Header | null;
  /** The encoded uses of blobs, if there are any. `blobFieldOf` reads them. */
  readonly blobs?: Uint8Array | undefined;
  /** The id of the run that the entry begins, if it does not continue that of the entry before. */
  readonly run?: string | undefined;
}

/** The changes of an entry in their stored, possibly compressed form. */
export interface PackedBody {
  readonly compression: number;
  readonly bytes: Uint8Array;
  /** What was compressed to `bytes`, if it was kept. Whoever applies it frees its buffer. */
  readonly unpacked?: Uint8Array<ArrayBuffer>;
}

/** A decoded entry: its header and its uncompressed body. */
export interface DecodedEntry extends EntryHeader {
  readonly body: Uint8Array;
}

/** Compresses a body if that pays. One that looks random is not tried. */
export function packBody(body: Uint8Array): PackedBody {
  return packIf(body.length > COMPRESS_FROM_BYTES && !looksRandom(body), body);
}

/** Like `packBody`, but it also finds random bytes that repeat. */
export function packBodyThoroughly(body: Uint8Array): PackedBody {
  return packIf(body.length > COMPRESS_FROM_BYTES, body);
}

function packIf(isWorthTrying: boolean, body: Uint8Array): PackedBody {
  assert(body.length <= BODY_BYTES_MAX, () => `Log entry too large: ${body.length} bytes`);
  if (isWorthTrying) {
    const bytes = compress(body);
    if (bytes.length <= COMPRESSED_SHARE_MAX * body.length)
      return { compression: COMPRESSION.zstd, bytes };
  }
  return { compression: COMPRESSION.none, bytes: body };
}

/** Reverses `packBody`. Returns null if malformed, and 'newer' if the compression is unknown. */
export function unpackBody(body: PackedBody): Uint8Array | 'newer' | null {
  const { compression, bytes, unpacked } = body;
  if (unpacked !== undefined) return unpacked;
  if (compression === COMPRESSION.none) return bytes;
  if (compression !== COMPRESSION.zstd) return 'newer';
  try {
    return decompress(bytes, BODY_BYTES_MAX);
  } catch {
    // Invalid zstd data: the entry is malformed.
    return null;
  }
}

/** The changes in one entry of a transaction. */
interface Part extends Pick<EntryHeader, 'begins' | 'ends' | 'rows'> {
  readonly body: PackedBody;
}

/** Spreads a transaction over entries. With `needsEntry`, it has one even if it is empty. */
export function* partsOf(
  bodies: readonly PackedBody[],
  rows: readonly PackedBody[] | null,
  needsEntry: boolean,
): Generator<Part> {
  const length = Math.max(bodies.length, rows?.length ?? 0, Number(needsEntry));
  for (let at = 0; at < length; at++) {
    const ofRows = rows === null ? null : (rows[at] ?? NO_BODY);
    yield { body: bodies[at] ?? NO_BODY, rows: ofRows, begins: at === 0, ends: at === length - 1 };
  }
}

/** Encodes an entry. Small entries are allocated from Node's shared buffer pool. */
export function encodeEntry(header: EntryHeader, { compression, bytes }: PackedBody): Uint8Array {
  const { begins, ends, holds, clockMs, settings, base, replies, rows } = header;
  const closer = hasCloser(settingsByte(settings)) ? closedBy(settings) : null;
  const format = formatOf(header);
  const hasNoFields = replies.length === 0 && closer === null && rows === null;
  const isPlain = hasNoFields && format === ENTRY_FORMAT_FIELDS;
  const fields = isPlain ? NO_FIELDS : fieldsOf(header, closer);
  const entry = Buffer.allocUnsafe(HEADER_AT + fields.length + bytes.length);
  entry[0] = isPlain ? ENTRY_FORMAT_LEAST : format;
  entry[1] = (begins ? FLAG.begins : 0) | (ends ? FLAG.ends : 0) | (holds ? FLAG.holds : 0);
  entry[2] = compression;
  entry[3] = 0;
  entry.writeUInt32LE(clockMs % 2 ** 32, 4);
  entry.writeUInt32LE(Math.floor(clockMs / 2 ** 32), 8);
  entry[12] = settingsByte(settings);
  entry.write(base, 13, 'hex');
  entry.set(fields, HEADER_AT);
  entry.set(bytes, HEADER_AT + fields.length);
  return entry;
}

/** Returns the uses of blobs in an encoded entry, or null. It reads nothing else. */
export function blobFieldOf(data: Uint8Array): Uint8Array | null {
  if (data[0] !== ENTRY_FORMAT_BLOBS && data[0] !== ENTRY_FORMAT) return null;
  const field = new ByteReader(new ByteReader(data, HEADER_AT).blob()).blob();
  return field.length === 0 && data[0] === ENTRY_FORMAT ? null : field;
}

/** Returns the id of the run that an encoded entry begins, if any. It reads nothing else. */
export function runIn(data: Uint8Array): string | undefined {
  if (data[0] !== ENTRY_FORMAT) return undefined;
  const fields = new ByteReader(new ByteReader(data, HEADER_AT).blob());
  fields.blob();
  return toHex(fields.raw(RUN_ID_BYTES));
}

function formatOf({ run, blobs, newHeader }: EntryHeader): number {
  if (run !== undefined) return ENTRY_FORMAT;
  if (blobs !== undefined) return ENTRY_FORMAT_BLOBS;
  return newHeader === null ? ENTRY_FORMAT_FIELDS : ENTRY_FORMAT_HEADER;
}

function fieldsOf(
  { replies, rows, newHeader, blobs, run }: EntryHeader,
  closer: GroupId | null,
): Uint8Array {
  const writer = new ByteWriter(1024);
  const hasAllFields = blobs !== undefined || run !== undefined;
  if (hasAllFields) writer.blob(blobs ?? NO_BYTES);
  if (run !== undefined) writer.raw(Buffer.from(run, 'hex'));
  writeReplies(writer, replies);
  if (closer !== null) writer.varint(closer);
  if (newHeader !== null) writer.blob(encodeHeader(newHeader));
  else if (hasAllFields) writer.blob(NO_BYTES);
  if (rows !== null) writer.u8(rows.compression).blob(rows.bytes);
  return new ByteWriter(writer.length + 8).blob(writer.view()).view();
}

/**
 * Decodes the output of `encodeEntry`. Returns null if `data` is malformed, and 'newer' if it needs
 * a newer version of quorlite.
 */
export function decodeEntry(data: Uint8Array): DecodedEntry | 'newer' | null {
  const reader = new ByteReader(data);
  const format = reader.u8();
  if (format > ENTRY_FORMAT) return 'newer';
  const flags = reader.u8();
  const compression = reader.u8();
  const cipher = reader.u8();
  const clockMs = reader.u53();
  const settings = reader.u8();
  const base = Buffer.from(reader.raw(DIGEST_BYTES)).toString('hex');
  const fields = new ByteReader(reader.blob());
  if (format > ENTRY_FORMAT_HEADER) fields.blob();
  const run = format > ENTRY_FORMAT_BLOBS ? toHex(fields.raw(RUN_ID_BYTES)) : undefined;
  const replies = format > ENTRY_FORMAT_LEAST ? readReplies(fields) : NO_REPLIES;
  const closer = hasCloser(settings) ? fields.varint() : 0;
  const stored = format > ENTRY_FORMAT_FIELDS ? new ByteReader(fields.blob()) : null;
  const isUnset = format > ENTRY_FORMAT_HEADER && stored?.left === 0;
  const newHeader = stored === null || isUnset ? null : readHeader(stored);
  const rows = fields.left > 0 ? { compression: fields.u8(), bytes: fields.blob() } : null;
  const bytes = reader.raw(reader.left);
  const isMalformed = reader.failed || fields.failed || stored?.failed === true;
  if (isMalformed || format < ENTRY_FORMAT_LEAST) return null;
  if (flags > (FLAG.begins | FLAG.ends | FLAG.holds) || cipher !== 0) return 'newer';
  const body = unpackBody({ compression, bytes });
  if (body === null || body === 'newer') return body;
  const entry = {
    begins: (flags & FLAG.begins) !== 0,
    ends: (flags & FLAG.ends) !== 0,
    holds: (flags & FLAG.holds) !== 0,
    clockMs,
    settings: settingsFrom(settings, closer),
    base,
    replies,
    rows,
    newHeader,
    body,
  };
  return run === undefined ? entry : { ...entry, run };
}

/** Whether `data` is an entry that does not end its transaction. It does not unpack the body. */
export function isUnfinishedEntry([format, flags]: Uint8Array): boolean {
  if (format === undefined || flags === undefined) return false;
  return format >= ENTRY_FORMAT_LEAST && format <= ENTRY_FORMAT && (flags & FLAG.ends) === 0;
}

/** Hashes the encoded entry `data`. The hash identifies the database state after that entry. */
export function digestOf(data: Uint8Array): string {
  return hash('sha256', data).slice(0, 2 * DIGEST_BYTES);
}
