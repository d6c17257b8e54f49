import assert from 'node:assert/strict';
import { test } from 'node:test';

import { Cluster, memberOf } from './testing/cluster.suite.ts';
import { emptyImage } from './testing/member.suite.ts';

test('D1: a leader that does not know it was replaced does not confirm reads', () => {
  const cluster = Cluster.of(3);
  cluster.elect('n1');
  cluster.partition(['n1'], ['n2', 'n3']);
  cluster.timeout('n2');
  cluster.stabilize();
  cluster.propose('n2', 'new');
  cluster.stabilize();
  assert.deepEqual([cluster.role('n1'), cluster.get('n2').raft.commit], ['leader', 3]);
  cluster.readIndex('n1', 1);
  cluster.run(500);
  assert.equal(cluster.read(1), undefined);
  cluster.heal();
  cluster.run(500);
  assert.equal(cluster.read(1), 'failed');
});

test('D2: a new leader confirms no read before an entry of its term is committed', () => {
  const cluster = Cluster.of(3);
  cluster.elect('n1');
  // Command "a" is stored on n1 and n2 and committed, but n2 has not learned of the commit.
  cluster.cut('n1', 'n3');
  cluster.propose('n1', 'a');
  cluster.deliver({ to: 'n2' });
  cluster.deliver({ to: 'n1' });
  cluster.wire = [];
  assert.equal(cluster.get('n1').raft.commit, 2);
  cluster.partition(['n1'], ['n2', 'n3']);
  cluster.timeout('n2');
  cluster.deliver({ kind: 'pre-vote' });
  cluster.deliver({ kind: 'pre-vote-reply' });
  cluster.deliver({ kind: 'vote' });
  cluster.deliver({ kind: 'vote-reply' });
  assert.deepEqual([cluster.role('n2'), cluster.get('n2').raft.commit], ['leader', 1]);
  cluster.wire = [];
  cluster.readIndex('n2', 1);
  cluster.readIndex('n3', 2);
  // The new leader must not confirm the read yet, even after a round of heartbeats. It first has to
  // commit an entry of its own term.
  cluster.now += 100;
  cluster.tick('n2');
  cluster.deliver({ kind: 'heartbeat' });
  cluster.deliver({ kind: 'heartbeat-reply' });
  assert.equal(cluster.read(1), undefined);
  assert.equal(cluster.read(2), 'failed', 'n3 has not heard of a leader yet');
  cluster.run(300);
  assert.equal(cluster.read(1), 3);
});

test('D3: a request id is never reused, even after a restart', () => {
  const cluster = Cluster.of(3);
  cluster.elect('n1');
  const ids = new Set<number>();
  for (let start = 0; start < 5; start++) {
    for (let context = 0; context < 10; context++) {
      cluster.readIndex('n2', start * 10 + context);
      for (const message of cluster.take({ kind: 'read-request' })) {
        assert.ok(message.kind === 'read-request');
        ids.add(message.requestId);
      }
    }
    cluster.crash('n2');
    cluster.restart('n2');
    cluster.run(200);
  }
  assert.equal(ids.size, 50);
});

test('D3: a late response to an expired read request is ignored', () => {
  const cluster = Cluster.of(3);
  cluster.elect('n1');
  cluster.readIndex('n2', 1);
  const [request] = cluster.take({ kind: 'read-request' });
  assert.ok(request !== undefined);
  cluster.step(request);
  const [late] = cluster.take({ kind: 'read-reply' });
  assert.ok(late !== undefined);
  cluster.run(1500);
  assert.equal(cluster.read(1), 'failed');
  // Retry the read after a write that it must see.
  cluster.propose('n1', 'a');
  cluster.run(100);
  cluster.readIndex('n2', 2);
  cluster.step(late);
  assert.equal(cluster.read(2), undefined);
  cluster.stabilize();
  assert.equal(cluster.read(2), 2);
});

test('D4: an answer to an older message does not confirm a newer read', () => {
  const cluster = Cluster.of(3);
  cluster.elect('n1');
  cluster.now += 100;
  cluster.tick('n1');
  cluster.deliver({ kind: 'heartbeat' });
  // The heartbeat replies are already in flight when the read begins.
  const answers = cluster.take({ kind: 'heartbeat-reply' });
  assert.equal(answers.length, 2);
  cluster.readIndex('n1', 1);
  for (const answer of answers) cluster.step(answer);
  assert.equal(cluster.read(1), undefined);
  cluster.stabilize();
  assert.equal(cluster.read(1), 1);
});

test('D4: a read that arrives during a round of heartbeats waits for the next round', () => {
  const cluster = Cluster.of(3);
  cluster.elect('n1');
  cluster.readIndex('n1', 1);
  cluster.deliver({ kind: 'heartbeat', to: 'n2' });
  cluster.readIndex('n1', 2);
  assert.equal(cluster.take({ kind: 'heartbeat', to: 'n2' }).length, 0, 'no second round yet');
  cluster.deliver({ kind: 'heartbeat-reply' });
  assert.deepEqual([cluster.read(1), cluster.read(2)], [1, undefined]);
  cluster.stabilize();
  assert.equal(cluster.read(2), 1);
});

test('D5: neither learners nor removed voters confirm reads', () => {
  const cluster = Cluster.of(3);
  cluster.add('n4', emptyImage());
  cluster.elect('n1');
  const { raft } = cluster.get('n1');
  raft.changeConfig({ steps: [{ kind: 'add-learner', member: memberOf('n4') }] });
  cluster.run(100);
  cluster.partition(['n2', 'n3'], ['n1', 'n4']);
  cluster.readIndex('n1', 1);
  cluster.readIndex('n4', 2);
  cluster.run(300);
  assert.deepEqual([cluster.read(1), cluster.read(2)], [undefined, undefined]);
  cluster.heal();
  cluster.run(300);
  assert.deepEqual([cluster.read(1), cluster.read(2)], [2, 2]);
});

test('D5: in a joint configuration a read needs a majority of both voter sets', () => {
  const cluster = Cluster.of(3);
  cluster.add('n4', emptyImage());
  cluster.add('n5', emptyImage());
  cluster.elect('n1');
  const { raft } = cluster.get('n1');
  const add = (id: string) => ({ kind: 'add-learner', member: memberOf(id) }) as const;
  raft.changeConfig({ steps: [add('n4'), add('n5')] });
  cluster.run(100);
  cluster.partition(['n4', 'n5'], ['n1', 'n2', 'n3']);
  raft.changeConfig({
    steps: [
      { kind: 'promote', id: 'n4' },
      { kind: 'promote', id: 'n5' },
      { kind: 'remove', id: 'n2' },
      { kind: 'remove', id: 'n3' },
    ],
  });
  cluster.readIndex('n1', 1);
  cluster.run(300);
  assert.equal(cluster.read(1), undefined, 'n1, n2 and n3 are a quorum of the old voters only');
  cluster.heal();
  cluster.run(300);
  assert.notEqual(cluster.read(1), undefined);
});

test('D11: a leadership transfer request returns immediately in every role', () => {
  const cluster = Cluster.of(3);
  const ask = (id: string, to: string | null): string => {
    const result = cluster.get(id).raft.transferLeadership(to);
    return result.ok ? 'ok' : result.reason;
  };
  assert.equal(ask('n1', null), 'not-leader');
  cluster.partition(['n1'], ['n2', 'n3']);
  cluster.timeout('n1');
  assert.equal(ask('n1', 'n2'), 'not-leader', 'a pre-candidate must reject the request');
  cluster.heal();
  cluster.elect('n2');
  assert.equal(ask('n2', 'n9'), 'no-target');
  assert.equal(ask('n2', 'n2'), 'no-target');
  assert.equal(ask('n2', null), 'ok');
  assert.equal(ask('n2', 'n3'), 'transferring');
});

test('D12: a follower receives the read index even if it has not applied it yet', () => {
  const cluster = Cluster.of(3, { commitNoticeDelayMs: 50 });
  cluster.elect('n1');
  cluster.run(100);
  cluster.get('n2').autoIo = false;
  cluster.propose('n1', 'a');
  cluster.stabilize();
  assert.deepEqual([cluster.get('n1').raft.commit, cluster.get('n2').applied], [2, 1]);
  cluster.readIndex('n2', 1);
  cluster.stabilize();
  assert.deepEqual([cluster.read(1), cluster.get('n2').applied], [2, 1]);
  // The leader's reply to the read request told n2 the commit index. The read now waits only for n2
  // to finish its disk writes.
  assert.equal(cluster.get('n2').raft.commit, 2);
  cluster.get('n2').finishWrites();
  cluster.get('n2').drain();
  assert.equal(cluster.get('n2').applied, 2);
});

test('D13: pending reads fail when the leader steps down, even if replies arrive later', () => {
  const cluster = Cluster.of(3);
  cluster.elect('n1');
  cluster.readIndex('n1', 1);
  cluster.deliver({ kind: 'heartbeat' });
  const answers = cluster.take({ kind: 'heartbeat-reply' });
  const last = { index: 1, term: 1 };
  cluster.step({ kind: 'vote', from: 'n2', to: 'n1', term: 2, last, transfer: true });
  assert.equal(cluster.read(1), 'failed');
  for (const answer of answers) cluster.step(answer);
  assert.equal(cluster.read(1), 'failed');
});

test('D13: a follower’s read fails when the leader changes', () => {
  const cluster = Cluster.of(3);
  cluster.elect('n1');
  cluster.readIndex('n2', 1);
  cluster.take({ kind: 'read-request' });
  cluster.crash('n1');
  cluster.timeout('n3');
  cluster.stabilize();
  assert.equal(cluster.read(1), 'failed');
});

test('readIndex() on a single voter is always confirmed immediately', () => {
  const cluster = Cluster.of(1);
  cluster.tick('n1');
  for (let context = 1; context < 5; context++) {
    cluster.readIndex('n1', context);
    assert.equal(cluster.read(context), 1);
    cluster.run(250);
  }
});

test('a pending read is confirmed when the leader becomes the only voter', () => {
  const cluster = Cluster.of(2);
  cluster.elect('n1');
  cluster.crash('n2');
  cluster.readIndex('n1', 1);
  assert.equal(cluster.read(1), undefined);
  const { raft } = cluster.get('n1');
  raft.changeConfig({ steps: [{ kind: 'remove', id: 'n2' }] });
  cluster.get('n1').drain();
  assert.equal(cluster.read(1), 1);
});

test('a recovering follower does not count towards a read quorum, even for its own read', () => {
  const cluster = Cluster.of(3);
  cluster.elect('n1');
  cluster.propose('n1', 'a');
  cluster.run(100);
  cluster.crash('n3');
  cluster.get('n3').image.recovering = true;
  cluster.get('n3').restart(cluster.now);
  cluster.connect('n1', 'n3');
  cluster.partition(['n2'], ['n1', 'n3']);
  const envelope = { from: 'n3', to: 'n1', term: 1 };
  cluster.step({ kind: 'read-request', ...envelope, requestId: 9 });
  assert.equal(cluster.take({ kind: 'read-reply' }).length, 0);
});

test('a follower’s request confirms no read until it has acknowledged on its connection', () => {
  const cluster = Cluster.of(3);
  cluster.elect('n1');
  cluster.propose('n1', 'a');
  cluster.run(100);
  cluster.partition(['n2'], ['n1', 'n3']);
  // A greeting need not mention that the follower is recovering.
  cluster.get('n1').raft.connectionOpened('n3', false);
  cluster.step({ kind: 'read-request', from: 'n3', to: 'n1', term: 1, requestId: 9 });
  assert.equal(cluster.take({ kind: 'read-reply' }).length, 0);
});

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
  let leasedMs = 0;
  while (cluster.now < end) {
    cluster.run(10);
    if (!leasesOf(cluster).includes('n1')) continue;
    leasedMs += 10;
    const others = cluster.leaders().filter(({ id }) => id !== 'n1');
    assert.deepEqual(others, []);
  }
  assert.ok(leasedMs > ET / 2, `n1 had its lease for only ${leasedMs} ms`);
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
