import assert from 'node:assert/strict';
import { test } from 'node:test';

import { Cluster } from './testing/cluster.suite.ts';

const ET = 1000;

function leasesOf(cluster: Cluster): string[] {
  return cluster
    .running()
    .filter(({ raft }) => raft.leaseValid(cluster.now))
    .map(({ id }) => id);
}

test('D6: a leadership transfer ends the lease, even if it is aborted after TimeoutNow', () => {
  const cluster = Cluster.of(3, { leases: true });
  cluster.elect('n1');
  cluster.run(100);
  assert.deepEqual(leasesOf(cluster), ['n1']);
  const { raft } = cluster.get('n1');
  assert.ok(raft.transferLeadership('n2').ok);
  assert.deepEqual(leasesOf(cluster), []);
  cluster.get('n1').drain();
  const [late] = cluster.take({ kind: 'timeout-now' });
  assert.ok(late !== undefined);
  cluster.run(1500);
  assert.ok(cluster.propose('n1', 'a').ok, 'the transfer must have been aborted');
  cluster.run(200);
  assert.deepEqual(leasesOf(cluster), [], 'the lease must stay disabled');
  // Deliver the delayed TimeoutNow message, which tells n2 to start an election. n2 wins even
  // though all nodes heard from n1 recently, so a lease held by n1 would have been unsafe.
  cluster.partition(['n1'], ['n2', 'n3']);
  cluster.step({ ...late });
  cluster.stabilize();
  assert.deepEqual(
    cluster.leaders().map(({ id }) => id),
    ['n1', 'n2'],
  );
});

test('D7: a lease expires before another leader can be elected', () => {
  const cluster = Cluster.of(3, { leases: true });
  cluster.elect('n1');
  cluster.run(350);
  cluster.partition(['n1'], ['n2', 'n3']);
  const cutAt = cluster.now;
  while (cluster.leaders().length === 1) {
    const before = cluster.now;
    cluster.run(10);
    if (before - cutAt >= 0.9 * ET) assert.ok(!cluster.get('n1').raft.leaseValid(before));
  }
  assert.ok(cluster.now - cutAt >= 0.9 * ET);
  assert.ok(leasesOf(cluster).length <= 1);
});

test('D8: a restarted voter does not vote while a lease may still be valid', () => {
  const cluster = Cluster.of(3, { leases: true });
  cluster.elect('n1');
  cluster.run(300);
  cluster.crash('n2');
  cluster.restart('n2');
  const last = { index: 1, term: 1 };
  cluster.wire = [];
  cluster.step({ kind: 'pre-vote', from: 'n3', to: 'n2', term: 2, last });
  cluster.step({ kind: 'vote', from: 'n3', to: 'n2', term: 2, last, transfer: false });
  assert.deepEqual(cluster.wire, []);
  assert.equal(cluster.get('n2').raft.currentTerm, 1);
  // After an election timeout, the node may vote again.
  cluster.now += ET;
  cluster.step({ kind: 'pre-vote', from: 'n3', to: 'n2', term: 2, last });
  assert.equal(cluster.wire.length, 1);
});

test('D9: a lease expires even while the leader is paused', () => {
  const cluster = Cluster.of(3, { leases: true });
  cluster.elect('n1');
  cluster.run(100);
  const { raft } = cluster.get('n1');
  assert.ok(raft.leaseValid(cluster.now));
  // The node's own clock has not advanced. `leaseValid` must still see from its argument, which is
  // one election timeout later, that the lease has expired.
  assert.ok(!raft.leaseValid(cluster.now + ET));
});

test('a lost connection does not start an election while a lease may be valid', () => {
  const cluster = Cluster.of(3, { leases: true, fastFailover: true });
  cluster.elect('n1');
  // Disconnect n3 from the leader, so that n3 is willing to vote for another node. Now only n2
  // prevents a new leader from being elected while the lease of n1 is valid.
  cluster.cut('n1', 'n3');
  cluster.cut('n3', 'n1');
  cluster.run(3000);
  cluster.get('n2').raft.connectionClosed('n1');
  cluster.partition(['n1'], ['n2', 'n3']);
  const end = cluster.now + 2000;
  while (cluster.now < end) {
    cluster.run(10);
    const others = cluster.leaders().filter(({ id }) => id !== 'n1');
    if (leasesOf(cluster).includes('n1')) assert.deepEqual(others, []);
  }
});

test('a lease starts when the leader sent its message, not when the reply arrived', () => {
  const cluster = Cluster.of(3, { leases: true });
  cluster.elect('n1');
  cluster.run(1000);
  cluster.now += 100;
  cluster.tick('n1');
  const sentAt = cluster.now;
  cluster.deliver({ kind: 'heartbeat' });
  cluster.now += 800;
  cluster.deliver({ kind: 'heartbeat-reply' });
  const { raft } = cluster.get('n1');
  assert.ok(raft.leaseValid(sentAt + 899));
  assert.ok(!raft.leaseValid(sentAt + 900));
});

test('leaseValid() is true only with leases on, for a leader with a commit in its term', () => {
  const plain = Cluster.of(3);
  plain.elect('n1');
  plain.run(100);
  assert.deepEqual(leasesOf(plain), []);
  const cluster = Cluster.of(3, { leases: true });
  cluster.timeout('n1');
  cluster.now += ET;
  cluster.deliver({ kind: 'pre-vote' });
  cluster.deliver({ kind: 'pre-vote-reply' });
  cluster.deliver({ kind: 'vote' });
  cluster.deliver({ kind: 'vote-reply' });
  assert.equal(cluster.role('n1'), 'leader');
  cluster.tick('n1');
  assert.deepEqual(leasesOf(cluster), []);
});

test('a voter that has learned of a newer term still does not vote during a lease', () => {
  const cluster = Cluster.of(3, { leases: true });
  cluster.elect('n1');
  cluster.run(300);
  const route = { from: 'n3', to: 'n2', term: 2 } as const;
  cluster.step({ kind: 'pre-vote-reply', ...route, granted: false });
  cluster.step({ kind: 'vote', ...route, last: { index: 9, term: 1 }, transfer: false });
  const replies = cluster.wire.filter((message) => message.kind === 'vote-reply');
  assert.deepEqual(
    replies.map(({ granted }) => granted),
    [false],
  );
});

test('campaignNow() and campaignSoon() wait until a lease can no longer be valid', () => {
  for (const stand of ['campaignNow', 'campaignSoon'] as const) {
    const cluster = Cluster.of(3, { leases: true });
    cluster.elect('n1');
    cluster.cut('n1', 'n3');
    cluster.cut('n3', 'n1');
    cluster.run(3000);
    cluster.crash('n2');
    cluster.restart('n2');
    cluster.partition(['n1'], ['n2', 'n3']);
    cluster.get('n2').raft[stand]();
    cluster.run(300);
    assert.deepEqual(leasesOf(cluster), ['n1'], stand);
    assert.equal(cluster.leaders().length, 1, stand);
  }
});
