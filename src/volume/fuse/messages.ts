/** The layout of FUSE's requests and replies, version 7.33; see fuse(4) and linux/fuse.h. */

import { constants } from 'node:os';

import { type Attributes, PAGE_BYTES, PIECE_BYTES, storableTime } from '../core/protocol.ts';
import { viewOf } from '../core/sqlite-format.ts';

/** A user and a group. */
export type Owner = Pick<Attributes, 'uid' | 'gid'>;

/** Holds the largest write or read, with its headers. */
export const BUFFER_BYTES: number = PIECE_BYTES + PAGE_BYTES;

/** The flags of the reply to an `open`. */
export const OPENED = { directIo: 1, keepCache: 2, cacheDirectory: 8, noFlush: 32 } as const;

/** What the kernel may cache of a reply. */
type Cached = 'all' | 'name' | 'attributes';

const REQUEST_HEADER_BYTES = 40;
const REPLY_HEADER_BYTES = 16;

/** Nobody else changes the volume, so the kernel may cache names and attributes for good. */
const VALID_SECONDS = 1_000_000_000;

const NS_PER_SECOND = 1_000_000_000n;

/** A request of the kernel. Offsets count from the end of its header. */
export class FuseRequest {
  readonly #bytes: Buffer;

  constructor(bytes: Buffer) {
    this.#bytes = bytes;
  }

  get opcode(): number {
    return this.#bytes.readUInt32LE(4);
  }

  /** Whether the request lies in `buffer`. */
  isIn(buffer: Buffer): boolean {
    return this.#bytes.buffer === buffer.buffer;
  }

  /** Returns a request that outlasts the next one in the same buffer. */
  copy(): FuseRequest {
    return new FuseRequest(Buffer.from(this.#bytes));
  }

  /** Puts the request's number into its reply. */
  address(reply: Buffer): void {
    reply.writeInt32LE(this.#bytes.readInt32LE(8), 8);
    reply.writeInt32LE(this.#bytes.readInt32LE(12), 12);
  }

  get ino(): number {
    return this.#bytes.readUIntLE(16, 6);
  }

  get caller(): Owner {
    return { uid: this.#bytes.readUInt32LE(24), gid: this.#bytes.readUInt32LE(28) };
  }

  /**
   * The id of the calling thread, or 0 for the kernel and for a thread that is not visible here.
   */
  get thread(): number {
    return this.#bytes.readUInt32LE(32);
  }

  u32(at: number): number {
    return this.#bytes.readUInt32LE(REQUEST_HEADER_BYTES + at);
  }

  u64(at: number): number {
    return this.u32(at) + this.u32(at + 4) * 2 ** 32;
  }

  timeNs(at: { readonly seconds: number; readonly nanoseconds: number }): bigint {
    const seconds = this.#bytes.readBigInt64LE(REQUEST_HEADER_BYTES + at.seconds);
    return storableTime(seconds * NS_PER_SECOND + BigInt(this.u32(at.nanoseconds)));
  }

  /** Returns the text that ends with a zero, with a character for each byte. */
  text(at: number): string {
    const start = REQUEST_HEADER_BYTES + at;
    return this.#bytes.toString('latin1', start, this.#bytes.indexOf(0, start));
  }

  rest(at: number): Uint8Array {
    return this.#bytes.subarray(REQUEST_HEADER_BYTES + at);
  }
}

/** Builds one reply after another, in one buffer. */
export class FuseReply {
  readonly #bytes = Buffer.alloc(BUFFER_BYTES);
  readonly #soleOwner: Owner | null;
  #end = REPLY_HEADER_BYTES;

  /** A user namespace has one user, to whom all files must seem to belong. */
  constructor(soleOwner: Owner | null) {
    this.#soleOwner = soleOwner;
  }

  /** The length so far, without the header. */
  get length(): number {
    return this.#end - REPLY_HEADER_BYTES;
  }

  u32(value: number): this {
    this.#end = this.#bytes.writeUInt32LE(value, this.#end);
    return this;
  }

  u64(value: number): this {
    return this.u32(value >>> 0).u32(Math.floor(value / 2 ** 32) >>> 0);
  }

  zeros(length: number): this {
    this.#bytes.fill(0, this.#end, this.#end + length);
    this.#end += length;
    return this;
  }

  text(text: string): this {
    this.#end += this.#bytes.write(text, this.#end, 'latin1');
    return this;
  }

  raw(data: Uint8Array): this {
    this.#bytes.set(data, this.#end);
    this.#end += data.length;
    return this;
  }

  /** Appends `fuse_entry_out`. With null, the kernel remembers that the name is free. */
  entry(inode: Attributes | null, cached: Cached = 'all'): this {
    this.u64(inode?.ino ?? 0).u64(0);
    this.u64(cached === 'attributes' ? 0 : VALID_SECONDS);
    this.u64(cached === 'name' ? 0 : VALID_SECONDS).u64(0);
    return inode === null ? this.zeros(88) : this.#stat(inode);
  }

  /** Appends `fuse_attr_out`. */
  attributes(inode: Attributes, cached: Cached = 'all'): this {
    return this.u64(cached === 'name' ? 0 : VALID_SECONDS)
      .u64(0)
      .#stat(inode);
  }

  /** Returns the reply, which is valid until the next one begins. With an error, it has no body. */
  finish(request: FuseRequest, errno: keyof typeof constants.errno | null): Buffer {
    const length = errno === null ? this.#end : REPLY_HEADER_BYTES;
    this.#bytes.writeUInt32LE(length, 0);
    this.#bytes.writeInt32LE(errno === null ? 0 : -constants.errno[errno], 4);
    request.address(this.#bytes);
    this.#end = REPLY_HEADER_BYTES;
    return this.#bytes.subarray(0, length);
  }

  #stat(inode: Attributes): this {
    const { uid, gid } = this.#soleOwner ?? inode;
    const times = [inode.atimeNs, inode.mtimeNs, inode.ctimeNs];
    this.u64(inode.ino)
      .u64(inode.size)
      .u64(Math.ceil(inode.size / 512));
    for (const time of times) this.u64(Number((time - fractionOf(time)) / NS_PER_SECOND));
    for (const time of times) this.u32(Number(fractionOf(time)));
    this.u32(inode.mode).u32(inode.links).u32(uid).u32(gid);
    return this.u32(inode.device).u32(PAGE_BYTES).u32(0);
  }
}

/** Returns the negative number of the error in a reply, or 0. */
export function errorInReply(reply: Uint8Array): number {
  return viewOf(reply).getInt32(4, true);
}

/** The nanoseconds after the last whole second, also before 1970. */
function fractionOf(timeNs: bigint): bigint {
  const rest = timeNs % NS_PER_SECOND;
  return rest < 0 ? rest + NS_PER_SECOND : rest;
}
