/**
 * Encodes and decodes the payloads of journal records. A record is also called a frame
 * (docs/internals/formats.md). A decoder throws if a payload is malformed. The checksum has already
 * been verified at that point, so the cause is a version mismatch or a bug.
 */
import { assert } from '../../base/pure/assert.ts';
import { ByteReader, type ByteWriter } from '../../base/pure/bytes.ts';
import { QuorliteError } from '../../base/pure/errors.ts';
import type { GroupId } from '../../base/pure/ids.ts';
import { encodeConfig } from '../raft/config-codec.ts';
import type { Config } from '../raft/config.ts';
import type { SnapshotMark } from '../raft/effects.ts';
import type { Entry, EntryKind, HardState, Index } from '../raft/entry.ts';

const ENTRY_KINDS: readonly EntryKind[] = ['normal', 'config', 'noop'];
const CHECKPOINT_VERSION = 1;

const HAS_VOTE = 1;
const HAS_MARK = 2;
const IS_RECOVERING = 4;

/** The state that the journal stores for a group, apart from its entries. */
export interface GroupSummary {
  readonly group: GroupId;
  readonly hardState: HardState;
  readonly mark: SnapshotMark | null;
  readonly commit: Index;
  /** Index of the last log entry or, if the log is empty, of the snapshot that precedes it. */
  readonly last: Index;
  /** The reason why the group may have lost acknowledged entries, or null if it is intact. */
  readonly recovering: string | null;
}

/** The first record of each journal file. It holds the state needed to start replay there. */
export interface Checkpoint {
  /**
   * Sequence number of the last frame (journal record) to replay from older segment files. If those
   * files contain later frames, replay skips them, because crash recovery has copied them into this
   * segment.
   */
  readonly previousEnd: number;
  /**
   * The number of the segment file that precedes this one during replay, or 0 if there is none.
   * Recovery ignores any segment files that are numbered between the two.
   */
  readonly previousSegment: number;
  readonly groups: readonly GroupSummary[];
}

/** A commit index that a group is known to have reached. */
export interface CommitHint {
  readonly group: GroupId;
  readonly commit: Index;
}

/** Encodes one entry. Its index and term are stored in the frame header. */
export function encodeEntry(out: ByteWriter, entry: Entry): void {
  out.u8(ENTRY_KINDS.indexOf(entry.kind)).blob(entry.data);
}

/** Decodes the commit index and entries of a frame. Entry data are views into `payload`. */
export function decodeEntries(
  payload: Uint8Array,
  header: { readonly first: Index; readonly term: number; readonly count: number },
): { readonly commit: Index; readonly entries: Entry[] } {
  const reader = new ByteReader(payload);
  const commit = reader.varint();
  const entries: Entry[] = [];
  for (let at = 0; at < header.count && !reader.failed; at++) {
    const kind = ENTRY_KINDS[reader.u8()];
    if (kind === undefined) throw unreadable('entries');
    entries.push({ index: header.first + at, term: header.term, kind, data: reader.blob() });
  }
  finish(reader, 'entries');
  return { commit, entries };
}

/** Encodes the vote and the commit index. The term is stored in the frame header. */
export function encodeHardState(out: ByteWriter, vote: string | null, commit: Index): void {
  out.varint(commit).u8(vote === null ? 0 : HAS_VOTE);
  if (vote !== null) out.text(vote);
}

/** Decodes the vote and the commit index. Throws a `corrupt` error if the payload is malformed. */
export function decodeHardState(
  payload: Uint8Array,
  term: number,
): { readonly commit: Index; readonly hardState: HardState } {
  const reader = new ByteReader(payload);
  const commit = reader.varint();
  const vote = (reader.u8() & HAS_VOTE) === 0 ? null : reader.text();
  finish(reader, 'hard state');
  return { commit, hardState: { term, vote } };
}

/**
 * Encodes the cluster configuration of a snapshot. The snapshot's index and term are stored in the
 * frame header.
 */
export function encodeMark(out: ByteWriter, mark: SnapshotMark): void {
  out.blob(encodeConfig(mark.config));
}

/** Decodes a cluster configuration. Returns null if it is malformed. */
export type DecodeConfig = (bytes: Uint8Array) => Config | null;

/** Decodes a snapshot's index, term and cluster configuration from a frame. */
export function decodeMark(
  payload: Uint8Array,
  header: { readonly first: Index; readonly term: number },
  decode: DecodeConfig,
): SnapshotMark {
  const reader = new ByteReader(payload);
  const config = readConfig(reader, 'snapshot', decode);
  finish(reader, 'snapshot');
  return { index: header.first, term: header.term, config };
}

/** Encodes the reason why a group may have lost log entries. Pass null if its log is intact. */
export function encodeRecovering(out: ByteWriter, reason: string | null): void {
  out.text(reason ?? '');
}

/** Decodes the reason why a group may have lost log entries. Returns null if its log is intact. */
export function decodeRecovering(payload: Uint8Array): string | null {
  const reader = new ByteReader(payload);
  const reason = reader.text();
  finish(reader, 'recovering');
  return reason === '' ? null : reason;
}

/** Encodes a list of replication groups and the commit index of each, for a journal record. */
export function encodeCommitHints(out: ByteWriter, hints: readonly CommitHint[]): void {
  out.varint(hints.length);
  for (const { group, commit } of hints) out.varint(group).varint(commit);
}

/** Decodes a journal record that lists replication groups and the commit index of each. */
export function decodeCommitHints(payload: Uint8Array): CommitHint[] {
  const reader = new ByteReader(payload);
  const hints: CommitHint[] = [];
  for (let left = reader.varint(); left > 0 && !reader.failed; left--) {
    hints.push({ group: reader.varint(), commit: reader.varint() });
  }
  finish(reader, 'commit hints');
  return hints;
}

/** Encodes a checkpoint, which summarizes the state stored in all older journal files. */
export function encodeCheckpoint(out: ByteWriter, checkpoint: Checkpoint): void {
  const { previousEnd, previousSegment, groups } = checkpoint;
  out.u16(CHECKPOINT_VERSION).u53(previousEnd).u53(previousSegment).varint(groups.length);
  for (const summary of groups) encodeSummary(out, summary);
}

/** Decodes a checkpoint. Throws `wrong-version` if a newer quorlite wrote it. */
export function decodeCheckpoint(payload: Uint8Array, decode: DecodeConfig): Checkpoint {
  const reader = new ByteReader(payload);
  const version = reader.u16();
  if (version > CHECKPOINT_VERSION) {
    throw new QuorliteError(
      'wrong-version',
      `Cannot read the journal: checkpoint version ${version} requires a newer quorlite`,
    );
  }
  const previousEnd = reader.u53();
  const previousSegment = reader.u53();
  const groups: GroupSummary[] = [];
  for (let left = reader.varint(); left > 0 && !reader.failed; left--) {
    groups.push(decodeSummary(reader, decode));
  }
  finish(reader, 'checkpoint');
  return { previousEnd, previousSegment, groups };
}

function encodeSummary(out: ByteWriter, summary: GroupSummary): void {
  const { hardState, mark, recovering } = summary;
  const vote = hardState.vote === null ? 0 : HAS_VOTE;
  const marked = mark === null ? 0 : HAS_MARK;
  out.varint(summary.group).u8(vote | marked | (recovering === null ? 0 : IS_RECOVERING));
  out.varint(hardState.term).varint(summary.commit).varint(summary.last);
  if (hardState.vote !== null) out.text(hardState.vote);
  if (mark !== null) out.varint(mark.index).varint(mark.term).blob(encodeConfig(mark.config));
  if (recovering !== null) out.text(recovering);
}

function decodeSummary(reader: ByteReader, decode: DecodeConfig): GroupSummary {
  const group = reader.varint();
  const flags = reader.u8();
  const term = reader.varint();
  const commit = reader.varint();
  const last = reader.varint();
  const vote = (flags & HAS_VOTE) === 0 ? null : reader.text();
  const mark = (flags & HAS_MARK) === 0 ? null : readMark(reader, decode);
  const recovering = (flags & IS_RECOVERING) === 0 ? null : reader.text();
  return { group, hardState: { term, vote }, mark, commit, last, recovering };
}

function readMark(reader: ByteReader, decode: DecodeConfig): SnapshotMark {
  const index = reader.varint();
  const term = reader.varint();
  return { index, term, config: readConfig(reader, 'checkpoint', decode) };
}

function readConfig(reader: ByteReader, what: string, decode: DecodeConfig): Config {
  const config = decode(reader.blob());
  if (config === null) throw unreadable(what);
  return config;
}

function finish(reader: ByteReader, what: string): void {
  if (reader.failed || reader.left !== 0) throw unreadable(what);
}

function unreadable(what: string): QuorliteError {
  return new QuorliteError(
    'corrupt',
    `Cannot read a journal frame: its ${what} record is malformed`,
  );
}

/** Asserts that a term fits in the 32-bit field of a frame header. */
export function assertTerm(term: number): void {
  assert(term >= 0 && term <= 0xffffffff, () => `term ${term} does not fit in 32 bits`);
}
