import assert from 'node:assert/strict';
import { test } from 'node:test';

import { type ChainPolicy, DEFAULT_POLICY } from '../../base/pure/chain-policy.ts';
import type { Member } from '../raft/config.ts';
import { idsOf } from './layout.ts';
import { type Candidates, place } from './placement.ts';

/** Three zones with three nodes each: a1 to c3. */
const NODES = ['a', 'b', 'c'].flatMap((zone) =>
  [1, 2, 3].map((number): Member => {
    const id = `${zone}${number}`;
    return { id, incarnation: id, zone, role: 'voter', peerAddress: '', clientAddress: '' };
  }),
);

function placed(policy: Partial<ChainPolicy>, more: Partial<Candidates> = {}): readonly Member[] {
  const candidates = { key: '7', nodes: NODES, healthy: NODES, members: [], ...more };
  return place({ ...DEFAULT_POLICY, ...policy }, candidates);
}

const zonesOf = (policy: Partial<ChainPolicy>): string =>
  placed(policy)
    .map(({ zone }) => zone)
    .join('');

test('place() supports the three layouts of the CRAQ paper', () => {
  assert.match(zonesOf({ zoneCount: 2, length: 2 }), /^(.)\1(?!\1)(.)\2$/);
  assert.equal(zonesOf({ zones: ['c', 'a'], length: 2 }), 'ccaa');
  assert.equal(zonesOf({ zones: ['b:1', 'c:0', 'a:2'] }), 'bcccaa');
});

test('place() spreads the heads of many chains over all nodes', () => {
  const heads = Array.from(
    { length: 900 },
    (_, key) => placed({ length: 3 }, { key: `${key}` })[0],
  );
  for (const node of NODES) assert.ok(heads.filter((head) => head === node).length > 70, node.id);
});

test('place() keeps the members in their order, and replaces one that is down', () => {
  const members = NODES.slice(0, 3).toReversed();
  assert.deepEqual(idsOf(placed({ length: 3 }, { members })), ['a3', 'a2', 'a1']);
  const healthy = NODES.filter(({ id }) => id !== 'a3');
  assert.match(idsOf(placed({ length: 3 }, { members, healthy })).join(' '), /^a2 a1 [bc]\d$/);
});

test('place() chooses other nodes when all nodes in the policy have left the cluster', () => {
  assert.deepEqual(idsOf(placed({ order: ['gone', 'b2', 'a1'] })), ['b2', 'a1']);
  assert.equal(placed({ order: ['gone', 'lost'] }).length, 2);
});
