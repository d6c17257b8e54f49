import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Worker } from 'node:worker_threads';

import { makeChannel, receivePieces, sendPiece } from './piece-channel.ts';

const LENGTHS = [1, 1000, 262_144, 1_000_000, 5, 600_000];

/** Worker thread code that sends one chunk of bytes for each size in `LENGTHS`. */
const SENDER = `
  const { parentPort, workerData } = require('node:worker_threads');
  import(workerData.module).then(({ sendPiece }) => {
    workerData.lengths.forEach((length, at) => {
      sendPiece(workerData.channel, new Uint8Array(length).fill(at + 1));
    });
    parentPort.postMessage(new Uint8Array([0]));
  });`;

test('receivePieces() yields each piece intact and in order, then the final one', async (t) => {
  const channel = makeChannel();
  const module = new URL('piece-channel.ts', import.meta.url).href;
  const workerData = { channel, lengths: LENGTHS, module };
  const worker = new Worker(SENDER, { eval: true, workerData });
  t.after(() => worker.terminate());
  const last = new Promise<Uint8Array>((resolve) => {
    worker.once('message', resolve);
  });
  const received: Uint8Array[] = [];
  for await (const piece of receivePieces(channel, last)) received.push(piece);
  assert.deepEqual(
    received.map(({ length }) => length),
    [...LENGTHS, 1],
  );
  assert(received.every((piece, at) => piece.every((byte) => byte === (at + 1) % 7)));
});

test('receivePieces() rejects if the promise for the final piece rejects', async () => {
  const pieces = receivePieces(makeChannel(), Promise.reject(new Error('given up')));
  await assert.rejects(pieces.next(), /given up/);
});

test('receivePieces() reports a failure only when the next piece is requested', async () => {
  const channel = makeChannel();
  const last = Promise.withResolvers<Uint8Array>();
  const pieces = receivePieces(channel, last.promise);
  sendPiece(channel, Uint8Array.of(7));
  assert.deepEqual((await pieces.next()).value, Uint8Array.of(7));
  last.reject(new Error('the node has stopped'));
  // Wait long enough for Node to detect an unhandled rejection.
  await new Promise(setImmediate);
  await assert.rejects(pieces.next(), /the node has stopped/);
});

test('sendPiece() waits again if it is woken while the buffer is still full', (t) => {
  const channel = makeChannel();
  sendPiece(channel, Uint8Array.of(1));
  let wakeups = 0;
  t.mock.method(Atomics, 'wait', (header: Int32Array, field: number) => {
    // Simulate the receiver: the buffer is still full at the first wakeup, and empty at the second.
    if (++wakeups === 2) header[field] = 0;
    return 'ok';
  });
  sendPiece(channel, Uint8Array.of(2));
  assert.equal(wakeups, 2);
});
