import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate as nextTurn } from 'node:timers/promises';

import { RequestBatch } from './plain-connection.ts';

test('RequestBatch handles the requests of a turn in order, in batches', async () => {
  const batch = new RequestBatch();
  const events: string[] = [];
  for (let number = 0; number < 40; number++) {
    batch.add({}, () => {
      events.push('handled');
      queueMicrotask(() => events.push(`answered ${number}`));
    });
  }
  assert.equal(events.length, 0);
  await nextTurn();
  assert.equal(events.indexOf('answered 0'), 32);
  assert.deepEqual([events.length, events.at(-1)], [80, 'answered 39']);
});

test('RequestBatch does not delay a client that is alone', async () => {
  const [batch, client] = [new RequestBatch(), {}];
  let handled = 0;
  batch.add(client, () => handled++);
  await nextTurn();
  batch.add(client, () => handled++);
  assert.equal(handled, 2);
});
