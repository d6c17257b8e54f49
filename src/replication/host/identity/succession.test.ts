import assert from 'node:assert/strict';
import { test } from 'node:test';

import { WRONG_SECRET } from '../../peer/handshake.ts';
import { claimIn, replacedRefusal } from './refusals.ts';
import { verdictOn } from './succession.ts';

const CLAIM = { cluster: 'c2', survivor: 'd1', atMs: 1500 };
const GOLDEN =
  'Cluster c2 has replaced the cluster of this node, by a recovery of directory d1 at ' +
  '1970-01-01T00:00:01.500Z. Disable this node, and keep its data directory, which may have ' +
  'writes that the new cluster lacks';

test('replacedRefusal() writes the golden text, which claimIn() reads', () => {
  for (const code of ['wrong-incarnation', 'wrong-cluster']) {
    assert.equal(replacedRefusal(CLAIM, code === 'wrong-incarnation'), `${code}: ${GOLDEN}`);
    assert.deepEqual(claimIn(`${code}: ${GOLDEN}`), CLAIM);
  }
});

test('claimIn() ignores a peer without the secret, and an invalid time', () => {
  assert.equal(claimIn(`${WRONG_SECRET}; it reported: wrong-cluster: ${GOLDEN}`), null);
  assert.equal(claimIn(`wrong-cluster: ${GOLDEN.replace('-01-01', '-13-01')}`), null);
});

test('verdictOn() stops a node only if the recovered directory has left its cluster', () => {
  const originals = ['running', 'seen', 'awaited', 'absent', 'no member'] as const;
  const stopping = (['member', 'trusted', 'unknown'] as const).map((source) =>
    originals.filter((original) => verdictOn({ source, original }) === 'stop'),
  );
  assert.deepEqual(stopping, [['seen', 'awaited', 'absent', 'no member'], ['absent'], []]);
});
