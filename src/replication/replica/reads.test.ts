import assert from 'node:assert/strict';
import { test } from 'node:test';

import type { ReadOutcome } from './outcome.ts';
import { Reads } from './reads.ts';

function ask(reads: Reads, deadline = 1000): ReadOutcome[] {
  const outcomes: ReadOutcome[] = [];
  reads.push({
    deadline,
    done: (outcome) => {
      outcomes.push(outcome);
    },
  });
  return outcomes;
}

test('take() returns one request id for all queued reads, or null if there are none', () => {
  const reads = new Reads({ retryMs: 500 });
  assert.equal(reads.take(0), null);
  const first = ask(reads);
  const second = ask(reads);
  const context = reads.take(0);
  assert.equal(reads.take(0), null);
  reads.confirmed({ context: context ?? 0, index: 3 }, 3);
  assert.deepEqual([first, second], [[{ kind: 'ready', index: 3 }], [{ kind: 'ready', index: 3 }]]);
});

test('push() returns a function that cancels the read at any stage', () => {
  const reads = new Reads({ retryMs: 500 });
  const outcomes: ReadOutcome[] = [];
  const endWait = reads.push({ deadline: 1000, done: (outcome) => void outcomes.push(outcome) });
  reads.take(0);
  endWait();
  reads.expire(1);
  assert.deepEqual([outcomes, reads.outstanding], [[{ kind: 'timeout' }], 0]);
});

test('D12: confirmed() waits until the index is applied here', () => {
  const reads = new Reads({ retryMs: 500 });
  const outcomes = ask(reads);
  reads.confirmed({ context: reads.take(0) ?? 0, index: 9 }, 8);
  assert.equal(outcomes.length, 0);
  reads.applied(8);
  assert.equal(outcomes.length, 0);
  reads.applied(10);
  assert.deepEqual(outcomes, [{ kind: 'ready', index: 9 }]);
  assert.equal(reads.outstanding, 0);
});

test('D3: failed() retries under a new request id, and the old id is ignored', () => {
  const reads = new Reads({ retryMs: 500 });
  const outcomes = ask(reads);
  const first = reads.take(0) ?? 0;
  reads.failed(first);
  const second = reads.take(0) ?? 0;
  assert.notEqual(first, second);
  reads.confirmed({ context: first, index: 1 }, 5);
  assert.equal(outcomes.length, 0);
  reads.confirmed({ context: second, index: 4 }, 5);
  assert.deepEqual(outcomes, [{ kind: 'ready', index: 4 }]);
});

test('expire() retries an unanswered read index request, and times out at the deadline', () => {
  const reads = new Reads({ retryMs: 500 });
  const outcomes = ask(reads, 900);
  const first = reads.take(0);
  assert.equal(reads.expire(499), false);
  assert.equal(reads.expire(500), true);
  assert.notEqual(reads.take(500), first);
  assert.equal(reads.expire(900), false);
  assert.deepEqual(outcomes, [{ kind: 'timeout' }]);
});

test('close() fails all pending reads', () => {
  const reads = new Reads({ retryMs: 500 });
  const fresh = ask(reads);
  reads.take(0);
  const asked = ask(reads);
  reads.close();
  assert.deepEqual([fresh, asked], [[{ kind: 'stopping' }], [{ kind: 'stopping' }]]);
});
