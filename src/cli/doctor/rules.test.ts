import assert from 'node:assert/strict';
import { test } from 'node:test';

import { judgeSpace, judgeSync } from './machine.ts';
import { judgeMembers, judgeOffset, judgeQuorum } from './rules.ts';

test('judgeSpace() and judgeSync() report full, slow and volatile disks', () => {
  assert.deepEqual(
    [1e7, 5e8, 1e10].map((diskFreeBytes) => judgeSpace({ diskFreeBytes }).level),
    ['error', 'warning', 'ok'],
  );
  assert.deepEqual(
    [0.001, 1, 80].map((ms) => judgeSync(ms).level),
    ['warning', 'ok', 'warning'],
  );
});

test('judgeQuorum() counts only voters, and judgeMembers() compares versions', () => {
  const up = {
    id: 'a',
    url: '',
    peerAddress: '',
    version: '1',
    voter: true,
    reachable: true,
    leader: false,
    error: '',
  };
  const down = { ...up, reachable: false, version: '' };
  const levels = (...members: readonly (typeof up)[]): string =>
    [judgeQuorum(members), ...judgeMembers(members, null)]
      .map(({ check, level }) => `${check} ${level}`)
      .join(', ');
  assert.equal(levels(up, up, { ...up, version: '2' }), 'quorum ok, version warning');
  assert.equal(
    levels(up, down, { ...up, voter: false }),
    'quorum error, address error, version ok',
  );
});

test('judgeOffset() does not mistake a slow response for clock skew', () => {
  const levels = [10, 4000].map(
    (roundTripMs) => judgeOffset({ offsetMs: -1900, roundTripMs }).level,
  );
  assert.deepEqual(levels, ['warning', 'ok']);
});
