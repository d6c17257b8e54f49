/**
 * Replaces damaged files of a running journal. A segment goes as in a compaction: its live entries
 * are copied forward, but from the logs, and then it is deleted with all older ones. An entry that
 * has left the memory needs its own frame intact. Otherwise the segment stays until a checkpoint.
 */

import type { Entry } from '../raft/entry.ts';
import { copyLive, type LiveEntries } from './copy-forward.ts';
import { writeDurableMark } from './encode.ts';
import type { FrameWriter } from './frame-writer.ts';
import type { JournalOptions } from './journal-options.ts';
import type { Change } from './ledger.ts';
import type { OpenedJournal } from './open-journal.ts';
import type { ExpectedSegment } from './segment-check.ts';
import { SEGMENT_HEADER_BYTES } from './segment.ts';

/** The parts of a journal that its renewal uses. */
export interface RenewalParts extends Pick<
  OpenedJournal,
  'ledger' | 'meta' | 'spares' | 'end' | 'reader'
> {
  readonly options: JournalOptions;
  readonly writer: FrameWriter;
  /** Flushes, and runs `step` before the next write, with its changes so far. A throw is fatal. */
  readonly betweenSyncs: (step: (changes: Change[]) => void) => void;
}

/** Its callbacks are not called if the journal fails or closes. */
export class JournalRenewal {
  readonly #parts: RenewalParts;

  constructor(parts: RenewalParts) {
    this.#parts = parts;
  }

  /** All segments and spares, oldest first. None can be checked while a write is held. */
  get segments(): ExpectedSegment[] {
    const { ledger, spares, end } = this.#parts;
    if (end.held.isHolding) return [];
    const used = ledger.segments.map((seq) => {
      const bytes = ledger.bytesOf(seq);
      return seq === end.active.seq
        ? { seq, bytes, lastFrame: end.durableSeq, blankFrom: end.tail }
        : { seq, bytes, lastFrame: ledger.endOf(seq), blankFrom: bytes };
    });
    const blank = { lastFrame: 0, blankFrom: SEGMENT_HEADER_BYTES };
    return [...used, ...spares.segments.map(({ seq, bytes }) => ({ seq, bytes, ...blank }))];
  }

  /** The free disk space that `replaceSegments` may use. */
  get neededBytes(): number {
    return 2 * this.#parts.options.segmentBytes;
  }

  get isMetaIntact(): boolean {
    const { meta, options, end } = this.#parts;
    return end.held.isHolding || meta.isIntactAt(options.disk, options.metaPath);
  }

  rewriteMeta(done: () => void): void {
    const { meta, options, betweenSyncs } = this.#parts;
    betweenSyncs(() => {
      meta.rewrite(options.disk, options.metaPath);
      done();
    });
  }

  /** Calls `done` with whether the journal no longer needs the `damaged` segments. */
  replaceSegments(
    damaged: readonly number[],
    entriesOf: LiveEntries,
    done: (isDone: boolean) => void,
  ): void {
    const { spares, end, writer, betweenSyncs } = this.#parts;
    betweenSyncs(() => {
      const active = end.active.seq;
      if (damaged.some((seq) => seq > active)) {
        spares.discard();
        spares.refill();
      }
      if (damaged.includes(active)) {
        end.abandonSegment();
        // Only a write begins the next segment.
        writeDurableMark(writer, []);
      }
      this.#emptyThrough(Math.max(...damaged.filter((seq) => seq <= active)), entriesOf, done);
    });
  }

  /** Copies one segment in each flush. */
  #emptyThrough(last: number, entriesOf: LiveEntries, done: (isDone: boolean) => void): void {
    const { ledger, writer: out, betweenSyncs, reader } = this.#parts;
    // An entry may read its data only when that is used.
    const load = ({ index, term, kind, data }: Entry): Entry => ({ index, term, kind, data });
    const loaded: LiveEntries = (range) => reader.attempt(() => entriesOf(range).map(load)) ?? [];
    betweenSyncs((changes) => {
      const segment = ledger.segments.find((seq) => seq <= last && !ledger.isFree(seq));
      if (segment === undefined) done(true);
      else if (!copyLive({ segment, entriesOf: loaded }, ledger, { out, changes })) done(false);
      else this.#emptyThrough(last, entriesOf, done);
    });
  }
}
