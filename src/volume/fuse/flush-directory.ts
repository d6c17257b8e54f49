/**
 * The mount's side of a flush. When a file is closed, the kernel writes the changed pages of all
 * its mappings. So the node's flusher opens and closes files, in a directory with a secret name
 * that no listing shows. There each mappable file is named by its inode number, so renames and the
 * locks and modes of other directories do not matter. A `stat` of `END_NAME` ends a round.
 *
 * A file with a write lease must not be opened, so its name is missing, and `SYNC_NAME` appears.
 * The flusher calls `syncfs` on that. The call only queues the writes, but the release of
 * `SYNC_NAME` follows them in the same queue of the kernel.
 */

import { FileError, MODE } from '../core/inode.ts';
import type { ThreadId } from '../core/open-files.ts';
import { type Attributes, type InodeNumber, ROOT } from '../core/protocol.ts';
import { EVICTION_NAME, type EvictionParts, Evictions } from './evictions.ts';
import { type FuseRequest, OPENED } from './messages.ts';
import { OPCODE } from './opcodes.ts';
import { WriteLeases } from './write-leases.ts';

/** The flusher has ended a round. The files `inos` have no stores from before that round. */
export interface FlushedRound {
  readonly kind: 'flushed';
  readonly inos: readonly InodeNumber[];
  /** Whether the flusher must start a job; see `evictions.ts`. */
  readonly evicts: boolean;
}

/** What a `FlushDirectory` works with. */
export interface FlushDirectoryParts extends EvictionParts {
  readonly name: string;
  readonly nowMs: () => number;
  readonly onRound: (round: FlushedRound) => void;
}

/** The entry that ends a round. */
export const END_NAME = 'end';

/** The entry that exists if a round needs `syncfs`. */
export const SYNC_NAME = 'sync';

/** A volume never reaches these numbers. */
const DIRECTORY_INO = 2 ** 47;
const END_INO = DIRECTORY_INO + 1;
const SYNC_INO = DIRECTORY_INO + 2;
const NEXT_INO = DIRECTORY_INO + 3;

/** The core's handles begin with 1. */
const HANDLE = 0;

/** The handle of `SYNC_NAME` in the flusher's child. */
const CHILD_HANDLE = 1;

const OWNER_READS = 0o400;

/** Answers the requests of the flusher and its job. They change nothing, and no round waits. */
export class FlushDirectory {
  readonly #parts: FlushDirectoryParts;
  readonly #leases = new WriteLeases();
  readonly #evictions: Evictions;
  #flusher: ThreadId | null = null;
  #flushed: InodeNumber[] = [];
  #leased: InodeNumber[] = [];
  #closing: InodeNumber | null = null;
  /** Whether `SYNC_NAME` is open. With `last`, the round waits only for its release. */
  #sync: 'closed' | 'open' | 'last' = 'closed';

  constructor(parts: FlushDirectoryParts) {
    const { mappings } = parts;
    this.#parts = parts;
    this.#evictions = new Evictions(
      parts,
      (ino) => mappings.isMappable(ino) && !this.#leases.mayCover(ino, mappings.usersOf(ino)),
    );
  }

  /** Whether the flusher has found the directory, and so needs the root's lock no more. */
  get isEntered(): boolean {
    return this.#flusher !== null;
  }

  /** The file at which the flusher's round is. The flusher may wait for that file's lock. */
  get closing(): InodeNumber | null {
    return this.#closing;
  }

  isOfFlusher(request: FuseRequest): boolean {
    return request.thread === this.#flusher || this.#evictions.isOfJob(request);
  }

  /** Sends the reply, now or later. Returns false if the request is for the volume. */
  take(request: FuseRequest): boolean {
    const { reply, send } = this.#parts;
    if (this.#evictions.take(request)) return true;
    if (!this.#isOwn(request)) return false;
    try {
      this.#call(request);
      send(reply.finish(request, null));
    } catch (error) {
      if (!(error instanceof FileError)) throw error;
      send(reply.finish(request, error.errno));
    }
    return true;
  }

  /** Call it before the volume's reply to a request. */
  beforeReply({ opcode, ino }: FuseRequest): void {
    const { mappings } = this.#parts;
    const isUse = opcode === OPCODE.read || opcode === OPCODE.write;
    if (isUse && mappings.isMappable(ino)) this.#leases.onUsed(ino, mappings.usersOf(ino));
  }

  #isOwn(request: FuseRequest): boolean {
    const { opcode, ino } = request;
    if (isFlushInode(ino)) return opcode !== OPCODE.forget;
    if (ino === ROOT) return opcode === OPCODE.lookup && request.text(0) === this.#parts.name;
    if (opcode === OPCODE.flush || opcode === OPCODE.release) return request.u64(0) === HANDLE;
    return this.isOfFlusher(request) && (opcode === OPCODE.open || opcode === OPCODE.getattr);
  }

  #call(request: FuseRequest): unknown {
    if (request.ino === SYNC_INO) return this.#callOnSync(request);
    if (request.opcode === OPCODE.release) return null;
    this.#flusher ??= request.thread;
    if (request.thread !== this.#flusher) return this.#callOfJob(request);
    switch (request.opcode) {
      case OPCODE.lookup:
        return this.#lookUp(request);
      case OPCODE.getattr:
        return this.#stat(request);
      case OPCODE.open:
        return this.#parts.reply.u64(HANDLE).u64(OPENED.keepCache);
      case OPCODE.flush:
        return this.#close(request);
      default:
        // A security module may ask for an extended attribute.
        throw new FileError('ENODATA');
    }
  }

  #callOfJob(request: FuseRequest): unknown {
    const { reply, volume } = this.#parts;
    const { opcode, ino } = request;
    // Others can find the directory through /proc.
    if (!this.#evictions.hasJob || ino === END_INO) throw new FileError('ENOENT');
    if (opcode === OPCODE.getattr && ino === NEXT_INO) {
      const size = Number(this.#evictions.next());
      return reply.attributes({ ...ownAttributes(ino, request), size }, 'name');
    }
    if (opcode === OPCODE.getattr) return this.#stat(request);
    if (opcode !== OPCODE.lookup) throw new FileError('ENODATA');
    const name = request.text(0);
    if (name === EVICTION_NAME.next) return reply.entry(ownAttributes(NEXT_INO, request), 'name');
    const found = this.#evictions.lookUp(name, request.thread);
    return reply.entry(volume.lookUpNumber(found), 'attributes');
  }

  #callOnSync(request: FuseRequest): unknown {
    const { reply } = this.#parts;
    switch (request.opcode) {
      case OPCODE.getattr:
        return this.#stat(request);
      case OPCODE.open:
        if (!this.isOfFlusher(request)) return reply.u64(CHILD_HANDLE).u64(0);
        this.#sync = 'open';
        return reply.u64(HANDLE).u64(0);
      case OPCODE.flush:
        return null;
      case OPCODE.release:
        return request.u64(0) === HANDLE ? this.#onSynced() : null;
      default:
        throw new FileError('ENODATA');
    }
  }

  #onSynced(): void {
    this.#flushed.push(...this.#leased);
    if (this.#sync === 'last') this.#endRound();
    this.#sync = 'closed';
  }

  #close({ ino }: FuseRequest): void {
    const { mappings, volume, nowMs } = this.#parts;
    if (mappings.onFlushed(volume.attributes(ino), nowMs())) this.#evictions.add(ino);
    this.#flushed.push(ino);
  }

  #endRound(): void {
    this.#parts.onRound({
      kind: 'flushed',
      inos: this.#flushed,
      evicts: this.#evictions.takeJob(),
    });
    this.#flushed = [];
    this.#leased = [];
    this.#closing = null;
    this.#leases.endRound();
  }

  #lookUp(request: FuseRequest): unknown {
    const { reply, mappings, volume } = this.#parts;
    const name = request.text(0);
    if (request.ino === ROOT) return reply.entry(ownAttributes(DIRECTORY_INO, request));
    if (name === END_NAME) return reply.entry(ownAttributes(END_INO, request), 'name');
    if (name === SYNC_NAME && this.#leased.length === 0) throw new FileError('ENOENT');
    if (name === SYNC_NAME) return reply.entry(ownAttributes(SYNC_INO, request), 'attributes');
    const ino = Number(name);
    this.#closing = null;
    if (!mappings.isMappable(ino)) this.#flushed.push(ino);
    else if (this.#leases.mayCover(ino, mappings.usersOf(ino))) this.#leased.push(ino);
    else this.#closing = ino;
    // The kernel then drops the name, which would keep the file's space after its deletion.
    if (this.#closing === null) throw new FileError('ENOENT');
    return reply.entry(volume.lookUpNumber(ino), 'attributes');
  }

  #stat(request: FuseRequest): unknown {
    const { reply, volume } = this.#parts;
    const { ino } = request;
    if (ino === END_INO && this.#sync === 'closed') this.#endRound();
    else if (ino === END_INO) this.#sync = 'last';
    if (isFlushInode(ino)) return reply.attributes(ownAttributes(ino, request), 'name');
    // The kernel asks before it refuses to open a file. Without root, the flusher owns all files.
    const stored = volume.attributes(ino).snapshot();
    return reply.attributes({ ...stored, mode: stored.mode | OWNER_READS }, 'name');
  }
}

/** Whether an inode belongs to the directory, so that the core does not know it. */
export function isFlushInode(ino: InodeNumber): boolean {
  return ino >= DIRECTORY_INO;
}

function ownAttributes(ino: InodeNumber, { caller }: FuseRequest): Attributes {
  const mode = ino === DIRECTORY_INO ? MODE.directory | 0o100 : MODE.file | OWNER_READS;
  const times = { atimeNs: 0n, mtimeNs: 0n, ctimeNs: 0n };
  return { ...caller, ...times, ino, mode, links: 1, size: 0, device: 0, target: null };
}
