/**
 * The history of row changes is stored in files named `changes-INDEX.log`. Each file is a sequence
 * of blocks with this layout (little endian; u53 is a JavaScript safe integer in eight bytes):
 *
 *     u32    magic            "QLC1"
 *     u32    payload bytes
 *     u53    after            the block has all changes after this log index ...
 *     u53    through          ... up to and including this log index
 *     u53    clock            time of the newest change, in milliseconds since 1970
 *     u32    checksum         of the payload
 *     u32    checksum         of the 36 bytes before
 *     payload                 records (record.ts)
 *
 * A crash can leave the last block incomplete. Discarding that block is safe, because its changes
 * are recovered from the replicated log.
 */

import { checksum } from '../../base/disk/crc.ts';
import type { Disk, DiskFile } from '../../base/disk/disk.ts';
import { readPart, sizeLeft } from '../../base/disk/read-part.ts';
import { directorySynced, pause, synced, type Task } from '../../base/disk/task.ts';
import { ByteReader, ByteWriter } from '../../base/pure/bytes.ts';
import type { Clock } from '../../base/pure/clock.ts';
import type { Index } from '../../replication/raft/entry.ts';
import { type ChangeRecord, encodeRecords, readRecords } from './record.ts';

const MAGIC = 0x31434c51;
const HEADER_BYTES = 40;
const CHECKED_BYTES = 36;
const FILE_BYTES = 16_777_216;

/** A small history is spread over this many files, so that pruning removes only a part of it. */
const FILES_LEAST = 4;

const NAME = /^changes-(\d{16})\.log$/;

/** The location and header fields of a block in a history file. */
interface Block {
  readonly path: string;
  readonly position: number;
  readonly length: number;
  readonly crc: number;
  readonly after: Index;
  readonly through: Index;
  readonly clockMs: number;
}

/** The change records of a contiguous range of log entries. */
export interface HistoryPart {
  readonly records: readonly ChangeRecord[];
  /** The part includes all changes up to this log index. */
  readonly through: Index;
}

/** The changes of one block, with the time by which they expire. @internal */
export interface StoredPart extends HistoryPart {
  readonly clockMs: number;
}

/** One file: it has the changes after `from`, up to `to`. @internal */
export interface ChangeFileSummary {
  readonly from: Index;
  readonly to: Index;
  readonly bytes: number;
  readonly clockMs: number;
}

/** The storage location of a change history. @internal */
export interface HistoryPlace {
  readonly disk: Disk;
  readonly clock: Clock;
  /** The directory, which must exist. */
  readonly path: string;
}

/**
 * The history files of one database. Their blocks cover a contiguous range of the log.
 * @internal
 */
export class ChangeFiles {
  readonly #place: HistoryPlace;
  #blocks: Block[] = [];

  /**
   * Scans the files. Their owner deletes those before a gap, and disregards a damaged last block.
   * That block stays in its file, so a reader of moved files must know at which entry they `end`.
   *
   * @throws {QuorliteError} `disk`
   */
  constructor(place: HistoryPlace, role: 'owner' | 'reader' = 'owner', end: Index = Infinity) {
    this.#place = place;
    for (const name of place.disk.list(place.path)) {
      if (!NAME.test(name)) continue;
      const found = blocksOf(place.disk, `${place.path}/${name}`).filter(
        ({ after }) => after < end,
      );
      const isNext = found[0]?.after === this.#blocks.at(-1)?.through;
      // A crash can leave a new file without a block, which is no gap.
      if (found.length === 0) continue;
      if (!isNext && role === 'owner') this.clear();
      if (!isNext) this.#blocks = [];
      this.#blocks.push(...found);
    }
    const last = this.#blocks.at(-1);
    if (role === 'owner' && last !== undefined && this.#read(last) === null) this.#blocks.pop();
  }

  /** The log index after which the stored changes start; null if there are no blocks. */
  get after(): Index | null {
    return this.#blocks[0]?.after ?? null;
  }

  get through(): Index | null {
    return this.#blocks.at(-1)?.through ?? null;
  }

  /** The size of the stored changes. */
  get bytes(): number {
    return this.#blocks.reduce((sum, { length }) => sum + length, 0);
  }

  get summaries(): ChangeFileSummary[] {
    const files = new Map<string, ChangeFileSummary>();
    for (const { path, after, through, length, clockMs } of this.#blocks) {
      const { from, bytes } = files.get(path) ?? { from: after, bytes: 0 };
      files.set(path, { from, to: through, bytes: bytes + length, clockMs });
    }
    return [...files.values()];
  }

  /**
   * Returns the next change records after log index `index`, reading only one block. The list of
   * records can be empty. Returns null if that block is damaged or does not exist.
   */
  readAfter(index: Index): StoredPart | null {
    const block = this.#blocks.find(({ through }) => through > index);
    const records = block === undefined ? null : this.#read(block);
    if (block === undefined || records === null) return null;
    return {
      records: records.filter((record) => record.index > index),
      through: block.through,
      clockMs: block.clockMs,
    };
  }

  /**
   * Appends a block with the changes after log index `after`. Syncs the file if it is now full, or
   * if `isLast` says that the caller has no more blocks to append. A block that continues a
   * transaction never begins a file, because `prune` would then remove a part of that transaction.
   */
  *append(
    { records, through }: HistoryPart,
    after: Index,
    how: { readonly isLast: boolean; readonly isInTransaction: boolean; readonly maxBytes: number },
  ): Task<void> {
    const { isLast, isInTransaction, maxBytes } = how;
    const fileBytes = Math.min(FILE_BYTES, maxBytes / FILES_LEAST);
    const { disk, clock, path: directory } = this.#place;
    const last = this.#blocks.at(-1);
    const end = last === undefined ? 0 : last.position + HEADER_BYTES + last.length;
    const isNew =
      last === undefined || (end >= fileBytes && !isInTransaction && records.length > 0);
    const path = isNew ? changeFilePath(directory, after) : last.path;
    const position = isNew ? 0 : end;
    const payload = encodeRecords(records);
    const { length } = payload;
    const crc = checksum(payload);
    const clockMs = records.at(-1)?.clockMs ?? last?.clockMs ?? Math.floor(clock.calendar());
    const header = encodeHeader({ length, crc, after, through, clockMs });
    // If the new file already exists, it is left over from a write that failed, so remove it.
    if (isNew && disk.exists(path)) disk.remove(path);
    // If the file has disappeared, the background check fetches its earlier blocks again.
    const file = disk.open(path, disk.exists(path) ? 'existing' : 'create');
    try {
      file.write(payload, position + HEADER_BYTES);
      file.write(header, position);
      this.#blocks.push({ path, position, length, crc, after, through, clockMs });
      const isFull = position + HEADER_BYTES + length >= fileBytes;
      yield isLast || isFull ? synced(file) : pause(clock);
    } finally {
      file.close();
    }
    if (isNew) yield directorySynced(disk, directory);
  }

  /**
   * Removes the oldest files until the rest fit in `maxBytes`, but not the newest one. Also removes
   * files whose newest change `isOld`.
   */
  prune(maxBytes: number, isOld: (stampMs: number) => boolean): void {
    let { bytes } = this;
    while (this.#blocks.length > 0) {
      const path = this.#blocks[0]?.path;
      const oldest = this.#blocks.filter((block) => block.path === path);
      const fits = bytes <= maxBytes || oldest.length === this.#blocks.length;
      if (fits && !isOld(oldest.at(-1)?.clockMs ?? 0)) return;
      bytes -= oldest.reduce((sum, { length }) => sum + length, 0);
      this.#blocks = this.#blocks.slice(oldest.length);
      this.#remove(path ?? '');
    }
  }

  /** Moves the files to another directory, which must exist. This object is then empty. */
  moveTo(directory: string): void {
    for (const path of new Set(this.#blocks.map((block) => block.path)))
      this.#place.disk.rename(path, directory + path.slice(this.#place.path.length));
    this.#blocks = [];
  }

  /** Removes all history files. */
  clear(): void {
    for (const path of new Set(this.#blocks.map((block) => block.path))) this.#remove(path);
    this.#blocks = [];
  }

  /** Scans a file again, after it was replaced by one with the same changes. */
  reload(path: string): void {
    const others = this.#blocks.filter((block) => block.path !== path);
    const all = [...others, ...blocksOf(this.#place.disk, path)];
    this.#blocks = all.sort((a, b) => a.after - b.after);
  }

  #remove(path: string): void {
    if (this.#place.disk.exists(path)) this.#place.disk.remove(path);
  }

  #read({ path, position, length, crc }: Block): ChangeRecord[] | null {
    if (!this.#place.disk.exists(path)) return null;
    const payload = new Uint8Array(length);
    const file = this.#place.disk.open(path, 'existing');
    try {
      file.read(payload, position + HEADER_BYTES);
    } finally {
      file.close();
    }
    if (checksum(payload) !== crc) return null;
    const reader = new ByteReader(payload);
    const records = readRecords(reader);
    return reader.failed ? null : records;
  }
}

/** Returns the path of the file whose changes begin after that index. @internal */
export function changeFilePath(directory: string, after: Index): string {
  return `${directory}/changes-${String(after).padStart(16, '0')}.log`;
}

/** Returns the index after which each file in a directory begins, ascending. @internal */
export function changeFileStarts(disk: Disk, directory: string): Index[] {
  const names = disk.exists(directory) ? disk.list(directory) : [];
  return names.flatMap((name) => NAME.exec(name)?.[1] ?? []).map(Number);
}

/** Reads the blocks of a file, and yields each up to the first that is damaged. @internal */
export function* checkChangeFile(
  disk: Disk,
  { path, from }: { readonly path: string; readonly from: Index },
): Generator<{ readonly through: Index; readonly bytes: number; readonly isLast: boolean }> {
  const read: DiskFile['read'] = (into, position) =>
    readPart(disk, path, { into, position }).length;
  const size = sizeLeft(disk, path);
  let through = from;
  for (let position = 0; position < size;) {
    const block = readHeader({ read }, path, position);
    if (block?.after !== through) return;
    const payload = new Uint8Array(block.length);
    const bytes = read(payload, position + HEADER_BYTES);
    if (bytes < block.length || checksum(payload) !== block.crc) return;
    through = block.through;
    position += HEADER_BYTES + bytes;
    yield { through, bytes, isLast: position === size };
  }
}

/** Encodes the block with the changes after log index `after`. @internal */
export function encodeChangeBlock(
  { records, through, clockMs }: StoredPart,
  after: Index,
): Uint8Array {
  const payload = encodeRecords(records);
  const fields = { length: payload.length, crc: checksum(payload), after, through, clockMs };
  return Buffer.concat([encodeHeader(fields), payload]);
}

function encodeHeader({
  length,
  crc,
  after,
  through,
  clockMs,
}: Omit<Block, 'path' | 'position'>): Uint8Array {
  const header = new ByteWriter(HEADER_BYTES).u32(MAGIC).u32(length);
  return header.u53(after).u53(through).u53(clockMs).u32(crc).u32(checksum(header.view())).view();
}

/** Lists the blocks of a file, stopping at the first incomplete one. */
function blocksOf(disk: Disk, path: string): Block[] {
  const blocks: Block[] = [];
  const file = disk.open(path, 'existing');
  try {
    const size = file.size();
    for (let position = 0; position + HEADER_BYTES <= size;) {
      const block = readHeader(file, path, position);
      const last = blocks.at(-1);
      const isNext = last === undefined || last.through === block?.after;
      if (block === null || !isNext || position + HEADER_BYTES + block.length > size) break;
      blocks.push(block);
      position += HEADER_BYTES + block.length;
    }
  } finally {
    file.close();
  }
  return blocks;
}

function readHeader(file: Pick<DiskFile, 'read'>, path: string, position: number): Block | null {
  const header = new Uint8Array(HEADER_BYTES);
  file.read(header, position);
  const reader = new ByteReader(header);
  const [magic, length] = [reader.u32(), reader.u32()];
  const [after, through, clockMs] = [reader.u53(), reader.u53(), reader.u53()];
  const [crc, check] = [reader.u32(), reader.u32()];
  const isRight = magic === MAGIC && check === checksum(header.subarray(0, CHECKED_BYTES));
  if (reader.failed || !isRight) return null;
  return { path, position, length, crc, after, through, clockMs };
}
