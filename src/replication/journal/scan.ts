import { checksum } from '../../base/disk/crc.ts';
import { SECTOR_BYTES } from '../../base/disk/disk.ts';
import {
  type Frame,
  FRAME_HEADER_BYTES,
  FRAME_LAST,
  FRAME_MAGIC,
  frameBytes,
  isBlank,
  isBlankSector,
  readHeader,
  storedPayload,
} from './frame.ts';
import { SEGMENT_HEADER_BYTES } from './segment.ts';

/** A byte range where a frame was expected but no valid header was found. */
export interface Damage {
  readonly from: number;
  /** Offset of the next valid header, or the end of the file. */
  readonly to: number;
  /** Whether a crash or a short write can explain the damage; see `isTorn`. */
  readonly torn: boolean;
}

/** One part of a scanned segment: an intact frame, a damaged frame, or unreadable bytes. */
export type Piece =
  | { readonly kind: 'frame'; readonly frame: Frame }
  /** The payload is damaged, but the header is valid and identifies the lost data. */
  | { readonly kind: 'bad-payload'; readonly frame: Frame; readonly torn: boolean }
  | { readonly kind: 'damage'; readonly damage: Damage };

/** The result of scanning a segment. */
export interface Scan {
  readonly pieces: readonly Piece[];
  /** The offset at which the scanned data ends. The rest of the segment contains only zeros. */
  readonly end: number;
}

/** Finds all valid frames in a segment and the damage between them. Never throws on bad data. */
export function scanSegment(bytes: Uint8Array, salt: number): Scan {
  const pieces: Piece[] = [];
  let at = SEGMENT_HEADER_BYTES;
  let before: Frame | null = null;
  while (at < bytes.length) {
    const frame = readNext(bytes, { at, salt, before });
    if (frame !== null) {
      const whole = checksum(storedPayload(bytes, frame)) === frame.payloadCrc;
      const end = at + frameBytes(frame.length);
      if (whole) pieces.push({ kind: 'frame', frame });
      else pieces.push({ kind: 'bad-payload', frame, torn: isTorn(bytes, at, end) });
      at = end;
      before = frame;
      continue;
    }
    if (isBlank(bytes, at, bytes.length)) break;
    const next = resynchronise(bytes, { at: at + 8, salt, before });
    const to = next?.offset ?? bytes.length;
    const torn = isTorn(bytes, at, at + FRAME_HEADER_BYTES);
    pieces.push({ kind: 'damage', damage: { from: at, to, torn } });
    // A frame's header is normally checked against the header of the previous frame. The previous
    // header is unreadable here, so the next frame is accepted without that check.
    before = null;
    at = to;
  }
  return { pieces, end: at };
}

/** Whether a piece is an intact frame. A pad frame holds no data, so only its header matters. */
export function isWhole(piece: Piece): boolean {
  return piece.kind === 'frame' || (piece.kind === 'bad-payload' && piece.frame.kind === 'pad');
}

/** Whether all frames that were written before the segment's first sync are intact. */
export function firstGroupIsWhole(scan: Scan): boolean {
  for (const piece of scan.pieces) {
    if (piece.kind === 'damage' || !isWhole(piece)) return false;
    if ((piece.frame.flags & FRAME_LAST) !== 0) return true;
  }
  return false;
}

interface Position {
  readonly at: number;
  readonly salt: number;
  /** The previous frame. Null at the start of the segment and after a damaged region. */
  readonly before: Frame | null;
}

function readNext(bytes: Uint8Array, { at, salt, before }: Position): Frame | null {
  const frame = readHeader(bytes, at, salt);
  if (frame === null || before === null) return frame;
  return frame.seq === before.seq + 1 && frame.chain === before.crc ? frame : null;
}

/** Searches for the next valid frame header from offset `at`. Frames are 8-byte aligned. */
function resynchronise(bytes: Uint8Array, { at, salt, before }: Position): Frame | null {
  const magic = (FRAME_MAGIC ^ salt) >>> 0;
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
  for (let offset = at; offset + FRAME_HEADER_BYTES <= bytes.length; offset += 8) {
    if (view.getUint32(offset, true) !== magic) continue;
    const frame = readHeader(bytes, offset, salt);
    if (frame !== null && frame.seq > (before?.seq ?? 0)) return frame;
  }
  return null;
}

/**
 * Whether the frame expected at [from, to) appears to be incompletely written, as opposed to
 * corrupted later. Either of two signs is enough:
 *
 * - The frame overlaps a sector that contains only zeros. The journal never writes such a sector
 *   (frame.ts), so the write of that sector was lost in a crash.
 * - The file contains only zeros from some point inside the frame onward. Every complete write ends
 *   with at least eight non-zero bytes, so the write was cut short. Corruption is unlikely to zero
 *   all of those bytes.
 */
function isTorn(bytes: Uint8Array, from: number, to: number): boolean {
  if (hasBlankSector(bytes, from, to)) return true;
  let end = bytes.length;
  while (end > from && bytes[end - 1] === 0) end--;
  return end < to;
}

/** Whether one of the sectors that [from, to) touches is all zero. */
function hasBlankSector(bytes: Uint8Array, from: number, to: number): boolean {
  const end = Math.min(to, bytes.length);
  for (let at = from - (from % SECTOR_BYTES); at < end; at += SECTOR_BYTES) {
    if (isBlankSector(bytes, at)) return true;
  }
  return false;
}
