import assert from 'node:assert/strict';
import type { Socket } from 'node:net';
import { Writable } from 'node:stream';
import { test } from 'node:test';
import { setImmediate as nextTurn } from 'node:timers/promises';

import { WriteBatch } from './write-batch.ts';

test('WriteBatch holds back all but the first response of a turn, and only so many', async () => {
  const sent: number[] = [];
  const respond = (number: number, batch = WriteBatch.for({} as Socket)): void => {
    const socket = new Writable({
      write: (_chunk, _encoding, done) => done(void sent.push(number)),
    });
    batch?.join(socket as Socket);
    socket.write('response');
  };
  const numbers = Array.from({ length: 40 }, (_, at) => at);
  await nextTurn();
  for (const number of numbers.slice(0, 3)) respond(number);
  assert.deepEqual(sent, [0]);
  for (const number of numbers.slice(3)) respond(number);
  assert.deepEqual(sent, numbers.slice(0, 33));
  const earlier = WriteBatch.for({} as Socket);
  await nextTurn();
  respond(40);
  respond(41, earlier);
  assert.deepEqual(sent, [...numbers, 40, 41]);
});

test('WriteBatch.for() schedules nothing for a client that is alone', async () => {
  const socket = {} as Socket;
  assert.notEqual(WriteBatch.for(socket), null);
  await nextTurn();
  assert.equal(WriteBatch.for(socket), null);
});
