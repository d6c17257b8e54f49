import { checksum } from '../../base/disk/crc.ts';
import type { DiskFile } from '../../base/disk/disk.ts';
import { pause, type Task } from '../../base/disk/task.ts';
/**
 * The trailer of `main.state` and of every snapshot file: page checksums, metadata, and a
 * fixed-length record that describes them. See docs/internals/state.md.
 */
import { assert } from '../../base/pure/assert.ts';
import { ByteReader, ByteWriter, equalBytes, NO_BYTES } from '../../base/pure/bytes.ts';
import type { Clock } from '../../base/pure/clock.ts';
import { QuorliteError } from '../../base/pure/errors.ts';
import { PAGE_BYTES } from './base-file.ts';
import { PageSums } from './page-sums.ts';
import type { PieceWriter } from './piece-writer.ts';

/** The format version of every snapshot file, and of a `main.state` that is only a trailer. */
export const WHOLE_VERSION = 1;

/** The format version of a `main.state` that takes increments; see `state-increments.ts`. */
export const APPENDED_VERSION = 2;

/** The length of the record at the end, which has the checksum of the whole trailer. */
export const RECORD_BYTES = 64;
const MAGIC = Uint8Array.from([0x71, 0x75, 0x6f, 0x72, 0x6c, 0x73, 0x74, 0x61]); // quorlsta
const DIGEST_BYTES = 16;

/** Page checksums are read and written in pieces of 4 KiB. One piece holds this many. */
const SUMS_PER_PIECE = PAGE_BYTES / 4;
/** Number of 4 KiB pieces read per event loop turn. */
const PIECES_PER_TURN = 64;

/** Data that the state machine stores with a checkpoint. */
export interface CheckpointInfo {
  /** The 16-byte digest of the last applied log entry. */
  readonly digest: Uint8Array;
  /** Arbitrary bytes. Keep them small: every checkpoint compares or writes them. */
  readonly metadata: Uint8Array;
}

/** Describes a checkpoint or snapshot: its Raft index, digest and metadata. */
export interface StateMark extends CheckpointInfo {
  /** The Raft index of the last log entry that the checkpoint or snapshot includes. */
  readonly index: number;
}

/** The content of `main.state`: a checkpoint's Raft index, metadata and page checksums. */
export interface StoredState {
  readonly mark: StateMark;
  readonly sums: PageSums;
}

/** Whether two marks have equal content. */
export function isSameMark(a: StateMark, b: StateMark): boolean {
  const isSameEntry = a.index === b.index && equalBytes(a.digest, b.digest);
  return isSameEntry && equalBytes(a.metadata, b.metadata);
}

/** Writes page checksums, metadata, and a record that describes both. Returns that record. */
export function* writeState(
  writer: PieceWriter,
  state: StoredState,
  version: number = WHOLE_VERSION,
): Task<Uint8Array> {
  let last = NO_BYTES;
  for (const piece of statePieces(state, version)) {
    if (writer.isFull) yield* writer.flush();
    writer.append(piece);
    last = piece;
  }
  return last;
}

/** Yields the bytes of the trailer, at most a page at a time. */
export function* statePieces(
  { mark, sums }: StoredState,
  version: number = WHOLE_VERSION,
): Generator<Uint8Array> {
  const end = sums.pageCount + 1;
  let sum = 0;
  const summed = (bytes: Uint8Array): Uint8Array => {
    sum = checksum(bytes, sum);
    return bytes;
  };
  for (let page = 1; page < end; page += SUMS_PER_PIECE)
    yield summed(sums.bytes(page, Math.min(page + SUMS_PER_PIECE, end)));
  for (let at = 0; at < mark.metadata.length; at += PAGE_BYTES)
    yield summed(mark.metadata.subarray(at, at + PAGE_BYTES));
  yield encodeStateRecord({ mark, sums }, { sum, version });
}

/**
 * Reads the trailer at the end of `file`. `hasPages` is true for a snapshot file, in which the
 * database pages precede the trailer, and false for `main.state`; see `readStateFile`.
 *
 * @throws {QuorliteError} `corrupt`, `wrong-version`
 */
export function* readState(
  file: Pick<DiskFile, 'read' | 'size'>,
  clock: Clock,
  { hasPages, version = WHOLE_VERSION }: { readonly hasPages: boolean; readonly version?: number },
): Task<StoredState> {
  const size = file.size();
  const end = readStateBytes(file, new Uint8Array(RECORD_BYTES), size - RECORD_BYTES);
  const { sum, pageCount, metadataBytes, ...record } = decodeStateRecord(end, version);
  const metadataAt = size - RECORD_BYTES - metadataBytes;
  const sumsAt = metadataAt - 4 * pageCount;
  if (sumsAt !== (hasPages ? pageCount * PAGE_BYTES : 0))
    throw damagedState('the file has the wrong length');

  const sums = new PageSums();
  sums.pageCount = pageCount;
  sums.firstPage = record.firstPage;
  let found = 0;
  const piece = new Uint8Array(4 * SUMS_PER_PIECE);
  for (let page = 1; page <= pageCount; page += SUMS_PER_PIECE) {
    const until = Math.min(page + SUMS_PER_PIECE, pageCount + 1);
    const bytes = piece.subarray(0, 4 * (until - page));
    found = checksum(readStateBytes(file, bytes, sumsAt + 4 * (page - 1)), found);
    sums.bytes(page, until).set(bytes);
    if (page % (PIECES_PER_TURN * SUMS_PER_PIECE) === 1) yield pause(clock);
  }
  const metadata = readStateBytes(file, new Uint8Array(metadataBytes), metadataAt);
  if (checksum(end.subarray(4), checksum(metadata, found)) !== sum) {
    throw damagedState('the file does not match its checksum');
  }
  return { mark: { index: record.index, digest: record.digest, metadata }, sums };
}

/** Encodes the record that ends a state. `sum` is the checksum of what precedes it. */
export function encodeStateRecord(
  { mark, sums }: StoredState,
  { sum, version }: { readonly sum: number; readonly version: number },
): Uint8Array {
  const { index, digest, metadata } = mark;
  assert(
    digest.length === DIGEST_BYTES,
    () => `The digest has the wrong length: ${digest.length} bytes`,
  );
  const { stamp, formats, counter, validFor } = sums.firstPage;
  const writer = new ByteWriter(RECORD_BYTES).u32(0);
  writer.u32(metadata.length).u53(index).raw(digest);
  writer.u32(sums.pageCount).u32(stamp).u32(counter).u32(validFor).u16(formats).u16(PAGE_BYTES);
  // The two zero bytes mean "not encrypted" and "not compressed".
  writer.u8(0).u8(0).u16(version).raw(MAGIC);
  writer.patchU32(0, checksum(writer.view(4), sum));
  return writer.view();
}

type Fields = Pick<StateMark, 'index' | 'digest'> &
  Pick<PageSums, 'firstPage' | 'pageCount'> & {
    readonly sum: number;
    readonly metadataBytes: number;
  };

/** Decodes a record, without testing its checksum. @throws as `readState` */
export function decodeStateRecord(bytes: Uint8Array, expectedVersion: number): Fields {
  const reader = new ByteReader(bytes);
  const sum = reader.u32();
  const metadataBytes = reader.u32();
  const index = reader.u53();
  const digest = reader.raw(DIGEST_BYTES);
  const pageCount = reader.u32();
  const [stamp, counter, validFor] = [reader.u32(), reader.u32(), reader.u32()];
  const firstPage = { stamp, formats: reader.u16(), counter, validFor };
  const pageBytes = reader.u16();
  const coding = reader.u16();
  const version = reader.u16();
  if (!equalBytes(reader.raw(MAGIC.length), MAGIC))
    throw damagedState('the file has the wrong magic number');
  if (version > APPENDED_VERSION || coding !== 0 || pageBytes !== PAGE_BYTES) {
    throw new QuorliteError(
      'wrong-version',
      `Cannot read the database state file: this version of quorlite does not support its ` +
        `format (version ${version}, encoding ${coding}, page size ${pageBytes})`,
    );
  }
  if (version !== expectedVersion)
    throw damagedState('the start and the end of the file do not match');
  if (reader.failed) throw damagedState('a number in the file is out of range');
  return { sum, metadataBytes, index, digest, pageCount, firstPage };
}

/** Fills `into` from a state file, and returns it. @throws {QuorliteError} `corrupt` */
export function readStateBytes(
  file: Pick<DiskFile, 'read'>,
  into: Uint8Array,
  position: number,
): Uint8Array {
  let count = 0;
  try {
    if (position >= 0) count = file.read(into, position);
  } catch (cause) {
    throw damagedState('the disk returned a read error', cause);
  }
  if (count < into.length) throw damagedState('the file is too short');
  return into;
}

/** Returns the error for a damaged state file. */
export function damagedState(why: string, cause?: unknown): QuorliteError {
  return new QuorliteError('corrupt', `Cannot read the database state file: ${why}`, { cause });
}
