import { checksum } from '../../base/disk/crc.ts';
import { SECTOR_BYTES } from '../../base/disk/disk.ts';
import { assert } from '../../base/pure/assert.ts';
import { ByteWriter } from '../../base/pure/bytes.ts';
import {
  applyMask,
  AT,
  chooseMask,
  FRAME_HEADER_BYTES,
  FRAME_LAST,
  FRAME_MAGIC,
  FRAME_MASKED,
  type FrameKind,
  headerSeed,
  kindCode,
  NODE_FRAME,
  PAD_BYTES_MIN,
  roundUp,
  writeU53,
} from './frame.ts';

/** Initial buffer size. The buffer grows as needed. */
const CAPACITY_BYTES = 16 * 1024;
/** If a large write grows the buffer beyond this size, the buffer is freed instead of reused. */
const CAPACITY_BYTES_KEPT = 8 * 1024 * 1024;
/** The filler byte of pad frames. It is not zero, because recovery treats zeros as unwritten. */
const PAD_BYTE = 0x5a;
const PAD = new Uint8Array(SECTOR_BYTES + FRAME_HEADER_BYTES).fill(PAD_BYTE);

/** The header fields that describe a frame's type and contents. */
export interface FrameFields {
  readonly kind: FrameKind;
  readonly flags: number;
  readonly group: number;
  readonly first: number;
  readonly term: number;
  readonly count: number;
}

/** Describes where in the journal a batch of frames will be written. */
export interface Placement {
  readonly salt: number;
  /** The byte offset in the journal file. It is a multiple of the disk sector size. */
  readonly offset: number;
  /**
   * The file offset at which the unsynced data starts. It is less than `offset` if earlier writes
   * are waiting for the same sync.
   */
  readonly flushOffset: number;
  /** Sequence number of the first frame. */
  readonly seq: number;
  readonly durableSeq: number;
  /** The header checksum of the previous frame in the journal. */
  readonly chain: number;
  /** False if more frames will be written before the next sync. */
  readonly last: boolean;
}

/** A batch of fully encoded frames, ready to be written to a journal file. */
export interface FinishedFrames {
  /** The encoded frames. This view of the writer's buffer is valid until the writer is reset. */
  readonly bytes: Uint8Array;
  readonly lastSeq: number;
  readonly chain: number;
}

/**
 * Collects journal frames in a buffer, so that they can be written to disk together. Some header
 * fields, such as sequence numbers and checksums, depend on where in the journal the frames are
 * written. The method `finish` fills in those fields at the end.
 */
export class FrameWriter {
  #bytes = new ByteWriter(CAPACITY_BYTES);
  readonly #starts: number[] = [];
  #opened = false;

  /** The number of frames collected so far. */
  get frames(): number {
    return this.#starts.length;
  }

  /** The size of those frames, and so the offset of the next one. */
  get length(): number {
    return this.#bytes.length;
  }

  /** The number of bytes that `finish` will return, including padding up to a whole disk sector. */
  get finishedBytes(): number {
    return roundUp(this.#bytes.length + FRAME_HEADER_BYTES + PAD_BYTES_MIN, SECTOR_BYTES);
  }

  /** Starts a frame. Write its payload to the returned writer, then call `end`. */
  begin(name: FrameFields): ByteWriter {
    assert(!this.#opened, () => `Cannot begin a ${name.kind} frame before the previous frame ends`);
    this.#opened = true;
    const out = this.#bytes;
    this.#starts.push(out.length);
    // Write the header fields in their on-disk order. The zeros are placeholders that `end` and
    // `finish` fill in.
    out.u32(0).u32(0).u53(0).u53(0).u8(kindCode(name.kind)).u8(name.flags).u16(0);
    out.u32(name.group).u53(name.first).u32(name.term).u32(name.count);
    return out.u32(0).u32(0).u32(0).u32(0);
  }

  /** The number of payload bytes written to the current frame so far. */
  get payloadBytes(): number {
    return this.#bytes.length - this.#start() - FRAME_HEADER_BYTES;
  }

  /** Ends the current frame. If `count` is given, it replaces the entry count in the header. */
  end(count: number | null = null): void {
    const start = this.#start();
    const out = this.#bytes;
    out.patchU32(start + AT.length, out.length - start - FRAME_HEADER_BYTES);
    if (count !== null) out.patchU32(start + AT.count, count);
    while (out.length % 8 !== 0) out.u8(0);
    this.#opened = false;
  }

  /**
   * Pads the collected frames to a whole disk sector. Then fills in the header fields that depend
   * on `place`, the position in the journal where the frames will be written.
   */
  finish(place: Placement): FinishedFrames {
    this.#pad(place.last ? FRAME_LAST : 0);
    const bytes = this.#bytes.view();
    const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
    let { seq, chain } = place;
    for (const start of this.#starts) {
      view.setUint32(start + AT.magic, (FRAME_MAGIC ^ place.salt) >>> 0, true);
      writeU53(view, start + AT.seq, seq++);
      writeU53(view, start + AT.durableSeq, place.durableSeq);
      view.setUint32(start + AT.flushSector, place.flushOffset / SECTOR_BYTES, true);
      view.setUint32(start + AT.chain, chain, true);
      finishPayload(bytes, view, start);
      const header = bytes.subarray(start, start + AT.crc);
      chain = checksum(header, headerSeed(place.salt, place.offset + start));
      view.setUint32(start + AT.crc, chain, true);
    }
    return { bytes, lastSeq: seq - 1, chain };
  }

  /** Discards the collected frames. */
  reset(): void {
    if (this.#bytes.length > CAPACITY_BYTES_KEPT) this.#bytes = new ByteWriter(CAPACITY_BYTES);
    else this.#bytes.reset();
    this.#starts.length = 0;
  }

  #pad(flags: number): void {
    const pad = this.finishedBytes - this.#bytes.length - FRAME_HEADER_BYTES;
    const name = { kind: 'pad', flags, group: NODE_FRAME, first: 0, term: 0, count: 0 } as const;
    this.begin(name).raw(PAD.subarray(0, pad));
    this.end();
  }

  #start(): number {
    const start = this.#starts.at(-1);
    assert(start !== undefined, () => 'There is no current frame; call begin() first');
    return start;
  }
}

function finishPayload(bytes: Uint8Array, view: DataView, start: number): void {
  const length = view.getUint32(start + AT.length, true);
  const from = start + FRAME_HEADER_BYTES;
  if (length >= SECTOR_BYTES) {
    // Recovery treats an all-zero sector as unwritten, so XOR the payload with a mask that avoids
    // such sectors. The payload is padded to a multiple of 8 bytes. Mask that padding too, because
    // it is in the payload's last sector.
    const to = from + roundUp(length, 8);
    const mask = chooseMask(bytes, from, to);
    if (mask !== 0) {
      applyMask(bytes, from, to, mask);
      view.setUint8(start + AT.flags, view.getUint8(start + AT.flags) | FRAME_MASKED);
      view.setUint16(start + AT.mask, mask, true);
    }
  }
  const payload = bytes.subarray(from, from + length);
  view.setUint32(start + AT.payloadCrc, checksum(payload), true);
}
