import fs from 'node:fs';

import type { FileAccess } from '../../../application/supervisor/files.ts';
import { NO_BYTES } from '../../../base/pure/bytes.ts';
import { QuorliteError } from '../../../base/pure/errors.ts';
import { VERSION } from '../../../base/pure/version.ts';
import type { SystemTimer } from '../../../base/system/real-time.ts';
import { SYSTEM_CLOCK } from '../../../base/system/system.ts';
import {
  ACCESS,
  CALL,
  PAGES_MAX,
  readBlock,
  readView,
  type View,
  WAL,
  WRITTEN,
} from '../../../server/driver/protocol.ts';
import { PAGE_BYTES } from '../../../sqlite/pages/base-file.ts';
import { DirectReader, type DirectReaderPorts } from '../../../sqlite/pages/direct-reader.ts';
import { type NodeCalls, NodeGone } from './channel.ts';

/** A transaction's changes. */
export interface Commit {
  /** The numbers of the changed pages, in ascending order. */
  readonly pages: readonly number[];
  /** Returns a page's content, which is valid until the next call. */
  readonly contentOf: (page: number) => Uint8Array;
  /** The pieces of the changed rows, or null if they were not recorded. */
  readonly rows: readonly Uint8Array[] | null;
}

/** A snapshot that is not used for this long is released, so that its database can sleep. */
const IDLE_MS = 1000;

/** Pages are read ahead after this many in a row. */
const IN_A_ROW = 2;

/** A database with fewer pages is not worth a file descriptor, so all come from the node. */
const DIRECT_PAGES_MIN = 512;

/** The driver's side of a `PageConnection`. Its methods throw `QuorliteError`. */
export class RemotePages {
  readonly database: string;
  /** Whether a transaction uses the snapshot. */
  isInUse = false;
  /** Whether the node may hold the write lock for this connection. */
  hasLock = false;
  readonly #channel: NodeCalls;
  readonly #handle: number;
  readonly #direct = new DirectReader({
    open: openForReading,
    block: (number) => {
      this.#channel.begin(CALL.block, this.#handle).varint(number);
      return readBlock(this.#channel.ask());
    },
  });
  /** Until when the snapshot may be used for new reads; -1 if there is none. */
  #reuseUntil = -1;
  #pageCount = 0;
  #timer: SystemTimer | null = null;
  /** The pages of the last read, and how many pages in a row have been asked for. */
  #ahead = { first: 0, bytes: NO_BYTES, inARow: 0 };

  constructor(channel: NodeCalls, path: string, access: FileAccess) {
    channel.begin(CALL.open, 0).text(VERSION).text(path).u8(ACCESS.indexOf(access));
    const reply = channel.ask();
    this.#channel = channel;
    this.#handle = reply.varint();
    this.database = reply.text();
  }

  /** Whether the node has released the snapshot, or has applied an entry since. */
  get isOutdated(): boolean {
    return this.#reuseUntil < 0 || this.#channel.isOutdated(this.#handle);
  }

  /** Whether a new transaction may use the snapshot. */
  get isReusable(): boolean {
    return SYSTEM_CLOCK.now() < this.#reuseUntil && !this.#channel.isOutdated(this.#handle);
  }

  /** Takes a new snapshot. The view's page is valid until the next call. */
  begin(timeoutMs: number): View {
    this.#reuseUntil = -1;
    this.#channel.begin(CALL.begin, this.#handle).varint(timeoutMs);
    return this.#adopt(readView(this.#channel.ask()));
  }

  /** Fills `into` with a page of the snapshot. */
  read(page: number, into: Uint8Array): void {
    if (this.#pageCount >= DIRECT_PAGES_MIN && this.#direct.read(page, into)) return;
    into.set(this.#readFromNode(page));
  }

  /** Returns a page, which is valid until the next call. */
  #readFromNode(page: number): Uint8Array {
    const { first, bytes, inARow } = this.#ahead;
    const start = (page - first) * PAGE_BYTES;
    if (start >= 0 && start < bytes.length) return bytes.subarray(start, start + PAGE_BYTES);
    const before = start === bytes.length ? inARow : 0;
    const wanted = before < IN_A_ROW ? 1 : Math.min(2 * before, PAGES_MAX);
    const count = Math.min(wanted, this.#pageCount - page + 1);
    this.#channel.begin(CALL.read, this.#handle).varint(page).varint(count);
    const read = this.#channel.ask().raw(count * PAGE_BYTES);
    this.#ahead = { first: page, bytes: Buffer.from(read), inARow: before + count };
    return read.subarray(0, PAGE_BYTES);
  }

  /** Takes the write lock. Returns false if the snapshot is not the newest state. */
  lock(timeoutMs: number, mayWait: boolean): boolean {
    this.#channel.begin(CALL.lock, this.#handle).varint(timeoutMs).u8(Number(mayWait));
    const isNewest = this.#channel.ask().u8() === 1;
    this.hasLock = true;
    if (!isNewest) this.#reuseUntil = -1;
    return isNewest;
  }

  /** Returns the snapshot after the commit, or null if the earlier one stays. Releases the lock. */
  commit(commit: Commit, timeoutMs: number): View | null {
    const parts = Math.max(Math.ceil(commit.pages.length / PAGES_MAX), commit.rows?.length ?? 0);
    for (let part = 0; ;) {
      const isLast = part === parts - 1;
      const call = this.#channel.begin(CALL.write, this.#handle).varint(timeoutMs);
      call.u8(Number(isLast)).u8(Number(commit.rows !== null));
      call.blob(commit.rows?.[part] ?? NO_BYTES);
      for (const page of commit.pages.slice(part * PAGES_MAX, (part + 1) * PAGES_MAX))
        call.u32(page).raw(commit.contentOf(page));
      const reply = isLast ? this.#askLast() : this.#channel.ask();
      const written = reply.u8();
      if (written === WRITTEN.next || written === WRITTEN.again) {
        part = written === WRITTEN.next ? part + 1 : 0;
        continue;
      }
      this.hasLock = false;
      this.#reuseUntil = -1;
      return written === WRITTEN.viewed ? this.#adopt(readView(reply)) : null;
    }
  }

  /** Returns whether the database is reported to be in WAL mode, after `change`. */
  setWalMode(change: keyof typeof WAL): boolean {
    this.#channel.begin(CALL.wal, this.#handle).u8(WAL[change]);
    return this.#channel.ask().u8() === 1;
  }

  unlock(): void {
    if (!this.hasLock) return;
    this.hasLock = false;
    this.#tell(CALL.unlock);
  }

  close(): void {
    this.#timer?.cancel();
    this.#direct.forget('all');
    this.#tell(CALL.close);
  }

  #askLast(): ReturnType<NodeCalls['ask']> {
    try {
      return this.#channel.ask();
    } catch (error) {
      if (!(error instanceof NodeGone)) throw error;
      const text = `Cannot tell whether the write happened: ${error.message}`;
      throw new QuorliteError('unknown-outcome', text);
    }
  }

  #adopt(view: View): View {
    this.#reuseUntil = SYSTEM_CLOCK.now() + view.reuseMs;
    this.#pageCount = view.pageCount;
    this.#direct.forget(view.stalePages);
    this.#ahead = { first: 0, bytes: NO_BYTES, inARow: 0 };
    this.#timer ??= SYSTEM_CLOCK.after(IDLE_MS, () => this.#onIdle()).unref();
    this.#timer.refresh();
    return view;
  }

  #onIdle(): void {
    if (this.isInUse) this.#timer?.refresh();
    else {
      this.#reuseUntil = -1;
      this.#direct.forget('all');
      this.#tell(CALL.release);
    }
  }

  #tell(kind: number): void {
    this.#channel.begin(kind, this.#handle);
    this.#channel.tell();
  }
}

function openForReading(path: string): ReturnType<DirectReaderPorts['open']> {
  const descriptor = fs.openSync(path, 'r');
  return {
    read: (into, position) => fs.readSync(descriptor, into, 0, into.length, position),
    close: () => fs.closeSync(descriptor),
  };
}
