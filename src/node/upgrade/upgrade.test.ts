import assert from 'node:assert/strict';
import { test } from 'node:test';

import { EMPTY_CONFIG } from '../../replication/raft/config-codec.ts';
import { PLAIN_ROLE } from '../../replication/raft/config.ts';
import { wouldWin } from './upgrade.ts';

const members = ['a', 'b', 'c', 'd'].map((id) => {
  return { id, incarnation: `${id}1`, peerAddress: '', clientAddress: '', ...PLAIN_ROLE };
});
const THREE = { ...EMPTY_CONFIG, voters: ['a', 'b', 'c'], learners: ['d'], members };
const JOINT = { ...THREE, voters: ['a', 'c', 'd'], votersOutgoing: ['a', 'b', 'c'], learners: [] };
const last = { term: 2, index: 10 };

for (const [expected, when, others, config] of [
  [true, 'another voter has the same log', { b1: last }, THREE],
  [true, 'a longer log has an older term', { b1: { term: 1, index: 99 } }, THREE],
  [true, 'only a minority has more', { b1: { term: 2, index: 11 }, c1: last }, THREE],
  [false, 'it is alone', {}, THREE],
  [false, 'the other voter has one more entry', { b1: { term: 2, index: 11 } }, THREE],
  [false, 'the other voter has a newer term', { b1: { term: 3, index: 5 } }, THREE],
  [false, 'the other voter may have lost entries', { b1: null }, THREE],
  [false, 'the other voter has another data directory', { b2: last }, THREE],
  [false, 'the other node is a learner', { d1: last }, THREE],
  [false, 'only the old voters of a joint configuration agree', { b1: last }, JOINT],
  [true, 'both sides of a joint configuration agree', { c1: last }, JOINT],
] as const) {
  test(`wouldWin() is ${expected} when ${when}`, () => {
    const rows = Object.entries({ a1: last, ...others });
    const known = new Map(rows.map(([key, end]) => [key, JSON.stringify(end)]));
    assert.equal(wouldWin({ config, last }, known), expected);
  });
}
