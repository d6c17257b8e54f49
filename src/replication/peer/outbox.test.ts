import assert from 'node:assert/strict';
import { Writable } from 'node:stream';
import { test } from 'node:test';
import { setImmediate as nextTurn } from 'node:timers/promises';

import { ByteWriter } from '../../base/pure/bytes.ts';
import { encodePacket, partsOfCall } from './codec.ts';
import { Outbox } from './outbox.ts';

test('Outbox sends attached and copied frames in their order, also to a slow socket', async () => {
  const received: Buffer[] = [];
  const socket = new Writable({
    write: (chunk: Buffer, _encoding, done) => {
      setImmediate(() => {
        received.push(Buffer.from(chunk));
        done();
      });
    },
  });
  const outbox = new Outbox(socket, 4_000_000);
  const expected = new ByteWriter();
  for (const [callId, length] of [5, 1_500_000, 6, 300_000, 400_000, 7, 8].entries()) {
    const body = Buffer.alloc(length, `call ${callId}`);
    const call = { kind: 'call', callId, group: 1, topic: 2, body } as const;
    encodePacket(expected, call);
    if (length > 100) assert.ok(outbox.attach(partsOfCall(call)));
    else encodePacket(outbox.reserve(100) as ByteWriter, call);
    if (callId % 2 === 1) outbox.flush();
  }
  assert.equal(outbox.pendingBytes, expected.length);
  assert.equal(outbox.attach([new Uint8Array(2_000_000)]), false);
  while (outbox.pendingBytes > 0) await nextTurn();
  assert.ok(Buffer.concat(received).equals(expected.view()));
});
