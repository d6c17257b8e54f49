import assert from 'node:assert/strict';
import { test } from 'node:test';

import { isOlder, isVersion } from '../../base/pure/app-versions.ts';
import { obstacleOf } from './installation.ts';

/** From old to new. The versions of one group are equal. */
const ORDER = [
  [null],
  ['0', '0.0'],
  ['0.9'],
  ['1.0.0-2'],
  ['1.0.0-alpha'],
  ['1.0.0-alpha.1'],
  ['1.0.0-rc.2', '1-rc2'],
  ['1.0.0-rc.2-4-gabcdef0'],
  ['1.0.0-rc.2.1'],
  ['1.0.0-rc.10'],
  ['1', 'v1.0.0', '1.00', '1.0+abc', 'v1.0-dirty', 'v1.0-0-g1a2b3c4'],
  ['v1.0.0-3-gf1a2b3c', 'v1.0.0-3-g0123456-dirty', '1.0+abc-3-g1a2b'],
  ['v1.0.0-12-g0a2b3c4'],
  ['1.0.1-rc.1'],
  ['1.0.1'],
  ['1.9'],
  ['1.10'],
  ['10'],
  ['2026-09-30'],
  ['2026-10-01'],
  ['9007199254740992'],
  ['9007199254740993'],
];

test('isOlder() orders every pair of versions', () => {
  const ranked = ORDER.flatMap((group, rank) => group.map((version) => ({ version, rank })));
  for (const a of ranked)
    for (const b of ranked)
      assert.equal(isOlder(a.version, b.version), a.rank < b.rank, `${a.version} ${b.version}`);
});

test('obstacleOf() names the option that a node without a version lacks', () => {
  const obstacle = obstacleOf({ version: null, problem: null }, '2');
  assert.match(String(obstacle?.message), /Give this node --app-version-file/);
});

test('isVersion() refuses what has no order', () => {
  for (const text of ['', 'latest', '44e92d86', '1.', '1..2', '1 2', '1\n', '-1', '1'.repeat(101)])
    assert.equal(isVersion(text), false, text);
});
