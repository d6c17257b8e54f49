import assert from 'node:assert/strict';
import { test } from 'node:test';

import type { HoldKind } from '../core/holds.ts';
import { closeLocksOn, type FlushNeed, flushNeedOf } from './flush-need.ts';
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

test('flushNeedOf() lets no call wait for a flush that needs its lock', () => {
  for (const [call, until, before, since] of CASES) {
    const bytes = Buffer.alloc(128);
    bytes.writeUInt32LE(OPCODE[call], 4);
    const needs = ['5.19.0', '6.2.0-9-amd64', '6.12.48+deb13', '6.16-rc1', '7.0.1'].map(
      (release) => {
        const facts = {
          until,
          mappings,
          hasFlusher: true,
          closing: null,
          evicting: null,
          closeLocks: closeLocksOn(release),
        };
        return flushNeedOf(new FuseRequest(bytes), facts);
      },
    );
    assert.deepEqual(needs, [before, before, before, since, since], call);
  }
});

test('flushNeedOf() lets no commit wait for a flusher that closes its converted file', () => {
  const bytes = Buffer.alloc(128);
  bytes.writeUInt32LE(OPCODE.fsync, 4);
  const request = new FuseRequest(bytes);
  const facts = {
    until: 'commit',
    mappings,
    hasFlusher: true,
    closing: request.ino,
    evicting: null,
  } as const;
  assert.equal(flushNeedOf(request, { ...facts, closeLocks: true }), 'bypass');
  assert.equal(flushNeedOf(request, { ...facts, closeLocks: false }), 'flush');
});
