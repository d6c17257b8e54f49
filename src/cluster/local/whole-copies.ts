/**
 * A folder's database names blobs, which stay with the volume. So a copy that leaves the volume, as
 * a backup, a fork or a client's replica, gets their bytes *inlined* in a temporary file.
 */

import { accountOf } from '../../base/disk/account.ts';
import { finished } from '../../base/disk/task.ts';
import { must } from '../../base/pure/assert.ts';
import { CleanupStack } from '../../base/pure/cleanup-stack.ts';
import { type ErrorCode, QuorliteError } from '../../base/pure/errors.ts';
import { hexadecimal } from '../../base/pure/prng.ts';
import type { BlobPin } from '../../database/blobs/pins.ts';
import { liveBlobsIn } from '../../database/blobs/rows.ts';
import type { VolumeBlobs } from '../../database/blobs/volume-blobs.ts';
import { Pace } from '../../database/history/pace.ts';
import { PageFile } from '../../database/history/page-file.ts';
import { rootPageOf } from '../../database/history/table-records.ts';
import type { UploadParts } from '../../database/load/upload.ts';
import type { BegunBackup } from '../../database/machine/copies.ts';
import type { PageUpdate } from '../../database/replicas/page-source.ts';
import type { PullRequest } from '../../database/replicas/pull.ts';
import type { DatabaseEngine } from '../../database/requests/no-data.ts';
import { filePieces } from '../../database/state/backup.ts';
import { failureOf } from '../../database/state/failure.ts';
import { DATABASE_BYTES_MAX } from '../../database/state/settings.ts';
import { type BaseFile, PAGE_BYTES } from '../../sqlite/pages/base-file.ts';
import { openCopy } from '../../sqlite/pages/copy.ts';
import { toPlain } from '../../sqlite/pages/first-page.ts';
import type { BackupContent } from '../../sqlite/request/backup.ts';

/** What inlining reads from. */
export interface InlineParts {
  readonly blobs: Pick<VolumeBlobs, 'read'>;
  readonly pace: Pace;
}

/** Turns the extents in a copy into blocks. Only a higher layer knows the tables of a folder. */
export type InlineExtents = (pages: PageFile, parts: InlineParts) => Promise<void>;

/** The blobs of a volume, with a pin from before the state that is copied. */
export interface PinnedBlobs {
  readonly blobs: VolumeBlobs;
  readonly pin: BlobPin;
}

/** Follows the revision of an inlined replica, with that replica's number of pages. */
const INLINED_REVISION = /\+(\d{1,9})$/;

/** Makes the whole copies of one node. Its methods throw a `QuorliteError`. */
export class WholeCopies {
  readonly #inline: InlineExtents | undefined;
  readonly #place: Omit<UploadParts, 'work'>;

  constructor(place: Omit<UploadParts, 'work'>, inline: InlineExtents | undefined) {
    this.#inline = inline;
    this.#place = place;
  }

  /** Begins a backup of a folder's database. */
  backup(
    blobs: VolumeBlobs,
    machine: Pick<DatabaseEngine, 'backup' | 'pinPages'>,
    content: BackupContent,
  ): BegunBackup {
    using stack = new CleanupStack();
    const source = machine.pinPages();
    stack.defer(() => source.release());
    if (!mayHaveExtents(source)) return machine.backup(content);
    const held = stack.move();
    const pin = held.use(blobs.pins.pin());
    const ending = new AbortController();
    const { signal } = ending;
    const pieces = async function* (this: WholeCopies): AsyncGenerator<Uint8Array> {
      signal.throwIfAborted();
      using pages = await this.#copy(source, { blobs, pin }, signal).finally(() => held.dispose());
      signal.throwIfAborted();
      pages.flush();
      const file = { path: pages.path, bytes: pages.pageCount * PAGE_BYTES };
      const backup = machine.backup(content, file);
      signal.addEventListener('abort', backup.end);
      yield* backup.pieces;
    };
    const end = (): void => {
      ending.abort(new QuorliteError('timeout', 'The backup was cancelled'));
      held.dispose();
    };
    return { index: source.version, pieces: pieces.call(this), end };
  }

  /** Answers a replica of a folder's database. An inlined one gets all pages after any change. */
  async pull(
    blobs: VolumeBlobs,
    request: PullRequest,
    pull: (request: PullRequest) => Promise<PageUpdate>,
  ): Promise<PageUpdate> {
    const { revision, caller } = request;
    const [, inlinedPages] = INLINED_REVISION.exec(revision) ?? [];
    const update = await pull({ ...request, revision: revision.replace(INLINED_REVISION, '') });
    if (update.pages?.length === 0)
      return { ...update, revision, pageCount: Number(inlinedPages ?? update.pageCount) };
    using stack = new CleanupStack();
    stack.defer(update.release);
    if (!mayHaveExtents(update)) {
      stack.move();
      return inlinedPages === undefined ? update : { ...update, pages: null };
    }
    const pin = stack.use(blobs.pins.pin());
    const leaving = new AbortController();
    caller?.onDisconnect(() => leaving.abort(new QuorliteError('moved', 'the client has left')));
    const pages = await this.#copy(update, { blobs, pin }, leaving.signal);
    return {
      revision: `${update.revision}+${pages.pageCount}`,
      pageCount: pages.pageCount,
      pages: null,
      read: (page, into, at) => {
        pages.read(page, into, at);
        if (page === 1) toPlain(into.subarray(at), true);
      },
      release: () => pages[Symbol.dispose](),
    };
  }

  /** Replaces the snapshot file of a fork by a whole one. */
  async rewrite(pinned: PinnedBlobs, path: string, signal: AbortSignal): Promise<void> {
    const { disk, clock } = this.#place;
    const copy = await finished(openCopy({ disk, clock, path }));
    using opened = new CleanupStack();
    opened.defer(() => copy.file.close());
    if (!mayHaveExtents(copy.pages)) return;
    using pages = await this.#copy(copy.pages, pinned, signal);
    opened.dispose();
    disk.remove(path);
    await pages.publish({ disk, clock, path }, copy.mark);
  }

  async #copy(
    source: BaseFile,
    { blobs, pin }: PinnedBlobs,
    signal: AbortSignal,
  ): Promise<PageFile> {
    const { disk, directory, random, clock } = this.#place;
    const inline = must(this.#inline, () => 'The node cannot inline blobs');
    const pace = new Pace(clock, signal);
    await pin.keepOnly(liveBlobsIn(source), pace);
    const bytes = await inlinedBytesOf(source, pace);
    using room = accountOf(disk).reserve(directory, bytes, 'copy');
    const path = `${directory}/upload-${hexadecimal(random, 16)}-whole.tmp`;
    const pages = new PageFile(disk, path, room);
    try {
      for (const piece of filePieces(source, { format: 'delete' })) {
        pages.fill(pages.pageCount + 1, piece);
        pages.pageCount += piece.length / PAGE_BYTES;
        if (pace.isDue) await pace.pause();
        signal.throwIfAborted();
      }
      await inline(pages, { blobs, pace });
      return pages;
    } catch (error) {
      pages[Symbol.dispose]();
      throw failureOf(error);
    }
  }
}

/** Whether a folder's database has the format with blobs. */
export function mayHaveExtents(pages: BaseFile): boolean {
  return ['extent', 'blob', 'volume'].every((table) => rootPageOf(pages, table) !== null);
}

/** Returns about the size of a whole copy. @throws {QuorliteError} `too-large` */
export async function inlinedBytesOf(pages: BaseFile, pace: Pace): Promise<number> {
  let bytes = pages.pageCount * PAGE_BYTES;
  for (const { live } of liveBlobsIn(pages)) {
    bytes += live;
    checkInlinedBytes(bytes);
    if (pace.isDue) await pace.pause();
  }
  return bytes;
}

/** @throws {QuorliteError} `too-large` if no cluster could load a whole copy of this size */
export function checkInlinedBytes(bytes: number): void {
  if (bytes > DATABASE_BYTES_MAX)
    throw notInlined('too-large', `they exceed its limit of ${DATABASE_BYTES_MAX} bytes`);
}

/** Returns the refusal of a whole copy. */
export function notInlined(code: ErrorCode, reason: string): QuorliteError {
  const text = `Cannot copy the files of the volume into one database: ${reason}`;
  return new QuorliteError(code, `${text}. Use "quorlite volume export" instead`);
}
