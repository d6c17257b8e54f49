/** The states that a stopped node can rebuild from one checkpoint, with the blocks around it. */

import { QuorliteError } from '../../base/pure/errors.ts';
import type { LogPoint } from '../../cluster/databases/recovery-plan.ts';
import { entriesOf, type KeptEntry, type Point } from '../../database/history/block.ts';
import type { StoredBlock } from '../../database/history/history-file.ts';
import { digestIn } from '../../database/history/log-blocks.ts';
import { LATEST } from '../../database/history/moment.ts';
import type { PageFile } from '../../database/history/page-file.ts';
import { forward, rebuild, startsOf, type StateSource } from '../../database/history/past.ts';
import { coversIndex, type IndexRange, joinRanges } from '../../database/history/ranges.ts';
import { checkpointOf } from '../../database/history/recorder.ts';
import { type Rebuilt, Replay } from '../../database/history/replay.ts';
import { decodeEntry, digestOf, runIn } from '../../database/state/entry.ts';
import { stateOf } from '../../database/state/metadata.ts';
import {
  type Ancestry,
  ancestryOf,
  ancestryUpTo,
  type Position,
} from '../../database/state/runs.ts';
import { runsOfNext } from '../../database/state/sequence.ts';
import type { Index } from '../../replication/raft/entry.ts';
import { DamagedPage, PAGE_BYTES } from '../../sqlite/pages/base-file.ts';
import type { Scanned } from '../../volume/past/cut.ts';
import { LabelScan } from '../../volume/past/label-scan.ts';

/** What a line is made of. */
export interface LineParts extends Omit<StateSource, 'end'> {
  /** The entries of a log. They may begin before the checkpoint, and may not be committed. */
  readonly log: readonly StoredBlock[];
  /** Whether the group goes on from the end of this line. */
  readonly isLiving: boolean;
}

/** Its methods throw a `QuorliteError`: `not-kept`, `corrupt` or `disk-full`. */
export class KeptLine {
  readonly isLiving: boolean;
  readonly checkpoint: Point;
  /** The last entry that follows the checkpoint without a gap. */
  readonly last: Index;
  readonly #source: StateSource;
  /** The states of a volume's database from here to the checkpoint have the same content. */
  readonly #lastSavedCommit: Index;
  readonly #entries: readonly IndexRange[];
  #ranges: readonly IndexRange[] = [];
  #lastCommit: Index | null = null;
  #ancestry: Ancestry | null = null;
  #isCondemned = false;

  constructor({ store, log, isLiving, ...source }: LineParts) {
    const withLog = (list: (group: number, after: Index) => Iterable<StoredBlock>) =>
      function* (group: number, after: Index = -1): Generator<StoredBlock> {
        yield* list(group, after);
        yield* log.filter(({ to }) => to.index > after);
      };
    const blocks = {
      blocks: withLog((group, after) => store.blocks(group, after)),
      entries: withLog((group, after) => store.entries(group, after)),
      segments: (group: number) => store.segments(group),
    };
    const all = [...blocks.entries(source.group)];
    this.isLiving = isLiving;
    this.checkpoint = checkpointOf(source.saved);
    this.#lastSavedCommit = stateOf(source.saved.mark).replies.lastIndex;
    this.#entries = rangesOf(all);
    // After a power loss, the history may have entries that the group itself will not apply.
    this.last = reachIn(isLiving ? rangesOf(log) : this.#entries, this.checkpoint.index);
    this.#source = { ...source, store: blocks, end: { index: this.last } };
  }

  /** The states that the line has, in ascending order. Call `learn` first. */
  get ranges(): readonly IndexRange[] {
    return this.#ranges;
  }

  /** The last commit of a volume's database. */
  get lastCommit(): Index {
    this.#lastCommit ??= this.#findLastCommit();
    return this.#lastCommit;
  }

  /** The ancestry of the last state. */
  get ancestry(): Ancestry {
    this.#ancestry ??= ancestryOf(this.#positionAt(this.last));
    return this.#ancestry;
  }

  async learn(): Promise<void> {
    if (this.#isCondemned) return;
    const starts = await startsOf(this.#source);
    const end = this.isLiving ? this.last : Infinity;
    const ranges = starts.map(({ index }) => ({
      from: index,
      to: Math.min(end, reachIn(this.#entries, index)),
    }));
    this.#ranges = joinRanges(ranges.filter(({ from, to }) => from <= to));
  }

  /** Makes the search leave the line alone, after damage was found in it. */
  condemn(): void {
    this.#isCondemned = true;
    this.#ranges = [];
  }

  /** Returns the states from a position of a volume's database on, or null if the line lacks it. */
  rangeFrom(position: Index): IndexRange | null {
    const isSaved = this.#lastSavedCommit <= position && position <= this.checkpoint.index;
    const from = isSaved ? this.checkpoint.index : position;
    const range = this.#ranges.find((one) => coversIndex([one], from));
    return range === undefined ? null : { from, to: range.to };
  }

  /** Returns the last state at or before `index` that has a digest, if the line shows it. */
  pointAt(index: Index): LogPoint | null {
    const { store, group } = this.#source;
    const isSaved = index === this.checkpoint.index;
    const digest = isSaved
      ? this.checkpoint.digest
      : digestIn(store.entries(group, index - 1), index);
    if (digest === null) return null;
    const isSearched = this.checkpoint.index <= index && index < this.last;
    const ancestry = isSearched ? ancestryOf(this.#positionAt(index)) : this.ancestry;
    return { index, digest, run: ancestryUpTo(ancestry, index).at(-1) };
  }

  /** Returns the stamp of an entry, if the line has that entry. */
  stampOf(index: Index): number | null {
    const { store, group } = this.#source;
    for (const stored of store.entries(group, index - 1)) {
      const block = stored.from.index < index && index <= stored.to.index ? stored.read() : null;
      const data = block && entriesOf(block).find((one) => one.index === index)?.data;
      const entry = data === null || data === undefined ? null : decodeEntry(data);
      if (entry !== null && entry !== 'newer') return entry.clockMs;
    }
    return null;
  }

  /** Finds the labelled commits in a range that follow the state `metadataIndex`. */
  async scan({ from, to }: IndexRange, metadataIndex: Index): Promise<Scanned> {
    const labels = new LabelScan(from, { metadataIndex, moment: LATEST });
    await forward({ ...this.#source, end: { index: to } }, labels);
    return { index: from, startsLate: false, commits: labels.commits, lack: null };
  }

  /** Whether `view` needs no copy of the checkpoint for that state. */
  isAfterCheckpoint(index: Index): boolean {
    return index >= this.checkpoint.index;
  }

  /** Makes `pages` a state after the checkpoint. They stay readable only while the line is open. */
  view(index: Index, pages: PageFile): Promise<Rebuilt> {
    const { saved } = this.#source;
    pages.borrow(saved);
    pages.pageCount = saved.pageCount;
    const replay = new Replay(
      pages,
      this.checkpoint,
      { ...LATEST, index },
      stateOf(saved.mark).replies,
    );
    return asCorrupt(forward(this.#source, replay).then(() => replay.result()));
  }

  /** Makes `pages` a complete copy of a state. */
  async rebuild(index: Index, pages: PageFile): Promise<Rebuilt> {
    const point = await asCorrupt(rebuild(this.#source, { ...LATEST, index }, pages));
    return { ...point, ancestry: ancestryUpTo(this.ancestry, point.index) };
  }

  /** The size of the checkpoint. */
  get bytes(): number {
    return this.#source.saved.pageCount * PAGE_BYTES;
  }

  #findLastCommit(): Index {
    let lastCommit = this.#lastSavedCommit;
    let hasChanges = false;
    for (const { index, data } of this.#entriesAfterCheckpoint()) {
      const entry = decodeEntry(data);
      if (entry === null || entry === 'newer') continue;
      hasChanges = (hasChanges && !entry.begins) || entry.body.length > 0;
      if (hasChanges && entry.ends) lastCommit = index;
      hasChanges &&= !entry.ends;
    }
    return lastCommit;
  }

  /** Returns the last state at or before `last`, which must not precede the checkpoint. */
  #positionAt(last: Index): Position {
    let position: Position = stateOf(this.#source.saved.mark).start;
    for (const { index, data } of this.#entriesAfterCheckpoint()) {
      if (index > last) break;
      position = { index, digest: digestOf(data), runs: runsOfNext(position, runIn(data)) };
    }
    return position;
  }

  *#entriesAfterCheckpoint(): Generator<KeptEntry> {
    const { store, group } = this.#source;
    let read = this.checkpoint.index;
    for (const stored of store.entries(group, read)) {
      const block = stored.from.index <= read && read < stored.to.index ? stored.read() : null;
      for (const entry of block === null ? [] : entriesOf(block)) {
        if (entry.index <= read || entry.index > this.last) continue;
        read = entry.index;
        yield entry;
      }
    }
  }
}

function rangesOf(blocks: readonly StoredBlock[]): IndexRange[] {
  return joinRanges(blocks.map(({ from, to }) => ({ from: from.index, to: to.index })));
}

/** Returns the last state that follows `index` without a gap. */
function reachIn(entries: readonly IndexRange[], index: Index): Index {
  return entries.find((range) => coversIndex([range], index))?.to ?? index;
}

/** Converts the error of a damaged page. */
export async function asCorrupt<T>(work: Promise<T>): Promise<T> {
  try {
    return await work;
  } catch (error) {
    throw error instanceof DamagedPage ? new QuorliteError('corrupt', error.message) : error;
  }
}
