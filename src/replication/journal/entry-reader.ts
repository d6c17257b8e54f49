/**
 * Reads the entries that a log no longer has in memory. Invariants:
 * - A log gives up only entries that are durable, and changes before the journal does. So the
 *   ledger has a frame for each entry that a log can ask for.
 * - An entry is returned only from a frame with right checksums, and with the term that was asked.
 */

import { checksum } from '../../base/disk/crc.ts';
import type { DiskFile } from '../../base/disk/disk.ts';
import { messageOf, QuorliteError } from '../../base/pure/errors.ts';
import type { GroupId } from '../../base/pure/ids.ts';
import type { Entry, Index, Position } from '../raft/entry.ts';
import { type JournaledEntries, UnreadableEntry } from '../raft/log-memory.ts';
import {
  applyMask,
  AT,
  type Frame,
  FRAME_HEADER_BYTES,
  FRAME_MASKED,
  frameBytes,
  readHeader,
  storedPayload,
} from './frame.ts';
import type { JournalOptions } from './journal-options.ts';
import type { FramePlace, Ledger } from './ledger.ts';
import { decodeEntries } from './record.ts';
import {
  decodeSegmentHeader,
  SEGMENT_HEADER_BYTES,
  type SegmentHeader,
  segmentName,
} from './segment.ts';

type ReaderOptions = Pick<JournalOptions, 'disk' | 'directory' | 'onFatal'>;

interface HeldSegment {
  readonly seq: number;
  readonly file: DiskFile;
  /** Null until the first frame is read. */
  header: SegmentHeader | null;
}

interface ReadFrame extends FramePlace {
  readonly frame: Frame;
  readonly entries: readonly Entry[];
}

/**
 * It keeps one segment open, and closes that one before it opens the next. So it can read while
 * connections have all other descriptors.
 */
export class EntryReader implements JournaledEntries {
  readonly #options: ReaderOptions;
  readonly #ledger: Ledger;
  #held: HeldSegment | null = null;
  /** The last frame that had several entries. The next entry is likely to be in it too. */
  #last: ReadFrame | null = null;
  #isFailureFatal = true;
  #isClosed = false;

  constructor(options: ReaderOptions, ledger: Ledger) {
    this.#options = options;
    this.#ledger = ledger;
  }

  has(group: GroupId, index: Index): boolean {
    return this.#ledger.framesWith(group, index).length > 0;
  }

  /** A log cannot go on without its entries, so a failure stops the node. */
  read(group: GroupId, position: Position): Uint8Array {
    try {
      return this.#find(group, position);
    } catch (cause) {
      const error = new UnreadableEntry('disk', messageOf(cause), { cause });
      if (this.#isFailureFatal) this.#options.onFatal(error);
      throw error;
    } finally {
      if (this.#isClosed) this.#release();
    }
  }

  /** Runs `work`, and returns null instead of stopping the node if an entry is unreadable. */
  attempt<T>(work: () => T): T | null {
    this.#isFailureFatal = false;
    try {
      return work();
    } catch (error) {
      if (error instanceof QuorliteError) return null;
      throw error;
    } finally {
      this.#isFailureFatal = true;
    }
  }

  /** Call it after the start, and before segments are deleted that the ledger has dropped. */
  holdLiveSegment(): void {
    const { segments } = this.#ledger;
    const newest = segments.at(-1);
    if (newest === undefined || segments.some((seq) => seq === this.#held?.seq)) return;
    this.#last = null;
    // If the file cannot be opened now, the next read reports that.
    this.attempt(() => this.#hold(newest));
  }

  /** A later read leaves no file open. */
  close(): void {
    this.#isClosed = true;
    this.#release();
  }

  /** An entry that was copied forward can be in two frames, and either may be damaged. */
  #find(group: GroupId, { index, term }: Position): Uint8Array {
    for (const place of this.#ledger.framesWith(group, index)) {
      const found = this.#frameAt(place);
      if (found?.frame.group !== group) continue;
      const entry = found.entries[index - found.frame.first];
      if (entry?.term === term) return entry.data;
    }
    const what = `entry ${index} of Raft group ${group} from ${this.#options.directory}`;
    throw new QuorliteError('disk', `Cannot read ${what}: its bytes have changed. Check the disk`);
  }

  /** Returns null if the frame is damaged. */
  #frameAt(place: FramePlace): ReadFrame | null {
    const last = this.#last;
    if (last?.segment === place.segment && last.offset === place.offset) return last;
    const { file, header } = this.#open(place.segment);
    const found = header && readFrame(file, header, place.offset);
    if (found === null) return null;
    const read = { ...place, ...found };
    if (read.entries.length > 1) this.#last = read;
    return read;
  }

  #open(seq: number): HeldSegment {
    const held = this.#held?.seq === seq ? this.#held : this.#hold(seq);
    held.header ??= decodeSegmentHeader(readBytes(held.file, 0, SEGMENT_HEADER_BYTES));
    return held;
  }

  #hold(seq: number): HeldSegment {
    const { disk, directory } = this.#options;
    this.#release();
    const file = disk.open(`${directory}/${segmentName(seq)}`, 'existing');
    this.#held = { seq, file, header: null };
    return this.#held;
  }

  #release(): void {
    this.#held?.file.close();
    this.#held = null;
  }
}

/** Returns null unless an intact frame of entries is at `offset`. */
function readFrame(
  file: DiskFile,
  segment: SegmentHeader,
  offset: number,
): Pick<ReadFrame, 'frame' | 'entries'> | null {
  const head = readBytes(file, offset, FRAME_HEADER_BYTES);
  const length = frameBytes(new DataView(head.buffer).getUint32(AT.length, true));
  if (offset + length > segment.bytes) return null;
  const bytes = readBytes(file, offset, length);
  const frame = readHeader(bytes, 0, segment.salt, offset);
  if (frame?.kind !== 'entries') return null;
  const payload = storedPayload(bytes, frame);
  if (checksum(payload) !== frame.payloadCrc) return null;
  if ((frame.flags & FRAME_MASKED) !== 0) applyMask(payload, 0, payload.length, frame.mask);
  return { frame, entries: decodeEntries(payload, frame).entries };
}

/** What lies beyond the end of the file reads as zeros. */
function readBytes(file: DiskFile, position: number, length: number): Uint8Array {
  const bytes = new Uint8Array(length);
  file.read(bytes, position);
  return bytes;
}
