import assert from 'node:assert/strict';
import { test } from 'node:test';

import type { HoldKind } from '../core/holds.ts';
import { closeLocksOn, type FlushFacts, type FlushNeed, flushNeedOf } from './flush-need.ts';
import { FuseRequest } from './messages.ts';
import { OPCODE } from './opcodes.ts';

/** Another file than that of the call is mapped. */
const mappings = {
  hasMapped: true,
  isMappable: () => false,
  needsFlusher: () => false,
  hasOtherThan: () => true,
};

/** A call, its hold, and its need before Linux 6.16 and from then on. */
const CASES: readonly (readonly [keyof typeof OPCODE, HoldKind | null, FlushNeed, FlushNeed])[] = [
  ['write', null, 'none', 'none'],
  ['write', 'commit', 'flush', 'flush'],
  ['fsyncdir', 'majority', 'flush', 'flush'],
  ['flush', 'majority', 'flush', 'flush'],
  ['write', 'pace', 'bypass', 'flush'],
  ['fsync', 'majority', 'bypass', 'flush'],
  ['rename', 'majority', 'bypass', 'flush'],
  ['unlink', 'majority', 'bypass', 'flush'],
];

/** Returns the need of a call on inode 0. */
function needOf(call: keyof typeof OPCODE, facts: Partial<FlushFacts>): FlushNeed {
  const bytes = Buffer.alloc(128);
  bytes.writeUInt32LE(OPCODE[call], 4);
  return flushNeedOf(new FuseRequest(bytes), {
    until: 'majority',
    mappings,
    isLikeDisk: false,
    hasFlusher: true,
    closing: null,
    closeLocks: false,
    ...facts,
  });
}

test('flushNeedOf() lets no call wait for a flush that needs its lock', () => {
  for (const [call, until, before, since] of CASES) {
    const needs = ['5.19.0', '6.2.0-9-amd64', '6.12.48+deb13', '6.16-rc1', '7.0.1'].map((release) =>
      needOf(call, { until, closeLocks: closeLocksOn(release) }),
    );
    assert.deepEqual(needs, [before, before, before, since, since], call);
  }
});

test('flushNeedOf() lets no commit wait for a flusher that closes its converted file', () => {
  assert.equal(needOf('fsync', { until: 'commit', closing: 0, closeLocks: true }), 'bypass');
  assert.equal(needOf('fsync', { until: 'commit', closing: 0, closeLocks: false }), 'flush');
});

test('flushNeedOf() spares the sync of a file while none is known to be mapped', () => {
  const unproven = { mappings: { ...mappings, hasMapped: false } };
  assert.equal(needOf('fsync', unproven), 'none');
  assert.equal(needOf('fsyncdir', unproven), 'flush');
  assert.equal(needOf('write', { ...unproven, until: 'commit' }), 'flush');
});

test('flushNeedOf() lets no sync or commit flush with --durability fsync', () => {
  assert.equal(needOf('fsync', { isLikeDisk: true }), 'bypass');
  assert.equal(needOf('fsyncdir', { isLikeDisk: true }), 'bypass');
  assert.equal(needOf('write', { isLikeDisk: true, until: 'commit' }), 'bypass');
});
