/**
 * Reads `main.state` in both of its versions. Version 2 has a head, a complete state, and an
 * *increment* with the changes of each later checkpoint. docs/internals/state.md has the rules.
 */

import { checksum } from '../../base/disk/crc.ts';
import type { DiskFile } from '../../base/disk/disk.ts';
import { pause, type Task } from '../../base/disk/task.ts';
import { ByteReader, ByteWriter } from '../../base/pure/bytes.ts';
import type { Clock } from '../../base/pure/clock.ts';
import { EditedBytes } from './byte-edits.ts';
import type { PageSums } from './page-sums.ts';
import { decodeStateHead, PEEKED_BYTES, STATE_HEAD_BYTES, type StateHead } from './state-head.ts';
import {
  APPENDED_VERSION,
  damagedState,
  decodeStateRecord,
  encodeStateRecord,
  readState,
  readStateBytes,
  RECORD_BYTES,
  type StoredState,
  WHOLE_VERSION,
} from './state-record.ts';

const INCREMENTS_PER_TURN = 64;

/** The content of `main.state`. `head` is null in version 1. */
export interface StateFileContent extends StoredState {
  readonly head: StateHead | null;
}

/** What leads from the previous checkpoint to `state`. */
export interface StateIncrement {
  readonly state: StoredState;
  /** The pages that are new or may have changed, ascending. */
  readonly pages: readonly number[];
  /** The result of `findEdits` for the metadata. */
  readonly edits: Uint8Array;
}

/** Encodes the increment that follows the record with the checksum `previousSum`. */
export function encodeIncrement(increment: StateIncrement, previousSum: number): Uint8Array {
  const { state, pages, edits } = increment;
  const writer = new ByteWriter().u32(0).blob(edits);
  let previous = 0;
  for (const page of pages) {
    writer.varint(page - previous).u32(state.sums.get(page));
    previous = page;
  }
  writer.patchU32(0, writer.length);
  const sum = checksum(writer.view(), previousSum);
  return writer.raw(encodeStateRecord(state, { sum, version: APPENDED_VERSION })).view();
}

/** Returns the checksum in the record with which `bytes` end. */
export function lastSumIn(bytes: Uint8Array): number {
  return new ByteReader(bytes, bytes.length - RECORD_BYTES).u32();
}

/** Returns null if the file begins with no intact head. @throws {QuorliteError} `corrupt` */
export function readStateHead(file: DiskFile): StateHead | null {
  return decodeStateHead(readStateBytes(file, new Uint8Array(STATE_HEAD_BYTES), 0));
}

/**
 * Reads and checks `main.state`. A checkpoint may append to it meanwhile.
 *
 * @throws {QuorliteError} `corrupt`, `wrong-version`
 */
export function* readStateFile(file: DiskFile, clock: Clock): Task<StateFileContent> {
  const head = readStateHead(file);
  if (head !== null) return yield* readStateUpTo(file, head, clock);
  return { ...(yield* readState(file, clock, { hasPages: false })), head };
}

/** Like `readStateFile`, as if the file began with `head`. */
export function* readStateUpTo(
  file: DiskFile,
  head: StateHead,
  clock: Clock,
): Task<StateFileContent> {
  const base: Pick<DiskFile, 'read' | 'size'> = {
    size: () => head.baseEnd - STATE_HEAD_BYTES,
    read: (into, position) => file.read(into, STATE_HEAD_BYTES + position),
  };
  const form = { hasPages: false, version: APPENDED_VERSION };
  const { mark, sums } = yield* readState(base, clock, form);
  const metadata = new EditedBytes(mark.metadata);
  let record = readStateBytes(file, new Uint8Array(RECORD_BYTES), head.baseEnd - RECORD_BYTES);
  for (let at = head.baseEnd, count = 1; at < head.end; count++) {
    const length = new ByteReader(readStateBytes(file, new Uint8Array(4), at)).u32();
    if (at + length + RECORD_BYTES > head.end) throw damagedState('an increment is too long');
    const changes = readStateBytes(file, new Uint8Array(length), at);
    const sum = checksum(changes, lastSumIn(record));
    record = readStateBytes(file, new Uint8Array(RECORD_BYTES), at + length);
    if (checksum(record.subarray(4), sum) !== lastSumIn(record))
      throw damagedState('an increment does not match its checksum');
    applyIncrement(changes, sums, metadata);
    at += length + RECORD_BYTES;
    if (count % INCREMENTS_PER_TURN === 0) yield pause(clock);
  }
  if (lastSumIn(record) !== head.sum) throw damagedState('the file does not match its head');
  const { index, digest, pageCount, firstPage } = decodeStateRecord(record, APPENDED_VERSION);
  sums.pageCount = pageCount;
  sums.firstPage = firstPage;
  return { mark: { index, digest, metadata: metadata.join() }, sums, head };
}

/** Reads a few bytes of `main.state`, and may miss damage. @throws as `readStateFile` */
export function peekStateFile(file: DiskFile): Pick<StateHead, 'index' | 'metadataStart'> {
  const head = readStateHead(file);
  if (head !== null) return head;
  const recordAt = file.size() - RECORD_BYTES;
  const record = readStateBytes(file, new Uint8Array(RECORD_BYTES), recordAt);
  const { index, metadataBytes } = decodeStateRecord(record, WHOLE_VERSION);
  const start = new Uint8Array(Math.min(metadataBytes, PEEKED_BYTES));
  return { index, metadataStart: readStateBytes(file, start, recordAt - metadataBytes) };
}

function applyIncrement(changes: Uint8Array, sums: PageSums, metadata: EditedBytes): void {
  const reader = new ByteReader(changes, 4);
  metadata.apply(reader.blob());
  for (let page = 0; reader.left > 0 && !reader.failed;) {
    page += reader.varint();
    sums.set(page, reader.u32());
  }
}
