import assert from 'node:assert/strict';
import { test } from 'node:test';

import { localLogOf } from './local-log.ts';

test('localLogOf() does not trust the end of a log that stays behind for room', () => {
  const room = { isBehind: false };
  const replica = { leadership: { leader: 'b' }, damaged: false, isOutside: false, room };
  const host = { groups: { replica: () => replica }, requests: {} };
  const node = {
    host,
    opened: { host, storage: { journal: { isStarved: false } } },
    held: new Map(),
    machines: new Map([[1, { recorder: { last: { index: 5 } }, applied: 5 }]]),
  };
  const parts = { node, agent: { accessTo: () => undefined } };
  assert.equal(localLogOf(parts, 1).isInTouch, true);
  room.isBehind = true;
  assert.equal(localLogOf(parts, 1).isInTouch, false);
});
