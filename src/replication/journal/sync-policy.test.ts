import assert from 'node:assert/strict';
import { test } from 'node:test';

import { SyncPolicy } from './sync-policy.ts';

const MANY = 64;
const LIMITS = { syncInlineMaxMs: 0.2, syncInlineWorstMs: 1 };

function record(policy: SyncPolicy, times: number, ms: number): SyncPolicy {
  for (let at = 0; at < times; at++) policy.record(ms, policy.isInline(MANY));
  return policy;
}

test('SyncPolicy syncs inline on a fast disk and in the background on a slow one', () => {
  const policy = new SyncPolicy('adaptive', LIMITS);
  assert.equal(policy.isInline(MANY), true);
  assert.equal(record(policy, 50, 0.05).isInline(MANY), true);
  assert.equal(record(policy, 50, 0.5).isInline(MANY), false);
  // The disk becomes fast again, but the policy is slow to notice. Its average counts only inline
  // (blocking) syncs, and 32 of every 33 syncs now run in the background.
  assert.equal(record(policy, 60, 0.05).isInline(MANY), false);
  assert.equal(record(policy, 600, 0.05).isInline(MANY), true);
  assert.ok(policy.averageMs <= LIMITS.syncInlineMaxMs);
});

test('SyncPolicy probes the disk periodically, even if background syncs seem slow', () => {
  const policy = record(new SyncPolicy('adaptive', LIMITS), 50, 0.5);
  let probes = 0;
  for (let at = 0; at < 2_000 && policy.averageMs > LIMITS.syncInlineMaxMs; at++) {
    if (policy.isInline(MANY)) probes++;
    // Simulate a disk that is fast again: an inline sync takes 0.1 ms. A background sync still
    // takes 0.5 ms, because its time includes switching threads.
    policy.record(policy.isInline(MANY) ? 0.1 : 0.5, policy.isInline(MANY));
  }
  assert.ok(probes > 3 && probes < 40, `${probes} probes`);
  assert.equal(policy.isInline(MANY), true);
});

test('SyncPolicy tries no inline sync while recent syncs were very slow', () => {
  const policy = record(new SyncPolicy('adaptive', LIMITS), 50, 0.5);
  for (let at = 0; at < 500; at++) {
    assert.equal(policy.isInline(MANY) && at > 0, false);
    policy.record(1.5, false);
  }
});

test('SyncPolicy runs a hundred syncs in the background after one slow sync', () => {
  const policy = record(new SyncPolicy('adaptive', LIMITS), 10, 0.05);
  policy.record(1.5, true);
  assert.equal(policy.isInline(MANY), false);
  assert.equal(record(policy, 99, 0.05).isInline(MANY), false);
  assert.equal(record(policy, 1, 0.05).isInline(MANY), true);
});

test('SyncPolicy allows slower inline syncs for small flushes', () => {
  const policy = record(new SyncPolicy('adaptive', LIMITS), 50, 0.35);
  assert.equal(policy.isInline(MANY), false);
  assert.equal(policy.isInline(1), true);
  assert.equal(record(policy, 600, 0.5).isInline(1), false);
});

test('SyncPolicy always follows an explicit inline or background mode', () => {
  assert.equal(record(new SyncPolicy('inline', LIMITS), 9, 50).isInline(MANY), true);
  assert.equal(record(new SyncPolicy('background', LIMITS), 9, 0.01).isInline(MANY), false);
});
