/**
 * Node allocates 64 KiB for every read of a socket, and schedules a callback after it. That is a
 * fifth of the cost of a small request. The option `onread` of `net.Socket` avoids both, but a
 * server cannot pass it for the sockets that it accepts. This file sets the same fields afterwards.
 */

import { Socket } from 'node:net';

const BULK_BUFFER = Buffer.allocUnsafeSlow(524_288);
const READ_BUFFER = BULK_BUFFER.subarray(0, 65_536);

/** Small chunks share a buffer of this size, which lives as long as any of them. */
const SLAB_BYTES = 16_384;

let slab = Buffer.alloc(0);
let slabUsed = 0;

/** The private parts of a socket. */
interface Inside {
  readonly _handle?: { readonly useUserBuffer?: (buffer: Buffer) => void } | null;
  [field: symbol]: unknown;
}

/**
 * Makes reading from a new socket cheaper. It emits the same `data` events, but a chunk that is
 * kept can keep 16 KiB alive. Returns false, and changes nothing, for a TLS socket or if this
 * version of Node lacks the fields.
 *
 * With `copiedBytes`, the reads are larger. It says how many of the next bytes the listener will
 * copy at once, and a chunk within those is valid only during its event.
 */
export function shareReads(socket: Socket, copiedBytes?: () => number): boolean {
  const shared = copiedBytes === undefined ? READ_BUFFER : BULK_BUFFER;
  const inside = socket as unknown as Inside;
  const fields = Object.getOwnPropertySymbols(socket);
  const [buffer, callback] = ['kBuffer', 'kBufferCb'].map((name) =>
    fields.find((field) => field.description === name && inside[field] === null),
  );
  if (Object.getPrototypeOf(socket) !== Socket.prototype) return false;
  if (!buffer || !callback || inside._handle?.useUserBuffer === undefined) return false;
  inside[buffer] = shared;
  inside[callback] = (length: number): boolean => {
    const isFlowing = socket.readableFlowing === true && socket.readableLength === 0;
    const isLent = isFlowing && copiedBytes !== undefined && length <= copiedBytes();
    if (isLent && socket.emit('data', shared.subarray(0, length))) return true;
    const chunk = allocate(length);
    shared.copy(chunk, 0, 0, length);
    return (isFlowing && socket.emit('data', chunk)) || socket.push(chunk);
  };
  inside._handle.useUserBuffer(shared);
  return true;
}

function allocate(length: number): Buffer {
  if (length > SLAB_BYTES / 4) return Buffer.allocUnsafeSlow(length);
  if (slabUsed + length > slab.length) {
    slab = Buffer.allocUnsafeSlow(SLAB_BYTES);
    slabUsed = 0;
  }
  slabUsed += length;
  return slab.subarray(slabUsed - length, slabUsed);
}
