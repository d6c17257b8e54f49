/**
 * Streams a query result, piece by piece, from a worker thread through shared memory. The worker
 * cannot send a piece until the previous piece has been received, which limits memory use.
 */

import { NO_BYTES } from '../../base/pure/bytes.ts';

/** The capacity of the shared buffer. Data that does not fit is sent in several parts. */
const PART_BYTES_MAX = 262_144;

/** Index of the header field that says whether the buffer is `EMPTY` or `FULL`. */
const STATE = 0;
/** Index of the header field with the number of bytes in the buffer. */
const LENGTH = 1;
/** Index of the header field that says how many more bytes will follow for the current piece. */
const REST = 2;
/** Index of the header field that is 1 once a worker may send. */
const GIVEN = 3;
/** Index of the header field that counts the parts that were sent. */
const SENT = 4;
const HEAD_BYTES = 24;

const EMPTY = 0;
const FULL = 1;

/** Allocates the shared memory for streaming one result. */
export function makeChannel(): SharedArrayBuffer {
  return new SharedArrayBuffer(HEAD_BYTES + PART_BYTES_MAX);
}

/** Records that a worker gets the channel. */
export function giveChannel(channel: SharedArrayBuffer): void {
  new Int32Array(channel)[GIVEN] = 1;
}

/** Whether no worker has had the channel, so that its request can begin again. */
export function isUnused(channel: SharedArrayBuffer): boolean {
  return new Int32Array(channel)[GIVEN] === 0;
}

/** Returns the number of the part that waits for the receiver, or null if it has taken all. */
export function unreadPart(channel: SharedArrayBuffer): number | null {
  const head = new Int32Array(channel, 0, HEAD_BYTES / 4);
  return Atomics.load(head, STATE) === FULL ? Atomics.load(head, SENT) : null;
}

/**
 * Sends one piece of a result. Blocks until the receiver has taken the previous piece, so only
 * worker threads may call this function.
 */
export function sendPiece(channel: SharedArrayBuffer, piece: Uint8Array): void {
  const head = new Int32Array(channel, 0, HEAD_BYTES / 4);
  for (let at = 0; at < piece.length; at += PART_BYTES_MAX) {
    // Wait until the receiver has emptied the buffer. The loop is needed because a delayed
    // `Atomics.notify` for an earlier part can wake this thread too early.
    while (Atomics.load(head, STATE) === FULL) Atomics.wait(head, STATE, FULL);
    fill(channel, piece.subarray(at));
  }
}

/** Like `sendPiece`, for the main thread. Rejects once `signal` is aborted. */
export async function passPiece(
  channel: SharedArrayBuffer,
  piece: Uint8Array,
  signal: AbortSignal | null,
): Promise<void> {
  const head = new Int32Array(channel, 0, HEAD_BYTES / 4);
  const wake = (): void => void Atomics.notify(head, STATE);
  giveChannel(channel);
  signal?.addEventListener('abort', wake);
  try {
    for (let at = 0; at < piece.length; at += PART_BYTES_MAX) {
      while (Atomics.load(head, STATE) === FULL) {
        signal?.throwIfAborted();
        await Atomics.waitAsync(head, STATE, FULL).value;
      }
      fill(channel, piece.subarray(at));
    }
  } finally {
    signal?.removeEventListener('abort', wake);
  }
}

/** Puts as much of `rest` as fits into the empty buffer. */
function fill(channel: SharedArrayBuffer, rest: Uint8Array): void {
  const head = new Int32Array(channel, 0, HEAD_BYTES / 4);
  const bytes = rest.subarray(0, PART_BYTES_MAX);
  new Uint8Array(channel, HEAD_BYTES).set(bytes);
  Atomics.add(head, SENT, 1);
  head[LENGTH] = bytes.length;
  head[REST] = rest.length - bytes.length;
  Atomics.store(head, STATE, FULL);
  Atomics.notify(head, STATE);
}

/** Yields the pieces of a result as a worker sends them. `last` supplies the final piece. */
export async function* receivePieces(
  channel: SharedArrayBuffer,
  last: Promise<Uint8Array>,
): AsyncGenerator<Uint8Array, void, undefined> {
  const head = new Int32Array(channel, 0, HEAD_BYTES / 4);
  const part = new Uint8Array(channel, HEAD_BYTES);
  let end: Uint8Array | null = null;
  const ended = last.then((piece) => {
    end = piece;
  });
  // Avoid an unhandled rejection if `last` fails while the consumer is busy. The consumer still
  // gets the error when it asks for the next piece.
  ended.catch(() => {});
  let piece: Uint8Array = NO_BYTES;
  let length = 0;
  for (;;) {
    if (Atomics.load(head, STATE) === FULL) {
      const bytes = head[LENGTH] ?? 0;
      const rest = head[REST] ?? 0;
      if (length === 0) piece = new Uint8Array(bytes + rest);
      piece.set(part.subarray(0, bytes), length);
      length = rest === 0 ? 0 : length + bytes;
      Atomics.store(head, STATE, EMPTY);
      Atomics.notify(head, STATE);
      if (rest === 0) yield piece;
    } else if (end === null) {
      const change = Atomics.waitAsync(head, STATE, EMPTY);
      if (change.async) await Promise.race([change.value, ended]);
    } else {
      // Resolve any `waitAsync` that is still pending.
      Atomics.notify(head, STATE);
      yield end;
      return;
    }
  }
}
