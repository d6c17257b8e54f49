/**
 * Serves an ordinary SQLite file to a driver that only reads it. If another connection moves the
 * file in, this one follows to its database, so it never reads the file that was set aside.
 */

import fs from 'node:fs';

import { must } from '../../base/pure/assert.ts';
import { WaitingCaller } from '../../base/pure/caller.ts';
import { QuorliteError } from '../../base/pure/errors.ts';
import { Upload, type UploadParts } from '../../database/load/upload.ts';
import type { PageView } from '../../database/pages/page-connection.ts';
import type { DriverConnection } from '../../server/driver/client.ts';
import { FILE_HEADER_BYTES, readFileHeader } from '../../sqlite/load/file-header.ts';
import { type PinFile, readUserFile } from '../../sqlite/load/user-file.ts';
import { PAGE_BYTES } from '../../sqlite/pages/base-file.ts';
import type { ChecksumBlock, StalePages } from '../../sqlite/pages/direct-reader.ts';
import { toPlain } from '../../sqlite/pages/first-page.ts';
import { stampOf } from './local-files.ts';

/** An open file with pages that a driver can use. */
interface Pages {
  readonly descriptor: number;
  readonly pageCount: number;
  readonly writtenMs: number;
  /** The stamp of the application's file when it had this content. */
  readonly stamp: string | null;
}

/** Where page 1 has the number of pages. Very old versions of SQLite left that out. */
const PAGE_COUNT_AT = 28;

/** One read-only connection. Its client makes one call at a time. */
export class LocalReader implements DriverConnection {
  readonly isLockedOut = false;
  readonly #path: string;
  readonly #pin: PinFile;
  readonly #uploads: UploadParts;
  readonly #findDatabase: () => Promise<DriverConnection | null>;
  #pages: Pages | null = null;
  #database: DriverConnection | null = null;

  /** `findDatabase` connects to the database that the path has by now, if it has one. */
  constructor(
    { path, pin }: { readonly path: string; readonly pin: PinFile },
    uploads: UploadParts,
    findDatabase: () => Promise<DriverConnection | null>,
  ) {
    this.#path = path;
    this.#pin = pin;
    this.#uploads = uploads;
    this.#findDatabase = findDatabase;
  }

  get isOutdated(): boolean {
    return this.#database?.isOutdated ?? false;
  }

  async begin(timeoutMs: number): Promise<PageView> {
    if (this.#database !== null) return await this.#database.begin(timeoutMs);
    const stamp = stampOf(this.#path);
    // A deleted file stays readable, as on a disk.
    if (this.#pages !== null && (stamp === null || stamp === this.#pages.stamp))
      return viewOf(this.#pages, 'same');
    this.close();
    const database = await this.#findDatabase();
    if (database === null) {
      this.#pages = await this.#open(stamp);
      return viewOf(this.#pages, 'replaced');
    }
    const view = await database.begin(timeoutMs);
    this.#database = database;
    return { ...view, content: 'replaced' };
  }

  read(first: number, count: number): Uint8Array {
    if (this.#database !== null) return this.#database.read(first, count);
    const { descriptor, pageCount, writtenMs } = must(this.#pages, () => 'No read has begun');
    const bytes = Buffer.alloc(count * PAGE_BYTES);
    fs.readSync(descriptor, bytes, 0, bytes.length, (first - 1) * PAGE_BYTES);
    if (fs.fstatSync(descriptor).mtimeMs !== writtenMs)
      throw new QuorliteError('unavailable', `another program wrote ${this.#path} during the read`);
    if (first === 1) {
      toPlain(bytes, false);
      bytes.writeUInt32BE(pageCount, PAGE_COUNT_AT);
    }
    return bytes;
  }

  block(number: number): ChecksumBlock | null {
    return this.#database?.block(number) ?? null;
  }

  takeStalePages(): StalePages {
    return this.#database?.takeStalePages() ?? 'all';
  }

  lock(): never {
    throw new QuorliteError('invalid-request', `${this.#path} is open for reading only`);
  }

  write(): never {
    return this.lock();
  }

  unlock(): void {}

  release(): void {
    this.#database?.release();
  }

  close(): void {
    if (this.#pages !== null) fs.closeSync(this.#pages.descriptor);
    this.#pages = null;
  }

  /** Opens the file, or a converted copy if it has a journal or another format of pages. */
  async #open(stamp: string | null): Promise<Pages> {
    const path = this.#path;
    const hasJournal = ['-wal', '-journal'].some((ending) => stampOf(path + ending) !== null);
    using pinned = this.#pin(path);
    const own = hasJournal ? null : openPages(pinned.path, stamp);
    if (own !== null) return own;
    const options = { maxBytes: 0, convertsFts: false, caller: new WaitingCaller() };
    using upload = new Upload(this.#uploads, options);
    await upload.receive(readUserFile(path, this.#pin));
    await upload.stage();
    return must(openPages(upload.result, stamp), () => `${path} was not converted`);
  }
}

/** Returns null if a driver cannot use the pages as they are. */
function openPages(path: Buffer | string, stamp: string | null): Pages | null {
  const descriptor = fs.openSync(path, 'r');
  const { size, mtimeMs: writtenMs } = fs.fstatSync(descriptor);
  const head = Buffer.alloc(FILE_HEADER_BYTES);
  fs.readSync(descriptor, head);
  const header = readFileHeader(head);
  const pageCount = Math.ceil((header.bytes ?? size) / PAGE_BYTES);
  if (header.isNative && pageCount * PAGE_BYTES <= size)
    return { descriptor, pageCount, writtenMs, stamp };
  fs.closeSync(descriptor);
  return null;
}

function viewOf({ pageCount }: Pages, content: PageView['content']): PageView {
  return { content, pageCount, reuseMs: 0, recordsRows: false };
}
