import { hasCode } from '../../base/pure/errors.ts';
import type { GroupId } from '../../base/pure/ids.ts';
import { writeCheckpoint, writeDurableMark } from './encode.ts';
import { FrameWriter } from './frame-writer.ts';
import type { HeldWrites } from './held-writes.ts';
import type { FrameSource, Ledger } from './ledger.ts';
import { NoRoom } from './no-room.ts';
import type { CommitHint } from './record.ts';
import { type OpenSegment, SEGMENT_HEADER_BYTES } from './segment.ts';
import type { Spares } from './spares.ts';

/** The end of the journal: the segment that receives frames, and how much of it is durable. */
export class JournalEnd {
  /** The commit index of each group, for the next marker frame. */
  readonly hints: Map<GroupId, number> = new Map();
  readonly held: HeldWrites;
  readonly #ledger: Ledger;
  readonly #spares: Spares;
  /** Encodes the journal's own bookkeeping frames, separately from the frames of its callers. */
  readonly #ownWriter = new FrameWriter();
  #active: OpenSegment;
  /** The byte offset in the active segment at which the next frames will be written. */
  #tail: number;
  /** Offset of the first unsynced byte in the active segment, or null if all of it is synced. */
  #unsyncedFrom: number | null = null;
  #lastSeq: number;
  #durableSeq: number;
  #chain: number;
  #markedSeq: number;
  #written: FrameSource;

  constructor(opened: {
    readonly held: HeldWrites;
    readonly ledger: Ledger;
    readonly spares: Spares;
    readonly active: OpenSegment;
    readonly tail: number;
    readonly lastSeq: number;
    readonly durableSeq: number;
    readonly chain: number;
  }) {
    this.held = opened.held;
    this.#ledger = opened.ledger;
    this.#spares = opened.spares;
    this.#active = this.#protect(opened.active);
    this.#tail = opened.tail;
    this.#lastSeq = opened.lastSeq;
    this.#durableSeq = opened.durableSeq;
    this.#markedSeq = opened.durableSeq;
    this.#chain = opened.chain;
    this.#written = { segment: opened.active.seq, start: opened.tail };
  }

  /** The segment that receives frames. After syncing its file, call `synced`. */
  get active(): OpenSegment {
    return this.#active;
  }

  get usedShare(): number {
    return this.#tail / this.#active.bytes;
  }

  /** The sequence number of the newest durable frame. */
  get durableSeq(): number {
    return this.#durableSeq;
  }

  /** Where the next frames will be in the active segment. */
  get tail(): number {
    return this.#tail;
  }

  /** Where the frames of the last `write` are. */
  get written(): FrameSource {
    return this.#written;
  }

  /** Whether a batch fits. While the disk takes no segment, it must leave `keptShare` of one. */
  hasRoomFor(batchBytes: number, keptShare: number): boolean {
    const spares = this.#spares;
    if (spares.low) return !spares.isStarved && batchBytes <= this.#roomBytes(keptShare);
    return batchBytes <= this.#roomBytes(0) || spares.canCreate(batchBytes);
  }

  /** Makes the next write begin a new segment. */
  abandonSegment(): void {
    this.#tail = this.#active.bytes;
  }

  /** Whether `write` would first sync a marker, because the frames need a new segment. */
  syncsBefore(writer: FrameWriter): boolean {
    if (this.#unsyncedFrom === null || writer.frames === 0) return false;
    return this.#tail + writer.finishedBytes > this.#active.bytes;
  }

  /** Writes the frames of `writer`. Returns whether a segment has begun. @throws {NoRoom} */
  write(writer: FrameWriter): boolean {
    const rolls = this.#tail + writer.finishedBytes > this.#active.bytes;
    if (rolls) this.#roll(writer.finishedBytes);
    this.#written = { segment: this.#active.seq, start: this.#tail };
    this.#place(writer, true);
    return rolls;
  }

  /** Writes and syncs the frames of recovery. They need no marker: the meta file names them. */
  writeAtStart(writer: FrameWriter): void {
    this.write(writer);
    this.syncMark();
    this.#markedSeq = this.#durableSeq;
  }

  /** Records that a sync has finished, so that all frames written so far are durable. */
  synced(): void {
    this.#durableSeq = this.#lastSeq;
    this.#unsyncedFrom = null;
  }

  /**
   * Writes a marker frame that says that all earlier frames are durable. Recovery uses the marker
   * to tell corruption from a torn write. It is not synced, because losing it loses no data.
   */
  mark(): void {
    const writer = this.#ownWriter;
    if (this.#markedSeq === this.#durableSeq) return;
    const hints: CommitHint[] = [];
    for (const [group, commit] of this.hints) hints.push({ group, commit });
    writeDurableMark(writer, hints);
    if (this.#tail + writer.finishedBytes > this.#active.bytes) {
      writer.reset();
      return;
    }
    this.hints.clear();
    this.#place(writer, true);
    this.#markedSeq = this.#durableSeq;
  }

  /** Syncs the frame that `mark` left unsynced. Call before closing a segment. */
  syncMark(): void {
    if (this.#unsyncedFrom === null) return;
    this.#active.file.sync();
    this.synced();
  }

  /** Returns the largest batch that the present files take, and leave `keptShare` of the last. */
  #roomBytes(keptShare: number): number {
    const { segments } = this.#spares;
    const next = segments[0];
    const leftBytes = this.#active.bytes - this.#tail;
    if (next === undefined) return leftBytes - keptShare * this.#active.bytes;
    const keptBytes = segments.length === 1 ? keptShare * next.bytes : 0;
    return Math.max(leftBytes, next.bytes - keptBytes);
  }

  #place(writer: FrameWriter, last: boolean): void {
    this.#unsyncedFrom ??= this.#tail;
    const finished = writer.finish({
      salt: this.#active.salt,
      offset: this.#tail,
      flushOffset: this.#unsyncedFrom,
      seq: this.#lastSeq + 1,
      durableSeq: this.#durableSeq,
      chain: this.#chain,
      last,
    });
    this.#active.file.write(finished.bytes, this.#tail);
    this.#tail += finished.bytes.length;
    this.#lastSeq = finished.lastSeq;
    this.#chain = finished.chain;
    writer.reset();
  }

  /** Starts a new segment with a summary of every group's state. The caller must sync it. */
  #roll(bytes: number): void {
    this.syncMark();
    const checkpoint = {
      previousEnd: this.#lastSeq,
      previousSegment: this.#active.seq,
      groups: this.#ledger.summaries(),
    };
    const writer = this.#ownWriter;
    writeCheckpoint(writer, checkpoint);
    const next = this.#takeSegment(SEGMENT_HEADER_BYTES + writer.finishedBytes + bytes);
    this.#ledger.setEnd(this.#active.seq, this.#lastSeq);
    this.#spares.grow(this.#active.bytes);
    this.#active.file.close();
    this.#active = this.#protect(next);
    this.#tail = SEGMENT_HEADER_BYTES;
    this.#ledger.addSegment(next.seq, next.bytes);
    this.#place(writer, false);
    this.#spares.refill();
  }

  #protect(segment: OpenSegment): OpenSegment {
    return { ...segment, file: this.held.protect(segment.file) };
  }

  #takeSegment(bytesMin: number): OpenSegment {
    try {
      return this.#spares.take(bytesMin);
    } catch (error) {
      if (!hasCode(error, 'disk-full')) throw error;
      this.#ownWriter.reset();
      throw new NoRoom(error);
    }
  }
}
