import assert from 'node:assert/strict';
import { test } from 'node:test';

import { NONE_KEPT, type WantedEntries } from './compacted-entries.ts';
import { Cluster } from './testing/cluster.suite.ts';

test('a former leader with uncommitted entries is sent the compacted ones once', (t) => {
  const cluster = Cluster.of(3);
  cluster.elect('n1');
  cluster.partition(['n1'], ['n2', 'n3']);
  for (let count = 0; count < 30; count++) cluster.propose('n1', 'lost');
  cluster.run(5000);
  const leader = cluster.leaders().at(-1) ?? assert.fail();
  for (let count = 0; count < 50; count++) cluster.propose(leader.raft.status().id, 'missed');
  cluster.run(100);
  const all = leader.raft.entries(0, leader.raft.last);
  leader.raft.compact(leader.raft.last);
  leader.drain();
  t.mock.method(NONE_KEPT, 'keptAfter', () => 0);
  const { mock } = t.mock.method(NONE_KEPT, 'read', ({ after, bytesMax }: WantedEntries) => ({
    previous: { index: after, term: all[after - 1]?.term ?? 0 },
    entries: bytesMax === 0 ? [] : all.slice(after),
  }));
  cluster.heal();
  cluster.crash('n1');
  cluster.restart('n1');
  cluster.run(500);
  assert.equal(cluster.get('n1').raft.commit, leader.raft.last);
  assert.ok(mock.callCount() <= 5, `${mock.callCount()} appends`);
  assert.equal(mock.calls.filter((call) => call.arguments[0].bytesMax > 0).length, 1);
});
