import assert from 'node:assert/strict';
import { test } from 'node:test';

import { CONTROL_BODY_BYTES_MAX } from '../../peer/codec.ts';
import {
  decodeBeat,
  decodeBeatReply,
  encodeBeat,
  encodeBeatReply,
  ITEMS_MAX,
  UNCONFIRMED_MAX,
} from './wire.ts';

const ITEM = { group: 2, fit: false, term: 3, readSequence: 5 };
const BEAT = {
  sequence: 7,
  sentAtMs: 2,
  isLast: true,
  items: [{ ...ITEM, kind: 'standing', commit: 4 }],
} as const;
const REPLY = {
  confirmation: { since: 7, sentAtMs: 2, unconfirmed: [9] },
  items: [{ ...ITEM, recovering: true, sentAtMs: 2 }],
};

test('beats and their replies have these bytes, and no other version or part is accepted', () => {
  for (const [value, bytes, decode, hex] of [
    [BEAT, encodeBeat(BEAT), decodeBeat, '0107000000000000004001010205030405'],
    [
      REPLY,
      encodeBeatReply(REPLY),
      decodeBeatReply,
      '01070000000000000040010901020503050000000000000040',
    ],
  ] as const) {
    assert.equal(Buffer.from(bytes).toString('hex'), hex);
    assert.deepEqual(decode(bytes), value);
    assert.equal(decode(bytes.with(0, 2)), null);
    for (let end = 0; end < bytes.length; end++) assert.equal(decode(bytes.subarray(0, end)), null);
  }
});

test('the largest notes fit the control channel', () => {
  const group = 2 ** 32 - 1;
  const most = Number.MAX_SAFE_INTEGER;
  const item = { ...BEAT.items[0], group, term: most, commit: most, readSequence: most };
  const items = Array.from({ length: ITEMS_MAX }, () => ({
    ...item,
    recovering: true,
    sentAtMs: 2,
  }));
  const unconfirmed = Array.from({ length: UNCONFIRMED_MAX }, () => group);
  const confirmation = { since: most, sentAtMs: 2, unconfirmed };
  assert.ok(encodeBeat({ ...BEAT, sequence: most, items }).length <= CONTROL_BODY_BYTES_MAX);
  assert.ok(encodeBeatReply({ confirmation, items }).length <= CONTROL_BODY_BYTES_MAX);
});
