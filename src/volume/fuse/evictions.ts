/**
 * Drops the pages of idle files from the kernel's cache, with an `open` that lacks `keepCache`.
 *
 * That must happen under the file's lock, which each `write` has. The kernel copies a write into
 * the pages before the mount hears of it. If they were dropped then, a read would put the old bytes
 * back for good. An `fsync` has that lock too, so a job of the flusher does this for each file:
 *
 * 1. It opens the file, and the mount holds that call.
 * 2. Its child syncs the file. The mount holds that call, and lets the `open` drop the pages.
 * 3. The job says that its `open` has returned, and the mount lets the `fsync` go.
 *
 * A call that has the lock may wait for a flush, so no flush waits for the job. An attempt that
 * takes any other course drops nothing.
 */

import { FileError, type Inode } from '../core/inode.ts';
import type { Mappings } from '../core/mappings.ts';
import type { ThreadId } from '../core/open-files.ts';
import type { InodeNumber } from '../core/protocol.ts';
import type { Volume } from '../core/volume.ts';
import { type FuseReply, type FuseRequest, OPENED } from './messages.ts';
import { OPCODE } from './opcodes.ts';

/** The job's entries in the flush directory. */
export const EVICTION_NAME = {
  /** Each `stat` turns to the next file, and gives a size if there is one. */
  next: 'next',
  /** That file, for the `open`. */
  open: 'open',
  /** That file, for the `fsync`. */
  lock: 'lock',
  /** Never exists. A lookup says that the `open` has returned. */
  opened: 'opened',
  /** Never exists. A lookup says that the child has ended. */
  unlocked: 'unlocked',
} as const;

/** What `Evictions` works with. */
export interface EvictionParts {
  readonly volume: Volume;
  readonly mappings: Mappings;
  readonly reply: FuseReply;
  /** Gives a reply to the kernel. */
  readonly send: (reply: Uint8Array) => void;
}

type Role = 'open' | 'lock';

/** The job's work on one file. */
interface Attempt {
  readonly inode: Inode;
  readonly roles: Map<ThreadId, Role>;
  step:
    | { readonly kind: 'begun' | 'ended' }
    | { readonly kind: 'opening' | 'locked'; readonly held: FuseRequest };
}

/** The core never reaches these handles. */
const HANDLES: Readonly<Record<Role, number>> = { open: 2 ** 47, lock: 2 ** 47 + 1 };

/** The evictions of one mount. One job runs at a time. */
export class Evictions {
  readonly #parts: EvictionParts;
  readonly #mayOpen: (ino: InodeNumber) => boolean;
  readonly #due = new Set<InodeNumber>();
  #hasJob = false;
  #attempt: Attempt | null = null;

  constructor(parts: EvictionParts, mayOpen: (ino: InodeNumber) => boolean) {
    this.#parts = parts;
    this.#mayOpen = mayOpen;
  }

  get hasJob(): boolean {
    return this.#hasJob;
  }

  add(ino: InodeNumber): void {
    if (ino !== this.#attempt?.inode.ino) this.#due.add(ino);
  }

  /** Returns whether the flusher must start a job. */
  takeJob(): boolean {
    if (this.#hasJob || this.#due.size === 0) return false;
    this.#hasJob = true;
    return true;
  }

  /** Ends an attempt, and begins the next. Returns false if the job ends instead. */
  next(): boolean {
    const { mappings, volume } = this.#parts;
    // The job has closed the file by now, so a program that finds it idle can take a lease.
    if (this.#attempt !== null) mappings.endEviction(this.#attempt.inode);
    this.#end();
    this.#attempt = null;
    for (const ino of this.#due) {
      this.#due.delete(ino);
      if (!mappings.isMappable(ino)) continue;
      this.#attempt = { inode: volume.attributes(ino), roles: new Map(), step: { kind: 'begun' } };
      return true;
    }
    this.#hasJob = false;
    return false;
  }

  /** Returns the file that the job finds under a name. @throws {FileError} `ENOENT` */
  lookUp(name: string, thread: ThreadId): InodeNumber {
    const attempt = this.#attempt;
    if (attempt === null) throw new FileError('ENOENT');
    const isLocked = attempt.step.kind === 'locked';
    if (name === (isLocked ? EVICTION_NAME.opened : EVICTION_NAME.unlocked)) this.#end();
    const isFile = name === EVICTION_NAME.open || name === EVICTION_NAME.lock;
    // The kernel then drops the name, which would keep the file's space after its deletion.
    if (!isFile || attempt.step.kind === 'ended' || !this.#mayOpen(attempt.inode.ino))
      throw new FileError('ENOENT');
    attempt.roles.set(thread, name);
    return attempt.inode.ino;
  }

  /** Whether a request is the job's, for the file that it has looked up. */
  isOfJob({ ino, thread }: FuseRequest): boolean {
    return this.#attempt?.inode.ino === ino && this.#attempt.roles.has(thread);
  }

  /** Answers a call that opens, syncs or closes for the job, now or later. False means another. */
  take(request: FuseRequest): boolean {
    const { opcode } = request;
    if (opcode === OPCODE.open) return this.#takeOpen(request);
    if (opcode !== OPCODE.fsync && opcode !== OPCODE.flush && opcode !== OPCODE.release)
      return false;
    const handle = request.u64(0);
    if (handle !== HANDLES.open && handle !== HANDLES.lock) return false;
    if (opcode === OPCODE.fsync) this.#onSync(request);
    else this.#answer(request);
    // A job that was killed must not leave the file locked.
    if (handle === HANDLES.open && request.ino === this.#attempt?.inode.ino) this.#end();
    return true;
  }

  #takeOpen(request: FuseRequest): boolean {
    const attempt = this.#attempt;
    if (attempt === null || !this.isOfJob(request)) return false;
    const role = attempt.roles.get(request.thread) === 'open' ? 'open' : 'lock';
    if (role === 'open' && attempt.step.kind === 'begun')
      attempt.step = { kind: 'opening', held: request.copy() };
    else this.#answerOpen(request, role, OPENED.keepCache);
    return true;
  }

  #onSync(request: FuseRequest): void {
    const attempt = this.#attempt;
    if (attempt?.step.kind === 'opening' && this.#parts.mappings.beginEviction(attempt.inode)) {
      // Without `keepCache`, the kernel writes and drops all pages before `open` returns.
      this.#answerOpen(attempt.step.held, 'open', 0);
      attempt.step = { kind: 'locked', held: request.copy() };
      return;
    }
    this.#answer(request);
    this.#end();
  }

  #end(): void {
    const attempt = this.#attempt;
    if (attempt === null) return;
    const { step } = attempt;
    attempt.step = { kind: 'ended' };
    if (step.kind === 'opening') this.#answerOpen(step.held, 'open', OPENED.keepCache);
    if (step.kind === 'locked') this.#answer(step.held);
  }

  /** Before Linux 6.16, a `close` that flushes would wait for the lock. */
  #answerOpen(request: FuseRequest, role: Role, caching: number): void {
    this.#parts.reply.u64(HANDLES[role]).u64(caching | OPENED.noFlush);
    this.#answer(request);
  }

  #answer(request: FuseRequest): void {
    this.#parts.send(this.#parts.reply.finish(request, null));
  }
}
