import type { Writable } from 'node:stream';

import { must } from '../../base/pure/assert.ts';
import { ByteWriter, NO_BYTES } from '../../base/pure/bytes.ts';

/** A buffer that has grown beyond this size is released after a flush instead of reused. */
const KEPT_BYTES_MAX = 2 * 1024 * 1024;
const FIRST_BYTES = 64 * 1024;
/**
 * Maximum size of one socket write. Node counts a write as pending until all of it is sent, so a
 * very large write would make the queue look fuller than it is.
 */
const WRITE_BYTES_MAX = 1024 * 1024;

/**
 * The send queue of one socket. Frames accumulate in one buffer, and `flush` writes them together.
 * Normally the bytes reach the kernel before `flush` returns. If the kernel's socket buffer is
 * full, the remaining frames stay queued until it has room again.
 */
export class Outbox {
  readonly #socket: Writable;
  readonly #bytesMax: number;
  #writer = new ByteWriter(FIRST_BYTES);
  #capacity = FIRST_BYTES;
  /** Bytes that `flush` has taken from `#writer` but has not yet written to the socket. */
  #rest: Uint8Array = NO_BYTES;
  /** What follows `#rest`, and precedes the bytes in `#writer`. */
  readonly #parts: Uint8Array[] = [];
  #partsBytes = 0;
  /** Whether a write waits for room in the socket's buffer. */
  #isBlocked = false;

  constructor(socket: Writable, bytesMax: number) {
    this.#socket = socket;
    this.#bytesMax = bytesMax;
  }

  /** Bytes not yet passed to the kernel. A partially completed write counts in full. */
  get pendingBytes(): number {
    return this.#writer.length + this.#rest.length + this.#partsBytes + this.#socket.writableLength;
  }

  /**
   * Returns the writer for a frame of up to `bytes`, or null if the queue is too full. An empty
   * queue accepts a frame of any size.
   */
  reserve(bytes: number): ByteWriter | null {
    if (!this.#hasRoom(bytes)) return null;
    if (this.#writer.length === 0 && bytes > this.#capacity) this.#renew(bytes);
    return this.#writer;
  }

  /** Queues the parts of a frame without a copy. Returns false if the queue is too full. */
  attach(parts: readonly Uint8Array[]): boolean {
    const bytes = parts.reduce((sum, { length }) => sum + length, 0);
    if (!this.#hasRoom(bytes)) return false;
    this.#partsBytes += this.#writer.length + bytes;
    if (this.#writer.length > 0) {
      this.#parts.push(this.#writer.view());
      this.#renew(FIRST_BYTES);
    }
    this.#parts.push(...parts);
    return true;
  }

  /** Writes queued bytes to the socket until the kernel's buffer is full. */
  flush(): void {
    if (this.#isBlocked || this.#socket.destroyed) return;
    while (this.#rest.length + this.#partsBytes + this.#writer.length > 0) {
      if (this.#rest.length === 0 && this.#partsBytes > 0) this.#takePart();
      const fresh = this.#rest.length === 0;
      if (fresh) this.#rest = this.#writer.view();
      const isLast = this.#rest.length <= WRITE_BYTES_MAX;
      const slice = isLast ? this.#rest : this.#rest.subarray(0, WRITE_BYTES_MAX);
      this.#rest = isLast ? NO_BYTES : this.#rest.subarray(WRITE_BYTES_MAX);
      this.#socket.write(slice);
      const taken = this.#socket.writableLength === 0;
      this.#isBlocked = !taken;
      // A callback makes a write slower, so only a blocked write gets one, by an empty write.
      if (!taken) this.#socket.write(NO_BYTES, this.#onWritten);
      // The writer's buffer can be reused only if the kernel has taken all of its bytes.
      if (fresh && (!taken || this.#rest.length > 0)) this.#renew(FIRST_BYTES);
      else if (fresh) this.#reuse();
      if (!taken) return;
    }
  }

  readonly #onWritten = (): void => {
    this.#isBlocked = false;
    this.flush();
  };

  #hasRoom(bytes: number): boolean {
    const pending = this.pendingBytes;
    return pending === 0 || pending + bytes <= this.#bytesMax;
  }

  #takePart(): void {
    this.#rest = must(this.#parts.shift(), () => `${this.#partsBytes} queued bytes are missing`);
    this.#partsBytes -= this.#rest.length;
  }

  #reuse(): void {
    this.#capacity = Math.max(this.#capacity, this.#writer.length);
    if (this.#capacity > KEPT_BYTES_MAX) this.#renew(FIRST_BYTES);
    else this.#writer.reset();
  }

  #renew(bytes: number): void {
    this.#capacity = bytes;
    this.#writer = new ByteWriter(bytes);
  }
}
