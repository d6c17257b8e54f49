/**
 * Decides which writes of a tenure go to blobs, and to which.
 *
 * A blob costs each node a sync of its own, so only a *stream* gets one: writes that follow each
 * other in a file, unless each is synced. The length of the stream decides, and not that of a
 * write, because a slow upload arrives as a few KiB for each transaction.
 */

import {
  BLOB_BYTES_MAX,
  type BlobId,
  blobIdOf,
  type BlobPiece,
  type BlobRef,
  emptyBlob,
  pieceAfter,
} from '../../database/blobs/format.ts';
import type { InodeNumber } from '../core/protocol.ts';
import type { ContentStep, WriteRun } from './content-steps.ts';
import type { ExtentChange } from './extents.ts';

/** Where new bytes go. Only a lack of room overrides the size of their stream. */
export type Placement = 'by size' | 'blocks' | 'blobs';

/** What a transaction does with blobs. */
export interface BlobPlan {
  readonly inBlobs: ReadonlySet<WriteRun>;
  readonly pieces: readonly (BlobPiece & { readonly ino: InodeNumber })[];
  readonly extents: readonly ExtentChange[];
}

/** What is known of a file that this tenure has written lately. */
interface WrittenFile {
  /** Where its stream has begun, and where it goes on. */
  streamStart: number;
  streamEnd: number;
  /** How many of its last runs were synced. */
  syncs: number;
  /** The blob to which it appends. */
  open: OpenBlob | null;
}

interface OpenBlob {
  readonly ino: InodeNumber;
  /** The blob before the transaction that is being planned. */
  ref: BlobRef;
  /** What that transaction appends, and the length after it. */
  contents: Uint8Array[];
  length: number;
  /** Where the file has the blob's last byte. While it does, the blob is not dead. */
  lastPosition: number;
}

/** A shorter stream stays in the metadata database. */
export const STREAM_BYTES_MIN = 131_072;

/** So many syncs in a row end a stream. A single one may be that of another file. */
const SYNCS_MAX = 3;

/** So many files can be written at a time. Any further one begins a new stream and a new blob. */
const FILES_MAX = 4096;

/** So many files are forgotten together, because a map is slow to find its first key again. */
const SPARE_FILES = 64;

/** The plans must be committed in their order, and none may be left out. */
export class BlobWriter {
  /** Inodes from this number on were made in this tenure. */
  firstNewIno: InodeNumber = Infinity;
  /** A replaceable source of the placement. */
  placement: () => Placement = () => 'by size';
  readonly #token: string;
  readonly #isStored: (ref: BlobRef) => boolean;
  readonly #files = new Map<InodeNumber, WrittenFile>();
  /** The new inodes that may have extents. Writes to the others need no look at those. */
  readonly #withExtents = new Set<InodeNumber>();
  #blobs = 0;

  /** Numbers of tenures and of inodes can repeat after a restore, so a random token names blobs. */
  constructor(token: string, isStored: (ref: BlobRef) => boolean) {
    this.#isStored = isStored;
    this.#token = token;
  }

  plan(steps: readonly ContentStep[]): BlobPlan {
    const inBlobs = new Set<WriteRun>();
    const extents: ExtentChange[] = [];
    const appended = new Set<OpenBlob>();
    const placement = steps.length === 0 ? 'by size' : this.placement();
    for (const step of steps) {
      if (step.kind === 'cut') {
        extents.push(...this.#uncover(step.ino, { start: step.size, stop: step.oldSize }));
        if (step.size === 0) this.#forget(step.ino);
      } else if (this.#isStream(step, placement)) {
        inBlobs.add(step);
        extents.push(...this.#append(step, appended));
      } else extents.push(...this.#uncover(step.ino, step));
    }
    return { inBlobs, extents, pieces: [...appended].map(takePiece) };
  }

  /** Appends nothing more to a blob. */
  close(ino: InodeNumber, id: BlobId): void {
    const file = this.#files.get(ino);
    if (file?.open?.ref.id === id) file.open = null;
  }

  #isStream({ ino, start, stop, manner }: WriteRun, placement: Placement): boolean {
    if (manner === 'moved') return true;
    const file = this.#fileOf(ino);
    if (start !== file.streamEnd) file.streamStart = start;
    const isStream = stop - file.streamStart >= STREAM_BYTES_MIN;
    file.streamEnd = stop;
    file.syncs = manner === 'synced' ? file.syncs + 1 : 0;
    if (file.syncs >= SYNCS_MAX) file.streamStart = stop;
    return placement === 'by size' ? isStream : placement === 'blobs';
  }

  #append({ ino, start, pieces }: WriteRun, appended: Set<OpenBlob>): ExtentChange[] {
    const file = this.#fileOf(ino);
    const extents = new Map<OpenBlob, { readonly start: number; readonly offset: number }>();
    let position = start;
    this.#withExtents.add(ino);
    // A blob that the disk has lost could never be confirmed again.
    if (file.open !== null && !this.#isStored(file.open.ref)) file.open = null;
    for (const content of pieces) {
      if (file.open === null || file.open.length + content.length > BLOB_BYTES_MAX) {
        const ref = emptyBlob(blobIdOf(this.#token, this.#blobs++));
        file.open = { ino, ref, contents: [], length: 0, lastPosition: position };
      }
      const { open } = file;
      if (!extents.has(open)) extents.set(open, { start: position, offset: open.length });
      position += content.length;
      open.contents.push(content);
      open.length += content.length;
      open.lastPosition = position - 1;
      appended.add(open);
    }
    return [...extents].map(([open, extent]) => [
      ino,
      extent.start,
      open.lastPosition + 1,
      open.ref.id,
      extent.offset,
    ]);
  }

  #uncover(ino: InodeNumber, { start, stop }: Pick<WriteRun, 'start' | 'stop'>): ExtentChange[] {
    const open = this.#files.get(ino)?.open ?? null;
    // A dead blob may be deleted at any time, so nothing may be appended to one.
    if (open !== null && start <= open.lastPosition && open.lastPosition < stop)
      this.close(ino, open.ref.id);
    const mayHaveExtents = ino < this.firstNewIno || this.#withExtents.has(ino);
    return mayHaveExtents && start < stop ? [[ino, start, stop, null, 0]] : [];
  }

  #forget(ino: InodeNumber): void {
    this.#files.delete(ino);
    this.#withExtents.delete(ino);
  }

  #fileOf(ino: InodeNumber): WrittenFile {
    const file = this.#files.get(ino) ?? { streamStart: 0, streamEnd: 0, syncs: 0, open: null };
    this.#files.delete(ino);
    if (this.#files.size === FILES_MAX + SPARE_FILES)
      for (const oldest of this.#files.keys().take(SPARE_FILES)) this.#files.delete(oldest);
    this.#files.set(ino, file);
    return file;
  }
}

function takePiece(open: OpenBlob): BlobPlan['pieces'][number] {
  const piece = pieceAfter(open.ref, open.contents);
  open.ref = piece.ref;
  open.contents = [];
  return { ...piece, ino: open.ino };
}
