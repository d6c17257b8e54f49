import assert from 'node:assert/strict';
import { test } from 'node:test';

import { ReturnedMessages } from './returned-messages.ts';

test('ReturnedMessages counts a write, but no commit that waits, even after a read', () => {
  const returned = new ReturnedMessages();
  const calls = [
    { name: 'write', sent: 1, waits: false, count: 1 },
    { name: 'commit', sent: 3, waits: true, count: 1 },
    { name: 'read', sent: 3, waits: false, count: 1 },
    { name: 'second write', sent: 4, waits: false, count: 4 },
  ];
  for (const { name, sent, waits, count } of calls) {
    returned.onCall(sent, waits);
    assert.equal(returned.count, count, name);
  }
});
