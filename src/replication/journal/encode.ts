import { assert } from '../../base/pure/assert.ts';
import type { GroupId } from '../../base/pure/ids.ts';
import type { Write } from '../raft/effects.ts';
import type { Entry, HardState, Index } from '../raft/entry.ts';
import type { FrameWriter } from './frame-writer.ts';
import {
  FRAME_COPIED,
  FRAME_HEADER_BYTES,
  FRAME_PAYLOAD_BYTES_GOAL,
  type FrameKind,
  NODE_FRAME,
} from './frame.ts';
import type { Change } from './ledger.ts';
import {
  assertTerm,
  type Checkpoint,
  type CommitHint,
  encodeCheckpoint,
  encodeCommitHints,
  encodeEntry,
  encodeHardState,
  encodeMark,
  encodeRecovering,
} from './record.ts';
import type { MovedFrame } from './recover.ts';

/**
 * Encodes a change to Raft's persistent state as a series of journal records (frames). A crash may
 * lose the frames at the end, so the state must be valid after each frame.
 *
 * For this reason, a frame never marks log entries as committed if they are in a later frame. Those
 * entries may replace older ones at the same indexes. If the later frame were lost, the older
 * entries would wrongly count as committed.
 */
export function writeFrames(
  out: FrameWriter,
  group: GroupId,
  write: Write,
  changes: Change[],
): void {
  const { hardState, installed, entries, compacted, commit } = write;
  if (hardState !== null) {
    const first = entries[0]?.index ?? Number.POSITIVE_INFINITY;
    const known = installed === null ? Math.min(commit, first - 1) : 0;
    writeHardState(out, { group, hardState, commit: known });
    changes.push({ kind: 'hard-state', group, hardState });
  }
  if (installed !== null) writeChange(out, { kind: 'installed', group, mark: installed }, changes);
  if (entries.length > 0) writeEntries(out, { group, entries, commit, flags: 0 }, changes);
  else if (commit > 0) changes.push({ kind: 'commit', group, commit });
  if (compacted !== null) writeChange(out, { kind: 'compacted', group, mark: compacted }, changes);
}

/**
 * Appends `change` to the list `changes`, and writes a journal record (frame) for it to `out`. Some
 * kinds of change exist only in memory, and no record is written for those. To write log entries,
 * use `writeEntries` instead.
 */
export function writeChange(out: FrameWriter, change: Change, changes: Change[]): void {
  changes.push(change);
  switch (change.kind) {
    case 'hard-state':
      writeHardState(out, { ...change, commit: 0 });
      break;
    case 'installed':
    case 'compacted': {
      const { kind, group, mark } = change;
      assertTerm(mark.term);
      const name = { kind, flags: 0, group, first: mark.index, term: mark.term, count: 0 };
      encodeMark(out.begin(name), mark);
      out.end();
      break;
    }
    case 'recovering':
      encodeRecovering(out.begin(headerFields('recovering', change.group)), change.reason);
      out.end();
      break;
    case 'forgotten':
      out.begin(headerFields('forgotten', change.group));
      out.end();
      break;
    case 'entries': {
      assert(
        change.last < change.first,
        () => 'writeChange() accepts only truncations; use writeEntries() for entries',
      );
      const { group, first } = change;
      out.begin({ kind: 'entries', flags: 0, group, first, term: 0, count: 0 }).varint(0);
      out.end();
      break;
    }
    case 'copied':
    case 'commit':
    case 'emptied':
      break;
  }
}

/** Log entries to encode. `flags` has `FRAME_COPIED` if they are copied from an older segment. */
export interface EntriesToWrite {
  readonly group: GroupId;
  readonly entries: readonly Entry[];
  readonly commit: Index;
  readonly flags: number;
}

/** Encodes entries as frames. Starts a new frame for each term and after about a megabyte. */
export function writeEntries(out: FrameWriter, write: EntriesToWrite, changes: Change[]): void {
  const { group, entries, commit, flags } = write;
  let at = 0;
  while (at < entries.length) {
    const head = entries[at];
    if (head === undefined) break;
    assertTerm(head.term);
    const { index: first, term } = head;
    const offset = out.length;
    const payload = out.begin({ kind: 'entries', flags, group, first, term, count: 0 });
    payload.varint(Math.min(commit, first - 1));
    const start = at;
    for (; at < entries.length; at++) {
      const entry = entries[at];
      if (entry === undefined || entry.term !== term) break;
      assert(entry.index === first + at - start, () => `entry ${entry.index} is out of order`);
      if (at > start && out.payloadBytes + entry.data.length > FRAME_PAYLOAD_BYTES_GOAL) break;
      encodeEntry(payload, entry);
    }
    const bytes = out.payloadBytes + FRAME_HEADER_BYTES;
    out.end(at - start);
    const last = first + at - start - 1;
    if ((flags & FRAME_COPIED) !== 0)
      changes.push({ kind: 'copied', group, first, last, bytes, offset });
    else changes.push({ kind: 'entries', group, first, last, bytes, offset, commit });
  }
}

/** Copies a frame from an older segment, with its payload unchanged. */
export function writeMoved(out: FrameWriter, { frame, payload }: MovedFrame): void {
  const { kind, group, first, term, count } = frame;
  out.begin({ kind, flags: frame.flags & FRAME_COPIED, group, first, term, count }).raw(payload);
  out.end();
}

/** Encodes the checkpoint frame that begins every segment. */
export function writeCheckpoint(out: FrameWriter, checkpoint: Checkpoint): void {
  encodeCheckpoint(out.begin(headerFields('checkpoint', NODE_FRAME)), checkpoint);
  out.end();
}

/**
 * Encodes a journal record that says how much of the journal has been synced to disk. The record
 * also holds `hints`, the commit indexes of the replication groups.
 */
export function writeDurableMark(out: FrameWriter, hints: readonly CommitHint[]): void {
  encodeCommitHints(out.begin(headerFields('durable-mark', NODE_FRAME)), hints);
  out.end();
}

function writeHardState(
  out: FrameWriter,
  write: { readonly group: GroupId; readonly hardState: HardState; readonly commit: Index },
): void {
  const { group, hardState, commit } = write;
  assertTerm(hardState.term);
  const name = { kind: 'hard-state' as const, flags: 0, group, first: 0, count: 0 };
  encodeHardState(out.begin({ ...name, term: hardState.term }), hardState.vote, commit);
  out.end();
}

function headerFields(
  kind: FrameKind,
  group: number,
): {
  readonly kind: FrameKind;
  readonly flags: number;
  readonly group: number;
  readonly first: number;
  readonly term: number;
  readonly count: number;
} {
  return { kind, flags: 0, group, first: 0, term: 0, count: 0 };
}
