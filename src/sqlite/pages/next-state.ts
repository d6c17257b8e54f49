/**
 * Changes `main.state` in two steps, between which a checkpoint commits. The first step takes all
 * the space, and leaves the old state valid. It ends with a durable `main.state.next`: either a
 * whole file, or only the head for an increment that is already durable in `main.state`. The second
 * step puts that file or head in place, and can be repeated after a crash.
 */

import type { DiskFile } from '../../base/disk/disk.ts';
import { readPart, sizeLeft } from '../../base/disk/read-part.ts';
import { synced, type Task } from '../../base/disk/task.ts';
import { equalBytes } from '../../base/pure/bytes.ts';
import { PAGE_BYTES } from './base-file.ts';
import { findEdits } from './byte-edits.ts';
import { PieceWriter } from './piece-writer.ts';
import type { StateDirectory } from './state-directory.ts';
import {
  encodeStateHead,
  hasIncrements,
  PEEKED_BYTES,
  STATE_HEAD_BYTES,
  type StateHead,
} from './state-head.ts';
import { encodeIncrement, lastSumIn, type StateIncrement } from './state-increments.ts';
import {
  APPENDED_VERSION,
  RECORD_BYTES,
  type StateMark,
  type StoredState,
  writeState,
} from './state-record.ts';

/** Even the smallest file has room for this many increments of a page each. */
const INCREMENTS_MIN = 4;

/** The present `main.state`, and the pages in which the next state differs from it. */
export interface AppendableState extends Pick<StateIncrement, 'pages'> {
  readonly head: StateHead;
  readonly mark: StateMark;
}

/** The first step. Returns the next head, or null for version 1. */
export function* prepareState(
  directory: StateDirectory,
  state: StoredState,
  present: AppendableState | null,
): Task<StateHead | null> {
  const file = directory.create('main.state.next');
  let head: StateHead | null;
  try {
    head = present === null ? null : yield* appendIncrement(directory, state, present);
    head ??= yield* writeWhole(directory, state, file);
    if (head !== null) file.write(encodeStateHead(head), 0);
    yield synced(file);
  } finally {
    file.close();
  }
  yield directory.synced();
  return head;
}

/** The second step. A whole file is durable only once the caller has synced the directory. */
export function* publishState(directory: StateDirectory, head: StateHead | null): Task<void> {
  if (!hasIncrements(head)) {
    if (directory.exists('main.state.next')) directory.rename('main.state.next', 'main.state');
    return;
  }
  // If the file was deleted meanwhile, the next checkpoint or the background check writes it anew.
  if (directory.exists('main.state')) {
    const file = directory.open('main.state');
    try {
      file.write(encodeStateHead(head), 0);
      yield synced(file);
    } finally {
      file.close();
    }
  }
  directory.remove(['main.state.next']);
}

/** Returns null if a whole file must be written instead. */
function* appendIncrement(
  directory: StateDirectory,
  state: StoredState,
  { head, mark, pages }: AppendableState,
): Task<StateHead | null> {
  const edits = yield* findEdits(mark.metadata, state.mark.metadata, directory.clock);
  const increment = encodeIncrement({ state, pages, edits }, head.sum);
  const next = {
    ...peekedOf(state.mark),
    baseEnd: head.baseEnd,
    end: head.end + increment.length,
    increments: head.increments + 1,
    sum: lastSumIn(increment),
  };
  if (isOvergrown(next, state) || !isInPlace(directory, head)) return null;
  const main = directory.open('main.state');
  try {
    main.write(increment, head.end);
    yield synced(main);
  } finally {
    main.close();
  }
  return next;
}

/**
 * A whole file is due when the increments have cost as much, each at least a page. So whole files
 * about double the bytes that are written, and increments those that are read.
 */
function isOvergrown({ end, increments }: StateHead, state: StoredState): boolean {
  const wholeBytes = wholeBytesOf(state);
  const spentBytes = Math.max(end - wholeBytes, increments * PAGE_BYTES);
  return spentBytes > Math.max(wholeBytes, INCREMENTS_MIN * PAGE_BYTES);
}

/** Whether `main.state` was neither deleted, cut nor replaced. */
function isInPlace(directory: StateDirectory, head: StateHead): boolean {
  const { disk } = directory;
  const path = directory.pathOf('main.state');
  const found = readPart(disk, path, { into: new Uint8Array(STATE_HEAD_BYTES), position: 0 });
  return equalBytes(found, encodeStateHead(head)) && sizeLeft(disk, path) >= head.end;
}

/** Writes all but the head. */
function* writeWhole(
  directory: StateDirectory,
  state: StoredState,
  file: DiskFile,
): Task<StateHead | null> {
  const wholeBytes = wholeBytesOf(state);
  if (!directory.takesIncrements(wholeBytes)) {
    const writer = new PieceWriter(file, directory.clock);
    yield* writeState(writer, state);
    yield* writer.flush();
    return null;
  }
  const writer = new PieceWriter(file, directory.clock, STATE_HEAD_BYTES);
  const record = yield* writeState(writer, state, APPENDED_VERSION);
  yield* writer.flush();
  const end = STATE_HEAD_BYTES + wholeBytes;
  return { ...peekedOf(state.mark), baseEnd: end, end, increments: 0, sum: lastSumIn(record) };
}

function wholeBytesOf({ mark, sums }: StoredState): number {
  return 4 * sums.pageCount + mark.metadata.length + RECORD_BYTES;
}

function peekedOf({ index, metadata }: StateMark): Pick<StateHead, 'index' | 'metadataStart'> {
  return { index, metadataStart: metadata.slice(0, PEEKED_BYTES) };
}
