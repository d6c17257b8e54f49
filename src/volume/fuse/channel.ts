/**
 * How a node and its mount process talk. Both are of one release. Each volume has two sockets:
 *
 * - On the first, the mount gets a `VolumeStart`, sends requests, and gets the answers to its
 *   questions. It blocks, so a node that reads nothing makes file calls wait.
 * - On the second, it gets back each reply that it has asked the node to hold.
 *
 * A frame is its own length as a u32, and a value in V8's serialization. A reply to the kernel
 * begins with its length too, and so is a frame as it is.
 */

import fs from 'node:fs';
import v8 from 'node:v8';

import type { StoreRequest } from '../core/protocol.ts';

/** One volume of a mount process. */
export interface MountedVolume {
  readonly name: string;
  /** Where it is mounted. */
  readonly path: string;
  /** The directory for its scratch files, and that for its excluded files, on one disk. */
  readonly scratch: string;
  readonly local: string;
  /** The patterns of the paths in it that are excluded. */
  readonly excluded: readonly string[];
}

/** The argument of a mount process, as JSON. */
export interface MountPlan {
  readonly volumes: readonly MountedVolume[];
  /** Whether the process runs in a user namespace of its own. */
  readonly isPrivate: boolean;
  /** Whether calls return at once, because the proxy holds the application's answers instead. */
  readonly isGated: boolean;
}

/** What a mount sends. The node returns a held reply when all earlier messages are durable. */
export type MountRequest =
  | StoreRequest
  | { readonly kind: 'hold'; readonly reply: Uint8Array }
  /** What follows must wait until a majority has `count` messages of another volume. */
  | { readonly kind: 'after'; readonly volume: string; readonly count: number };

const LENGTH_BYTES = 4;

/** Returns the descriptors of the two sockets of the volume at `index` in the plan. */
export function descriptorsOf(index: number): {
  readonly requests: number;
  readonly replies: number;
} {
  return { requests: 3 + 2 * index, replies: 4 + 2 * index };
}

/** Returns the frame of a value. */
export function encodeFrame(value: unknown): Buffer {
  const serializer = new v8.DefaultSerializer();
  serializer.writeRawBytes(Buffer.alloc(LENGTH_BYTES));
  serializer.writeHeader();
  serializer.writeValue(value);
  const frame = serializer.releaseBuffer();
  frame.writeUInt32LE(frame.length);
  return frame;
}

/** Returns the value of a frame. Its bytes are parts of the frame. */
export function decodeFrame(frame: Buffer): unknown {
  return v8.deserialize(frame.subarray(LENGTH_BYTES));
}

/** Divides a stream into frames. */
export class FrameSplitter {
  #chunks: Buffer[] = [];
  #length = 0;
  #needed = LENGTH_BYTES;

  /** Returns the frames that `chunk` completes. */
  add(chunk: Buffer): Buffer[] {
    this.#chunks.push(chunk);
    this.#length += chunk.length;
    if (this.#length < this.#needed) return [];
    const frames: Buffer[] = [];
    let rest = this.#chunks.length === 1 ? chunk : Buffer.concat(this.#chunks);
    for (;;) {
      this.#needed = rest.length < LENGTH_BYTES ? LENGTH_BYTES : rest.readUInt32LE();
      if (rest.length < this.#needed) break;
      frames.push(rest.subarray(0, this.#needed));
      rest = rest.subarray(this.#needed);
    }
    this.#chunks = rest.length === 0 ? [] : [rest];
    this.#length = rest.length;
    return frames;
  }
}

/** The mount's end of the first socket. */
export class BlockingChannel {
  /** How much it has sent and received, each time in new buffers. */
  bytes = 0;
  readonly #descriptor: number;
  #unsent: Buffer[] = [];
  #unsentBytes = 0;

  constructor(descriptor: number) {
    this.#descriptor = descriptor;
  }

  /** Copies a request. A small one waits for `flush`, so that the node wakes once for a call. */
  send(request: MountRequest): void {
    const frame = encodeFrame(request);
    this.bytes += frame.length;
    this.#unsent.push(frame);
    this.#unsentBytes += frame.length;
    if (this.#unsentBytes > 65_536) this.flush();
  }

  flush(): void {
    if (this.#unsentBytes === 0) return;
    const written = fs.writevSync(this.#descriptor, this.#unsent);
    if (written < this.#unsentBytes)
      fs.writeFileSync(this.#descriptor, Buffer.concat(this.#unsent).subarray(written));
    this.#unsent = [];
    this.#unsentBytes = 0;
  }

  receive(): unknown {
    this.flush();
    const length = this.#read(LENGTH_BYTES).readUInt32LE();
    return v8.deserialize(this.#read(length - LENGTH_BYTES));
  }

  #read(length: number): Buffer {
    this.bytes += length;
    const bytes = Buffer.allocUnsafe(length);
    for (let at = 0; at < length;) {
      const count = fs.readSync(this.#descriptor, bytes, at, length - at, null);
      if (count === 0) throw Object.assign(new Error('The node has ended'), { code: 'EPIPE' });
      at += count;
    }
    return bytes;
  }
}
