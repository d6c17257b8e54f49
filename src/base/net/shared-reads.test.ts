import assert from 'node:assert/strict';
import { once } from 'node:events';
import { type AddressInfo, connect, createServer, type Socket } from 'node:net';
import { buffer } from 'node:stream/consumers';
import { test } from 'node:test';

import { shareReads } from './shared-reads.ts';

/** Sends pieces of many sizes to a socket with shared reads, and compares what `read` returns. */
async function check(read: (socket: Socket) => Promise<Buffer>): Promise<void> {
  await using server = createServer().listen(0, '127.0.0.1');
  await once(server, 'listening');
  const client = connect((server.address() as AddressInfo).port, '127.0.0.1');
  const [socket] = (await once(server, 'connection')) as [Socket];
  assert(shareReads(socket), 'this version of Node has other fields');
  const received = read(socket);
  const pieces = Array.from({ length: 200 }, (_, at) => Buffer.alloc(1 + ((at * at) % 30_000), at));
  for (const piece of pieces) await new Promise((written) => client.write(piece, written));
  client.end();
  assert((await received).equals(Buffer.concat(pieces)));
}

test('shareReads() delivers chunks that stay unchanged, also across pauses', () =>
  check(async (socket) => {
    const chunks: Buffer[] = [];
    socket.on('data', (chunk: Buffer) => {
      if (chunks.push(chunk) % 3 > 0) return;
      socket.pause();
      setImmediate(() => socket.resume());
    });
    await once(socket, 'end');
    return Buffer.concat(chunks);
  }));

test('shareReads() serves a reader that pulls', () => check(buffer));
