/**
 * The ledger is the journal's in-memory index. It holds each group's state, such as its term and
 * vote, and records which log entries are in which segment file. It includes only changes that are
 * already on disk. It is therefore always safe to write a checkpoint from the ledger, or to use it
 * to decide whether a segment can be deleted.
 */
import { must } from '../../base/pure/assert.ts';
import type { GroupId } from '../../base/pure/ids.ts';
import { lastWhere } from '../../base/pure/search.ts';
import type { SnapshotMark } from '../raft/effects.ts';
import type { HardState, Index } from '../raft/entry.ts';
import type { GroupSummary } from './record.ts';

/**
 * Describes one write to the journal. The in-memory index (`Ledger`) is updated from it once the
 * write is durable.
 */
export type Change =
  | {
      readonly kind: 'entries';
      readonly group: GroupId;
      readonly first: Index;
      readonly last: Index;
      readonly bytes: number;
      /** Where the frame begins, after the start of its `FrameSource`. */
      readonly offset: number;
      readonly commit: Index;
    }
  | {
      /** Entries that were copied from an old segment, so that the old one can be deleted. */
      readonly kind: 'copied';
      readonly group: GroupId;
      readonly first: Index;
      readonly last: Index;
      readonly bytes: number;
      readonly offset: number;
    }
  | { readonly kind: 'hard-state'; readonly group: GroupId; readonly hardState: HardState }
  | { readonly kind: 'installed'; readonly group: GroupId; readonly mark: SnapshotMark }
  | { readonly kind: 'compacted'; readonly group: GroupId; readonly mark: SnapshotMark }
  | { readonly kind: 'commit'; readonly group: GroupId; readonly commit: Index }
  | { readonly kind: 'recovering'; readonly group: GroupId; readonly reason: string | null }
  | { readonly kind: 'forgotten'; readonly group: GroupId }
  /** All entries still needed from this segment were copied, so it can be deleted. */
  | { readonly kind: 'emptied'; readonly segment: number };

/** Where a batch of frames begins. */
export interface FrameSource {
  readonly segment: number;
  readonly start: number;
}

/** Where a frame begins. */
export interface FramePlace {
  readonly segment: number;
  readonly offset: number;
}

/** Consecutive entries of a group in one segment. */
interface Range {
  first: Index;
  last: Index;
  bytes: number;
  /** The segment that has the frames. It is an older one until recovery has moved them. */
  source: number;
  /** The first index of each frame, ascending, and its offset. */
  readonly firsts: number[];
  offsets: number[];
}

interface SegmentLedger {
  readonly bytes: number;
  /** Sequence number of the segment's last valid frame. */
  readonly end: number;
  readonly ranges: Map<GroupId, Range[]>;
}

interface GroupLedger {
  hardState: HardState;
  mark: SnapshotMark | null;
  commit: Index;
  last: Index;
  recovering: string | null;
}

/** A range of one group's log entries that are still needed, so their segment must be kept. */
export interface LiveRange {
  readonly group: GroupId;
  readonly first: Index;
  readonly last: Index;
}

/** An in-memory index of the journal: each group's state, and the entries in each segment. */
export class Ledger {
  readonly #groups = new Map<GroupId, GroupLedger>();
  /** Keyed by segment number, in ascending order. */
  readonly #segments = new Map<number, SegmentLedger>();

  #liveBytes = 0;

  /** Numbers of all segments, oldest first. */
  get segments(): number[] {
    return [...this.#segments.keys()];
  }

  /** The total size of all segment files, in bytes. */
  get bytes(): number {
    let bytes = 0;
    for (const segment of this.#segments.values()) bytes += segment.bytes;
    return bytes;
  }

  /** An upper bound on the size of the entries that are not compacted yet. */
  get liveBytes(): number {
    return this.#liveBytes;
  }

  /** The part of `liveBytes` that is in one segment. */
  liveBytesIn(seq: number): number {
    const ranges = [...this.#segment(seq).ranges.values()].flat();
    return ranges.reduce((sum, { bytes }) => sum + bytes, 0);
  }

  /** Registers a segment of size `bytes`, keeping any entry ranges already recorded for it. */
  addSegment(seq: number, bytes: number): void {
    const { ranges = new Map<GroupId, Range[]>(), end = 0 } = this.#segments.get(seq) ?? {};
    this.#segments.set(seq, { bytes, ranges, end });
  }

  /** Sets the sequence number of a segment's last valid frame. Later frames are ignored. */
  setEnd(seq: number, end: number): void {
    this.#segments.set(seq, { ...this.#segment(seq), end });
  }

  /** Returns the sequence number of a segment's last valid frame. */
  endOf(seq: number): number {
    return this.#segment(seq).end;
  }

  /** Returns the size of a segment's file. */
  bytesOf(seq: number): number {
    return this.#segment(seq).bytes;
  }

  removeSegment(seq: number): void {
    this.#empty(seq);
    this.#segments.delete(seq);
  }

  has(group: GroupId): boolean {
    return this.#groups.has(group);
  }

  /** Returns the state of every group (term, vote, commit index and so on), sorted by group id. */
  summaries(): GroupSummary[] {
    const groups = [...this.#groups.keys()].sort((left, right) => left - right);
    return groups.map((group) => this.summary(group));
  }

  /** Returns the state of one group: its term, vote, commit index and so on. */
  summary(group: GroupId): GroupSummary {
    return { group, ...this.#group(group) };
  }

  /** Replaces a group's state with the state read from a checkpoint. */
  adopt(summary: GroupSummary): void {
    const { group, ...rest } = summary;
    this.#groups.set(group, { ...rest });
    this.#keep(group, (range) => range.last >= this.#start(group));
  }

  /** Applies a change whose frames belong to `segment`, and can be read at `source`. */
  apply(change: Change, segment: number, source: FrameSource = { segment, start: 0 }): void {
    switch (change.kind) {
      case 'entries':
        this.#entries(change, segment, source);
        break;
      case 'copied':
        this.#addRange(change, segment, source);
        break;
      case 'hard-state':
        this.#group(change.group).hardState = change.hardState;
        break;
      case 'installed':
        this.#cut(change.group, 0);
        this.#mark(change.group, change.mark);
        this.#group(change.group).last = change.mark.index;
        break;
      case 'compacted':
        this.#mark(change.group, change.mark);
        break;
      case 'commit':
        this.#commit(change.group, change.commit);
        break;
      case 'recovering':
        this.#group(change.group).recovering = change.reason;
        break;
      case 'forgotten':
        this.#cut(change.group, 0);
        this.#groups.delete(change.group);
        break;
      case 'emptied':
        this.#empty(change.segment);
        break;
    }
  }

  /** Returns the entry ranges in a segment that are neither compacted nor overwritten. */
  live(segment: number): LiveRange[] {
    const live: LiveRange[] = [];
    const { ranges } = this.#segment(segment);
    for (const [group, list] of ranges) {
      const start = this.#start(group);
      for (const { first, last } of list) {
        if (last >= start) live.push({ group, first: Math.max(first, start), last });
      }
    }
    return live;
  }

  /** Returns the frames that have an entry, newest first. */
  framesWith(group: GroupId, index: Index): FramePlace[] {
    const places: FramePlace[] = [];
    for (const { ranges } of this.#segments.values())
      for (const range of ranges.get(group) ?? [])
        if (range.first <= index && index <= range.last) places.unshift(frameIn(range, index));
    return places;
  }

  /** Records where recovery has written the frames that it moves into `segment`. */
  relocate(segment: number, offsetOf: (old: FramePlace) => number): void {
    const ranges = [...this.#segment(segment).ranges.values()].flat();
    for (const range of ranges.filter(({ source }) => source !== segment)) {
      range.offsets = range.offsets.map((offset) => offsetOf({ segment: range.source, offset }));
      range.source = segment;
    }
  }

  /** Whether a segment has no live entries and can be deleted. */
  isFree(segment: number): boolean {
    return this.#segment(segment).ranges.size === 0;
  }

  #entries(
    change: Extract<Change, { kind: 'entries' }>,
    segment: number,
    source: FrameSource,
  ): void {
    const { group, first, last } = change;
    const state = this.#group(group);
    if (first <= state.last) this.#cut(group, first);
    state.last = last;
    this.#commit(group, change.commit);
    this.#addRange(change, segment, source);
  }

  #addRange(change: Extract<Change, { first: Index }>, segment: number, source: FrameSource): void {
    const { group, first, last, bytes } = change;
    if (last < first || last <= (this.#groups.get(group)?.mark?.index ?? 0)) return;
    this.#liveBytes += bytes;
    const { ranges } = this.#segment(segment);
    const list = ranges.get(group);
    const newest = list?.at(-1);
    const offset = source.start + change.offset;
    if (newest?.last === first - 1 && newest.source === source.segment) {
      newest.last = last;
      newest.bytes += bytes;
      newest.firsts.push(first);
      newest.offsets.push(offset);
      return;
    }
    const frames = { source: source.segment, firsts: [first], offsets: [offset] };
    const range = { first, last, bytes, ...frames };
    if (list === undefined) ranges.set(group, [range]);
    else list.push(range);
  }

  /** Trims the group's entry ranges in every segment, so that only indexes below `first` remain. */
  #cut(group: GroupId, first: Index): void {
    for (const { ranges } of this.#segments.values())
      for (const range of ranges.get(group) ?? []) cutRange(range, first);
    const start = this.#start(group);
    this.#keep(group, (range) => range.last >= Math.max(range.first, start));
  }

  /** Removes the other ranges of a group. So a segment lists only ranges with live entries. */
  #keep(group: GroupId, isLive: (range: Range) => boolean): void {
    for (const { ranges } of this.#segments.values()) {
      const { kept = [], gone = [] } = Object.groupBy(ranges.get(group) ?? [], (range) =>
        isLive(range) ? 'kept' : 'gone',
      );
      for (const { bytes } of gone) this.#liveBytes -= bytes;
      if (kept.length === 0) ranges.delete(group);
      else ranges.set(group, kept);
    }
  }

  #empty(segment: number): void {
    const { ranges } = this.#segments.get(segment) ?? {};
    for (const { bytes } of ranges?.values().flatMap((list) => list) ?? [])
      this.#liveBytes -= bytes;
    ranges?.clear();
  }

  #mark(group: GroupId, mark: SnapshotMark): void {
    const state = this.#group(group);
    state.mark = mark;
    this.#keep(group, (range) => range.last > mark.index);
    state.last = Math.max(state.last, mark.index);
    this.#commit(group, mark.index);
  }

  #commit(group: GroupId, commit: Index): void {
    const state = this.#group(group);
    if (commit > state.commit) state.commit = commit;
  }

  /** Returns the group's first uncompacted index, or Infinity if the group is unknown. */
  #start(group: GroupId): Index {
    const state = this.#groups.get(group);
    return state === undefined ? Number.POSITIVE_INFINITY : (state.mark?.index ?? 0) + 1;
  }

  #segment(seq: number): SegmentLedger {
    return must(this.#segments.get(seq), () => `no segment ${seq}`);
  }

  #group(group: GroupId): GroupLedger {
    const known = this.#groups.get(group);
    if (known !== undefined) return known;
    const state: GroupLedger = {
      hardState: { term: 0, vote: null },
      mark: null,
      commit: 0,
      last: 0,
      recovering: null,
    };
    this.#groups.set(group, state);
    return state;
  }
}

/** Removes the entries from `first` on, and the frames that have no others. */
function cutRange(range: Range, first: Index): void {
  range.last = Math.min(range.last, first - 1);
  const kept = range.firsts.findLastIndex((index) => index < first) + 1;
  range.firsts.length = kept;
  range.offsets.length = kept;
}

function frameIn({ source, firsts, offsets }: Range, index: Index): FramePlace {
  const at = lastWhere(0, firsts.length - 1, (frame) => Number(firsts[frame]) <= index);
  return { segment: source, offset: must(offsets[at], () => `No frame has entry ${index}`) };
}
