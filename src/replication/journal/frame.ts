/**
 * A journal segment file consists of frames. Each has a 64-byte header, a payload, and zero padding
 * to a multiple of eight bytes. The frames covered by one sync are called a flush group. Three
 * rules let recovery detect faulty writes:
 *
 * - A header's checksum depends on its segment and offset, so a misplaced frame is invalid.
 * - A flush group never contains an aligned 512-byte sector of only zeros. Segments are prefilled
 *   with zeros, so such a sector means that a write did not reach the disk. To keep this rule, a
 *   header's first and last eight bytes are never zero, and a payload that would fill a sector with
 *   zeros is XORed with a mask.
 * - A flush group ends with a pad frame, whose last eight bytes are not zero. Zeros in their place
 *   mean that a write call stored only the first part of its data (scan.ts).
 */
import { checksum } from '../../base/disk/crc.ts';
import { SECTOR_BYTES } from '../../base/disk/disk.ts';

/** Size of a frame header. */
export const FRAME_HEADER_BYTES = 64;

/**
 * The magic number of a frame, `QLF1` in ASCII. On disk it is XORed with a number specific to the
 * segment file (the salt).
 */
export const FRAME_MAGIC = 0x31464c51;

/**
 * Minimum payload size of a pad frame, which extends a write to the next disk sector boundary. Its
 * payload consists of non-zero filler bytes.
 */
export const PAD_BYTES_MIN = 8;

/** Target payload size of a frame of log entries. Entries that do not fit start a new frame. */
export const FRAME_PAYLOAD_BYTES_GOAL: number = 1024 * 1024;

/** The type of a frame. */
export type FrameKind =
  | 'entries'
  | 'hard-state'
  | 'installed'
  | 'compacted'
  | 'checkpoint'
  | 'pad'
  | 'durable-mark'
  | 'recovering'
  | 'forgotten';

const KINDS: readonly FrameKind[] = [
  'entries',
  'hard-state',
  'installed',
  'compacted',
  'checkpoint',
  'pad',
  'durable-mark',
  'recovering',
  'forgotten',
];

/** Returns the on-disk code of a frame type. Codes start at 1. */
export function kindCode(kind: FrameKind): number {
  return KINDS.indexOf(kind) + 1;
}

/** Header flag: this is the last frame of its flush group (the frames covered by one sync). */
export const FRAME_LAST = 1;
/** Header flag: the payload is stored XORed with the 16-bit `mask` field of the header. */
export const FRAME_MASKED = 2;
/**
 * Header flag: the frame's log entries were copied from an older segment file. When the log is
 * rebuilt at startup, these copies only supply missing entries and never replace existing ones.
 */
export const FRAME_COPIED = 4;

/** The group id of frames that belong to no replication group, such as padding frames. */
export const NODE_FRAME = 0xffffffff;

/** Byte offsets of the fields in a frame header. */
export const AT = {
  magic: 0,
  length: 4,
  seq: 8,
  durableSeq: 16,
  kind: 24,
  flags: 25,
  mask: 26,
  group: 28,
  first: 32,
  term: 40,
  count: 44,
  payloadCrc: 48,
  chain: 52,
  flushSector: 56,
  crc: 60,
} as const;

/** A decoded frame header. */
export interface Frame {
  /** Byte offset of the header in its segment. */
  readonly offset: number;
  readonly length: number;
  readonly seq: number;
  readonly durableSeq: number;
  readonly kind: FrameKind;
  readonly flags: number;
  readonly mask: number;
  readonly group: number;
  readonly first: number;
  readonly term: number;
  readonly count: number;
  readonly payloadCrc: number;
  /** The header checksum of the previous frame in the journal. */
  readonly chain: number;
  readonly crc: number;
}

/**
 * Returns the initial value for a frame header's checksum. It depends on the frame's offset and on
 * `salt`, a number specific to the segment file. A frame that was written to the wrong place
 * therefore fails its checksum.
 */
export function headerSeed(salt: number, offset: number): number {
  return (salt ^ (offset / 8)) >>> 0;
}

/** Returns the size on disk of a frame with `length` payload bytes, with header and padding. */
export function frameBytes(length: number): number {
  return FRAME_HEADER_BYTES + roundUp(length, 8);
}

/** The smallest multiple of `unit` (a power of two) that is not below `value`. */
export function roundUp(value: number, unit: number): number {
  return Math.ceil(value / unit) * unit;
}

/**
 * Decodes the frame header at `offset` in `bytes`, which begin at `start` of their segment. Returns
 * null if it is not valid.
 */
export function readHeader(
  bytes: Uint8Array,
  offset: number,
  salt: number,
  start: number = 0,
): Frame | null {
  if (offset + FRAME_HEADER_BYTES > bytes.length) return null;
  const header = bytes.subarray(offset, offset + FRAME_HEADER_BYTES);
  const view = new DataView(header.buffer, header.byteOffset, FRAME_HEADER_BYTES);
  if (view.getUint32(AT.magic, true) !== (FRAME_MAGIC ^ salt) >>> 0) return null;
  const crc = view.getUint32(AT.crc, true);
  if (checksum(header.subarray(0, AT.crc), headerSeed(salt, start + offset)) !== crc) return null;
  const length = view.getUint32(AT.length, true);
  const kind = KINDS[(header[AT.kind] ?? 0) - 1];
  if (kind === undefined || offset + frameBytes(length) > bytes.length) return null;
  return {
    offset,
    length,
    seq: readU53(view, AT.seq),
    durableSeq: readU53(view, AT.durableSeq),
    kind,
    flags: header[AT.flags] ?? 0,
    mask: view.getUint16(AT.mask, true),
    group: view.getUint32(AT.group, true),
    first: readU53(view, AT.first),
    term: view.getUint32(AT.term, true),
    count: view.getUint32(AT.count, true),
    payloadCrc: view.getUint32(AT.payloadCrc, true),
    chain: view.getUint32(AT.chain, true),
    crc,
  };
}

/** Returns the payload bytes as stored on disk, without copying them or undoing any XOR mask. */
export function storedPayload(bytes: Uint8Array, frame: Frame): Uint8Array {
  const from = frame.offset + FRAME_HEADER_BYTES;
  return bytes.subarray(from, from + frame.length);
}

/** Returns a copy of the frame's payload, with any XOR mask removed. */
export function readPayload(bytes: Uint8Array, frame: Frame): Uint8Array {
  const payload = storedPayload(bytes, frame).slice();
  if ((frame.flags & FRAME_MASKED) !== 0) applyMask(payload, 0, payload.length, frame.mask);
  return payload;
}

/** XORs bytes [from, to) with a repeated 16-bit mask. Applying the mask again restores them. */
export function applyMask(bytes: Uint8Array, from: number, to: number, mask: number): void {
  const low = mask & 255;
  const high = mask >>> 8;
  for (let at = from; at < to; at++) {
    bytes[at] = (bytes[at] ?? 0) ^ (((at - from) & 1) === 0 ? low : high);
  }
}

/**
 * Chooses a 16-bit XOR mask so that no sector of the masked payload [from, to) is all zero. Returns
 * 0 if no mask is needed or no mask works. `from` and `to` are multiples of eight, and `bytes`
 * starts at a sector boundary.
 *
 * A mask turns a sector into zeros only if the sector consists of that mask repeated. So each
 * sector rules out at most one of the 65,535 masks. A payload below 32 MiB has too few sectors to
 * rule out all of them.
 */
export function chooseMask(bytes: Uint8Array, from: number, to: number): number {
  const firstSector = roundUp(from, SECTOR_BYTES);
  let blank = false;
  for (let at = firstSector; at + SECTOR_BYTES <= to && !blank; at += SECTOR_BYTES) {
    blank = bytes[at] === 0 && repeatedPair(bytes, at) === 0;
  }
  if (!blank) return 0;
  const taken = new Set<number>();
  for (let at = firstSector; at + SECTOR_BYTES <= to; at += SECTOR_BYTES) {
    const pair = repeatedPair(bytes, at);
    if (pair !== null) taken.add(pair);
  }
  let mask = 1;
  while (mask < 65536 && taken.has(mask)) mask++;
  return mask < 65536 ? mask : 0;
}

/** Whether the aligned sector at `offset` is all zero. */
export function isBlankSector(bytes: Uint8Array, offset: number): boolean {
  return isBlank(bytes, offset, Math.min(offset + SECTOR_BYTES, bytes.length));
}

/** Whether [from, to) is all zero. */
export function isBlank(bytes: Uint8Array, from: number, to: number): boolean {
  // Compare four bytes at a time for speed. At startup, this runs over most of each segment.
  const words = new DataView(bytes.buffer, bytes.byteOffset, to);
  let at = from;
  for (; at + 4 <= to; at += 4) if (words.getUint32(at, true) !== 0) return false;
  for (; at < to; at++) if (bytes[at] !== 0) return false;
  return true;
}

/** Returns the 16-bit value that fills the whole sector, or null if its contents vary. */
function repeatedPair(bytes: Uint8Array, offset: number): number | null {
  const low = bytes[offset] ?? 0;
  const high = bytes[offset + 1] ?? 0;
  for (let at = offset + 2; at < offset + SECTOR_BYTES; at += 2) {
    if (bytes[at] !== low || bytes[at + 1] !== high) return null;
  }
  return low | (high << 8);
}

/** Writes a non-negative safe integer in eight bytes. */
export function writeU53(view: DataView, at: number, value: number): void {
  view.setUint32(at, value % 4294967296, true);
  view.setUint32(at + 4, Math.floor(value / 4294967296), true);
}

function readU53(view: DataView, at: number): number {
  return view.getUint32(at + 4, true) * 4294967296 + view.getUint32(at, true);
}
