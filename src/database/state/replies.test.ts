import assert from 'node:assert/strict';
import { test } from 'node:test';

import { KeptReplies } from './kept-replies.ts';
import { Replies } from './replies.ts';

test('the reply to a write is not committed with an earlier entry that has no replies', () => {
  const replies = new Replies(new KeptReplies());
  const key = { client: 'c', number: 1, received: 0, since: 0, digest: '' };
  const earlier = replies.take();
  replies.add(key, Uint8Array.of(1));
  replies.commit(1, earlier);
  // Simulate a leader change before the write commits. The write's reply must be forgotten, so that
  // a retry executes the write again.
  replies.drop();
  assert.equal(replies.find(key), null);
});
