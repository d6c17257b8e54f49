import { checksum } from '../../base/disk/crc.ts';
import type { Disk, DiskFile } from '../../base/disk/disk.ts';
/**
 * The journal is stored in files called segments. A segment contains a header block followed by
 * checksummed records, called frames. Segments are numbered consecutively and named `<16
 * hexadecimal digits>.seg`. A new segment is filled with zeros under a temporary name, and then
 * renamed. Segment files are never reused.
 */
import { ByteReader, ByteWriter, equalBytes, fromHex, toHex } from '../../base/pure/bytes.ts';
import { QuorliteError } from '../../base/pure/errors.ts';
import type { ClusterId, Incarnation, NodeId } from '../../base/pure/ids.ts';
import { isBlank } from './frame.ts';

/** Size of the header block at the start of a segment. */
export const SEGMENT_HEADER_BYTES = 4096;
/** Minimum segment size: enough for the header, a summary of older segments, and one record. */
export const SEGMENT_BYTES_MIN = 8192;
/** Segment sizes must be a multiple of this page size. */
export const SEGMENT_BYTES_UNIT = 4096;

/** Format version of segments and their frames. */
export const JOURNAL_VERSION = 1;

const MAGIC = Uint8Array.from([0x71, 0x75, 0x6f, 0x72, 0x6c, 0x73, 0x65, 0x67]); // quorlseg
const CRC_AT = SEGMENT_HEADER_BYTES - 4;
const CLUSTER_BYTES = 16;
const INCARNATION_BYTES = 8;
const NAME = /^[0-9a-f]{16}\.seg$/;

/** A new segment is filled with zeros in chunks of this size. */
export const ZERO_CHUNK_BYTES: number = 1024 * 1024;

/**
 * A chunk takes several writes of this size. Linux caches a file in units as large as the write
 * that made them, and each later write and sync of a few bytes goes through its whole unit.
 */
const ZERO_WRITE_BYTES = 65_536;
let zeros: Uint8Array | null = null;

/** Identifies the node that owns a file. The owner is checked when the file is opened. */
export interface Identity {
  /** The node's cluster when the file was created; null if it had none yet. */
  readonly cluster: ClusterId | null;
  readonly node: NodeId;
  readonly incarnation: Incarnation;
}

/** A decoded segment header. */
export interface SegmentHeader {
  readonly seq: number;
  /** Size of the file. */
  readonly bytes: number;
  readonly identity: Identity;
  /** Creation time in milliseconds since the Unix epoch; informational only. */
  readonly createdAt: number;
  /** The header's checksum. It seeds frame checksums, so frames are valid only in this segment. */
  readonly salt: number;
}

/** A segment that can be written to. */
export interface OpenSegment {
  readonly seq: number;
  readonly bytes: number;
  readonly salt: number;
  readonly file: DiskFile;
}

/** The file name of a segment. */
export function segmentName(seq: number): string {
  return `${seq.toString(16).padStart(16, '0')}.seg`;
}

/** Parses the segment number from a file name. Returns null if the file is not a segment. */
export function segmentSeq(name: string): number | null {
  return NAME.test(name) ? Number.parseInt(name.slice(0, 16), 16) : null;
}

/** Encodes the header block of a new segment and returns it with the salt for its frames. */
export function encodeSegmentHeader(header: Omit<SegmentHeader, 'salt'>): {
  readonly block: Uint8Array;
  readonly salt: number;
} {
  const out = new ByteWriter(SEGMENT_HEADER_BYTES);
  out.raw(MAGIC).u32(JOURNAL_VERSION).u32(SEGMENT_HEADER_BYTES);
  out.u53(header.seq).u53(header.bytes).u53(Math.floor(header.createdAt));
  const { cluster, incarnation, node } = header.identity;
  out.raw(fromHex(cluster ?? '0'.repeat(2 * CLUSTER_BYTES))).raw(fromHex(incarnation));
  out.text(node);
  const block = new Uint8Array(SEGMENT_HEADER_BYTES);
  block.set(out.view());
  const salt = checksum(block.subarray(0, CRC_AT));
  new DataView(block.buffer).setUint32(CRC_AT, salt, true);
  return { block, salt };
}

/**
 * Decodes a segment header. Returns null if it is damaged.
 *
 * @throws {QuorliteError} `wrong-version` if a newer quorlite wrote it
 */
export function decodeSegmentHeader(block: Uint8Array): SegmentHeader | null {
  if (block.length < SEGMENT_HEADER_BYTES) return null;
  const view = new DataView(block.buffer, block.byteOffset, SEGMENT_HEADER_BYTES);
  const salt = view.getUint32(CRC_AT, true);
  if (checksum(block.subarray(0, CRC_AT)) !== salt) return null;
  const reader = new ByteReader(block);
  if (!equalBytes(reader.raw(MAGIC.length), MAGIC)) return null;
  const version = reader.u32();
  if (version !== JOURNAL_VERSION) {
    throw new QuorliteError(
      'wrong-version',
      `Cannot read the journal: it has format ${version}, ` +
        `but this release supports only format ${JOURNAL_VERSION}`,
    );
  }
  reader.u32();
  const seq = reader.u53();
  const bytes = reader.u53();
  const createdAt = reader.u53();
  const cluster = toHex(reader.raw(CLUSTER_BYTES));
  const incarnation = toHex(reader.raw(INCARNATION_BYTES));
  const node = reader.text();
  if (reader.failed) return null;
  const known = /[^0]/.test(cluster) ? cluster : null;
  return { seq, bytes, createdAt, salt, identity: { cluster: known, node, incarnation } };
}

/**
 * Throws if a file belongs to a different data directory. The cluster id is not compared: a node's
 * cluster id can change, and files written before the change still contain the old id.
 */
export function checkIdentity(what: string, found: Identity, own: Identity): void {
  if (found.incarnation !== own.incarnation || found.node !== own.node) {
    throw new QuorliteError(
      'wrong-incarnation',
      `Cannot use ${what}: it was written by node ${found.node} ` +
        `in the data directory with id ${found.incarnation}, ` +
        `but this data directory has id ${own.incarnation} and belongs to node ${own.node}`,
    );
  }
}

/** The parameters of a segment to be created. */
export interface SegmentPlan {
  readonly directory: string;
  readonly seq: number;
  readonly bytes: number;
  readonly identity: Identity;
  readonly createdAt: number;
}

/** Creates a segment synchronously. On return it is durable under its final name. */
export function createSegment(disk: Disk, plan: SegmentPlan): OpenSegment {
  const path = `${plan.directory}/${segmentName(plan.seq)}`;
  const temporary = `${path}.now.tmp`;
  if (disk.exists(temporary)) disk.remove(temporary);
  const file = disk.open(temporary, 'create');
  try {
    const { block, salt } = encodeSegmentHeader(plan);
    file.write(block, 0);
    for (let at = block.length; at < plan.bytes;) at += writeZeros(file, at, plan.bytes);
    file.sync();
    disk.rename(temporary, path);
    disk.syncDirectory(plan.directory);
    return { seq: plan.seq, bytes: plan.bytes, salt, file };
  } catch (error) {
    file.close();
    if (disk.exists(temporary)) disk.remove(temporary);
    throw error;
  }
}

/** Writes one chunk of zeros at offset `at` and returns the number of bytes written. */
export function writeZeros(file: DiskFile, at: number, end: number): number {
  zeros ??= new Uint8Array(ZERO_WRITE_BYTES);
  const count = Math.min(ZERO_CHUNK_BYTES, end - at);
  for (let done = 0; done < count; done += ZERO_WRITE_BYTES)
    file.write(zeros.subarray(0, count - done), at + done);
  return count;
}

/** Whether a segment contains only zeros after its header. */
export function isUnused(bytes: Uint8Array): boolean {
  return isBlank(bytes, SEGMENT_HEADER_BYTES, bytes.length);
}
