/**
 * The mount's side of a flush. When a file is closed, the kernel writes the changed pages of all
 * its mappings. So the node's flusher opens and closes files, in a directory with a secret name
 * that no listing shows. There each mappable file is named by its inode number, so renames and the
 * locks and modes of other directories do not matter. A `stat` of `END_NAME` ends a round.
 */

import { FileError, MODE } from '../core/inode.ts';
import type { Mappings } from '../core/mappings.ts';
import type { ThreadId } from '../core/open-files.ts';
import { type Attributes, type InodeNumber, ROOT } from '../core/protocol.ts';
import type { Volume } from '../core/volume.ts';
import { type FuseReply, type FuseRequest, OPENED } from './messages.ts';
import { OPCODE } from './opcodes.ts';

/** The flusher has ended a round. The files `inos` have no stores from before that round. */
export interface FlushedRound {
  readonly kind: 'flushed';
  readonly inos: readonly InodeNumber[];
}

/** What a `FlushDirectory` works with. */
export interface FlushDirectoryParts {
  readonly name: string;
  readonly volume: Volume;
  readonly mappings: Mappings;
  readonly reply: FuseReply;
  readonly onRound: (round: FlushedRound) => void;
}

/** The only entry that is no file of the volume. */
export const END_NAME = 'end';

/** A volume never reaches these numbers. */
const DIRECTORY_INO = 2 ** 47;
const END_INO = DIRECTORY_INO + 1;

/** The core's handles begin with 1. */
const HANDLE = 0;

const OWNER_READS = 0o400;

/** Answers the flusher's requests, which change nothing and never wait. */
export class FlushDirectory {
  readonly #parts: FlushDirectoryParts;
  #flusher: ThreadId | null = null;
  #flushed: InodeNumber[] = [];
  #closing: InodeNumber | null = null;

  constructor(parts: FlushDirectoryParts) {
    this.#parts = parts;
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
    return request.thread === this.#flusher;
  }

  /** Returns the reply, or null if the request is for the volume. */
  answer(request: FuseRequest): Uint8Array | null {
    if (!this.#isOwn(request)) return null;
    try {
      this.#call(request);
      return this.#parts.reply.finish(request, null);
    } catch (error) {
      if (!(error instanceof FileError)) throw error;
      return this.#parts.reply.finish(request, error.errno);
    }
  }

  #isOwn(request: FuseRequest): boolean {
    const { opcode, ino } = request;
    if (isFlushInode(ino)) return opcode !== OPCODE.forget;
    if (ino === ROOT) return opcode === OPCODE.lookup && request.text(0) === this.#parts.name;
    if (opcode === OPCODE.flush || opcode === OPCODE.release) return request.u64(0) === HANDLE;
    return this.isOfFlusher(request) && (opcode === OPCODE.open || opcode === OPCODE.getattr);
  }

  #call(request: FuseRequest): unknown {
    const { reply } = this.#parts;
    if (request.opcode === OPCODE.release) return null;
    this.#flusher ??= request.thread;
    // Others can find the directory through /proc.
    if (!this.isOfFlusher(request)) throw new FileError('ENOENT');
    switch (request.opcode) {
      case OPCODE.lookup:
        return this.#lookUp(request);
      case OPCODE.getattr:
        return this.#stat(request);
      case OPCODE.open:
        return reply.u64(HANDLE).u64(OPENED.keepCache);
      case OPCODE.flush:
        return this.#flushed.push(request.ino);
      default:
        // A security module may ask for an extended attribute.
        throw new FileError('ENODATA');
    }
  }

  #lookUp(request: FuseRequest): unknown {
    const { reply, mappings, volume } = this.#parts;
    const name = request.text(0);
    if (request.ino === ROOT) return reply.entry(ownAttributes(DIRECTORY_INO, request));
    if (name === END_NAME) return reply.entry(ownAttributes(END_INO, request), 'name');
    const ino = Number(name);
    this.#closing = mappings.isMappable(ino) ? ino : null;
    if (this.#closing !== null) return reply.entry(volume.lookUpNumber(ino), 'attributes');
    // The kernel now drops the name, which would keep the file's space after its deletion.
    this.#flushed.push(ino);
    throw new FileError('ENOENT');
  }

  #stat(request: FuseRequest): unknown {
    const { reply, volume, onRound } = this.#parts;
    const { ino } = request;
    if (ino === END_INO) {
      onRound({ kind: 'flushed', inos: this.#flushed });
      this.#flushed = [];
      this.#closing = null;
    }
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
  const mode = ino === DIRECTORY_INO ? MODE.directory | 0o100 : MODE.file;
  const times = { atimeNs: 0n, mtimeNs: 0n, ctimeNs: 0n };
  return { ...caller, ...times, ino, mode, links: 1, size: 0, device: 0, target: null };
}
