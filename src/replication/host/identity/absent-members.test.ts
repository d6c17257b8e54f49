import assert from 'node:assert/strict';
import { test } from 'node:test';

import { WatchedProblems } from '../../../base/pure/problems/list.suite.ts';
import { type AbsentMember, LONG_SILENCE_MS } from '../../../base/pure/redundancy.ts';
import { Scope } from '../../../base/system/scope.ts';
import { AbsentMembers } from './absent-members.ts';

const B = { id: 'b', incarnation: 'b1', peerAddress: 'b:1' };

function setUp(stored: readonly AbsentMember[] = []) {
  const problems = new WatchedProblems();
  const node = { stored, others: [B], connected: [] as (typeof B)[] };
  const absent = new AbsentMembers({
    scope: new Scope(problems),
    stored,
    others: () => node.others,
    connected: () => node.connected,
    store: (members) => void (node.stored = members),
  });
  const report = (): string => {
    absent.look();
    return problems.of('member-no-copy');
  };
  return { absent, node, report, clock: problems.clock };
}

test('a member is no copy after an unbroken hour of silence, until it connects', () => {
  const { absent, node, report, clock } = setUp();
  for (let round = 0; round < 2; round++) {
    absent.onConnected(B);
    absent.look();
    clock.advance(LONG_SILENCE_MS - 1);
    assert.equal(report(), '');
  }
  clock.advance(1);
  assert.match(report(), /b has been silent/);
  const restarted = setUp(node.stored);
  assert.match(restarted.report(), /b has been silent/);
  restarted.absent.onConnected(B);
  assert.equal(restarted.report(), '');
  assert.deepEqual(restarted.node.stored, []);
});

test('only another directory in the place of a silent member makes that empty', () => {
  const cases = [
    [{}, true],
    [{ id: 'x' }, true],
    [{ peerAddress: 'x:1' }, true],
    [{ cluster: 'other' }, true],
    [{ cluster: 'other', peerAddress: 'x:1' }, false],
    [{ id: 'x', peerAddress: 'x:1' }, false],
    [{ incarnation: 'b1' }, false],
  ] as const;
  for (const [changes, isEmpty] of cases) {
    const { absent, node, report } = setUp();
    const hello = { ...B, incarnation: 'b2', cluster: null, ...changes };
    node.connected = [B];
    absent.onHello(hello);
    assert.equal(report(), '');
    node.connected = [];
    absent.onHello(hello);
    assert.equal(report().includes('without its data'), isEmpty, JSON.stringify(changes));
    node.others = [];
    assert.equal(report(), '');
  }
});
