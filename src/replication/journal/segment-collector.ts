import { copyForward, pinsLittle, pinsTooMuch } from './copy-forward.ts';
import type { FrameWriter } from './frame-writer.ts';
import type { JournalEnd } from './journal-end.ts';
import type { JournalOptions } from './journal-options.ts';
import type { Change, Ledger } from './ledger.ts';
import type { OpenedJournal } from './open-journal.ts';
import type { Retirement } from './retirement.ts';
import type { Spares } from './spares.ts';

/** Shrinking copies up to a quarter of a segment, which must fit into the last one. */
const SHRINKING_SHARE_MAX = 2 / 3;

/** The parts of a journal that `SegmentCollector` uses. */
export interface SegmentCollectorParts {
  readonly options: Pick<JournalOptions, 'disk' | 'directory' | 'segmentBytes'>;
  readonly ledger: Ledger;
  readonly end: JournalEnd;
  readonly spares: Pick<Spares, 'ready'>;
  readonly reader: OpenedJournal['reader'];
  readonly retirement: Retirement;
  /** Takes the frames of the next flush. */
  readonly writer: FrameWriter;
}

/** Deletes the segments that no log needs, oldest first. */
export class SegmentCollector {
  /** Whether to look for deletable segments. Set it after a compaction or a segment switch. */
  isDue = true;
  readonly #parts: SegmentCollectorParts;
  #isShrinking = false;

  constructor(parts: SegmentCollectorParts) {
    this.#parts = parts;
  }

  /** Whether a copy of the oldest segment's entries would free much, and has room. */
  get mayShrink(): boolean {
    const { ledger, end, spares } = this.#parts;
    const isLittle = pinsLittle(ledger, end.active.bytes);
    if (spares.ready === 0) return isLittle && end.usedShare <= SHRINKING_SHARE_MAX;
    return isLittle || pinsTooMuch(ledger, end.active.bytes);
  }

  /** Lets the next `collect` free the oldest segment, even if the journal is not too large. */
  shrinkOnce(): void {
    this.isDue = true;
    this.#isShrinking = true;
  }

  /**
   * Deletes unneeded segments. If the journal is still too large, it copies the needed entries of
   * the oldest segment to the next flush, whose `changes` it extends. With null, it copies nothing.
   * Returns whether that flush is due. @throws {QuorliteError} `disk`
   */
  collect(changes: Change[] | null): boolean {
    const { options, ledger, end, reader, retirement, writer } = this.#parts;
    this.isDue = changes === null;
    for (const seq of ledger.segments) {
      if (seq === end.active.seq || !ledger.isFree(seq)) break;
      ledger.removeSegment(seq);
      reader.holdLiveSegment();
      retirement.add(seq);
    }
    if (changes === null) return false;
    const shrinks = this.#isShrinking && pinsLittle(ledger, end.active.bytes);
    this.#isShrinking = false;
    const { disk, directory, segmentBytes } = options;
    const [oldest] = ledger.segments;
    if (oldest === undefined || oldest === end.active.seq) return false;
    if (!shrinks && !pinsTooMuch(ledger, Math.min(segmentBytes, end.active.bytes))) return false;
    return copyForward({ disk, directory, segment: oldest }, ledger, writer, changes);
  }
}
