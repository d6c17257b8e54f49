import assert from 'node:assert/strict';
import { test } from 'node:test';

import { memoryShare } from '../../base/system/memory.ts';
import { receiveBody } from './exchange.ts';

test('concurrent large bodies are returned in separate event loop iterations', async () => {
  let turn = 0;
  const count = (): void => {
    turn++;
    counting = setImmediate(count);
  };
  let counting = setImmediate(count);
  const read = async (length: number): Promise<number> => {
    const bytes = Buffer.alloc(length);
    const body = await receiveBody({ body: bytes });
    assert.equal(body, bytes);
    return turn;
  };
  const turns = await Promise.all([1e6, 1e6, 100, 1e6].map(read));
  clearImmediate(counting);
  const [first = 0, second = 0, small, third = 0] = turns;
  assert.equal(small, 0);
  assert(0 < first && first < second && second < third, turns.join(' '));
});

test('large bodies waiting to be parsed use bounded memory', async () => {
  const bytes = Buffer.alloc(memoryShare('bodies') / 4);
  const read = (): Promise<Buffer> => receiveBody({ body: bytes });
  const waiting = Promise.all([read(), read(), read(), read()]);
  await assert.rejects(read(), { code: 'overloaded' });
  await waiting;
  await read();
});
