import assert from 'node:assert/strict';
import { test } from 'node:test';

import { Cluster } from './testing/cluster.suite.ts';

test('D10: leadership moves every 200 ms under load, and nothing is lost', () => {
  const cluster = Cluster.of(3);
  cluster.elect('n1');
  let committed = 0;
  let moves = 0;
  for (let round = 0; round < 100; round++) {
    const leader = cluster.leaders().at(-1);
    assert.ok(leader !== undefined, `round ${round}: there is no leader`);
    for (let count = 0; count < 5; count++) if (cluster.propose(leader.id, 'x').ok) committed++;
    assert.ok(leader.raft.transferLeadership(null).ok);
    leader.drain();
    assert.ok(!cluster.propose(leader.id, 'refused meanwhile').ok);
    cluster.run(200);
    if (cluster.leaders().at(-1)?.id !== leader.id) moves++;
  }
  assert.equal(moves, 100);
  const { machine } = cluster.get('n1');
  assert.equal(machine.filter(({ kind }) => kind === 'normal').length, committed);
});

test('duplicated and delayed TimeoutNow messages start only one election', () => {
  const cluster = Cluster.of(3);
  cluster.elect('n1');
  cluster.get('n1').raft.transferLeadership('n2');
  cluster.get('n1').drain();
  const [now] = cluster.take({ kind: 'timeout-now' });
  assert.ok(now !== undefined);
  cluster.step(now);
  cluster.step(now);
  cluster.stabilize();
  assert.deepEqual([cluster.role('n2'), cluster.get('n2').raft.currentTerm], ['leader', 2]);
  cluster.step(now);
  cluster.stabilize();
  assert.equal(cluster.get('n2').raft.currentTerm, 2);
});

test('a slow node declines the lead once, because the leader may not know that it is slow', () => {
  const cluster = Cluster.of(3);
  cluster.elect('n1');
  const { raft } = cluster.get('n2');
  raft.setFitness('slow');
  const offer = {
    kind: 'timeout-now',
    from: 'n1',
    to: 'n2',
    term: 1,
    lastIndex: raft.last,
  } as const;
  cluster.step(offer);
  assert.deepEqual([raft.role, raft.currentTerm], ['follower', 1]);
  cluster.step(offer);
  assert.deepEqual([raft.role, raft.currentTerm], ['candidate', 2]);
});

test('a target that lacks entries, or may not campaign, ignores TimeoutNow', () => {
  const cluster = Cluster.of(3);
  cluster.elect('n1');
  const message = { kind: 'timeout-now', from: 'n1', to: 'n2', term: 1 } as const;
  cluster.step({ ...message, lastIndex: 2 });
  assert.equal(cluster.role('n2'), 'follower');
  cluster.step({ ...message, term: 0, lastIndex: 0 });
  cluster.step({ ...message, term: 2, lastIndex: 0 });
  assert.deepEqual([cluster.role('n2'), cluster.get('n2').raft.currentTerm], ['follower', 1]);
  cluster.crash('n3');
  cluster.get('n3').image.recovering = true;
  cluster.restart('n3');
  cluster.step({ ...message, to: 'n3', lastIndex: 0 });
  assert.equal(cluster.role('n3'), 'follower');
  assert.equal(
    cluster.get('n1').raft.transferLeadership('n3').ok,
    false,
    'a recovering node must not be a transfer target',
  );
});

test('a follower is a valid transfer target even right after a quorum check', () => {
  const cluster = Cluster.of(3);
  const leader = cluster.elect('n1');
  let looked = 0;
  for (let moment = 0; moment < 250; moment++) {
    cluster.now += 10;
    if (leader.raft.deadline() <= cluster.now) cluster.tick('n1');
    if (leader.raft.status().progress.every((peer) => !peer.recentlyActive)) {
      looked++;
      assert.ok(leader.raft.transferLeadership('n2').ok);
      leader.drain();
      cluster.wire = cluster.wire.filter(({ kind }) => kind !== 'timeout-now');
      cluster.run(1100);
    }
    cluster.stabilize();
  }
  assert.ok(looked > 0);
});

test('the default transfer target is the most up-to-date follower', () => {
  const cluster = Cluster.of(3);
  cluster.elect('n1');
  cluster.cut('n1', 'n2');
  cluster.propose('n1', 'a');
  cluster.run(50);
  assert.ok(cluster.get('n1').raft.transferLeadership(null).ok);
  assert.equal(cluster.get('n1').raft.status().transferring, 'n3');
  cluster.get('n1').drain();
  cluster.stabilize();
  assert.equal(cluster.role('n3'), 'leader');
});

test('a leader whose fitness becomes "limited" transfers leadership to a fit member', () => {
  const cluster = Cluster.of(3);
  cluster.elect('n1');
  cluster.get('n2').raft.setFitness('limited');
  cluster.run(200);
  const { raft } = cluster.get('n1');
  raft.setFitness('limited');
  assert.equal(raft.refusal, 'transferring');
  cluster.get('n1').drain();
  cluster.run(10);
  assert.equal(cluster.role('n3'), 'leader');
  cluster.run(20_000);
  assert.deepEqual([cluster.role('n3'), cluster.get('n3').raft.currentTerm], ['leader', 2]);
});

test('a leader with "limited" fitness keeps leading until another member becomes fit', () => {
  const cluster = Cluster.of(3);
  cluster.elect('n1');
  cluster.get('n2').raft.setFitness('limited');
  cluster.get('n3').raft.setFitness('limited');
  cluster.run(200);
  const { raft } = cluster.get('n1');
  raft.setFitness('limited');
  cluster.run(20_000);
  assert.deepEqual([cluster.role('n1'), raft.currentTerm, raft.refusal], ['leader', 1, null]);
  cluster.get('n2').raft.setFitness('fit');
  cluster.run(200);
  assert.deepEqual([cluster.role('n2'), raft.currentTerm], ['leader', 2]);
});

test('a member with "limited" fitness transfers leadership as soon as it is elected', () => {
  const cluster = Cluster.of(3);
  cluster.get('n1').raft.setFitness('limited');
  cluster.timeout('n1');
  cluster.stabilize();
  assert.deepEqual(
    cluster.leaders().map(({ raft }) => raft.currentTerm),
    [2],
  );
  assert.notEqual(cluster.role('n1'), 'leader');
});

test('a requested transfer succeeds even if all members have "limited" fitness', () => {
  const cluster = Cluster.of(3);
  for (const { raft } of cluster.running()) raft.setFitness('limited');
  cluster.elect('n1');
  cluster.run(200);
  assert.ok(cluster.get('n1').raft.transferLeadership(null).ok);
  cluster.get('n1').drain();
  cluster.stabilize();
  assert.notEqual(cluster.role('n1'), 'leader');
});

test('a fit leader transfers leadership only to fit members', () => {
  const cluster = Cluster.of(3);
  cluster.elect('n1');
  cluster.get('n2').raft.setFitness('unfit');
  cluster.crash('n3');
  cluster.run(3000);
  const { raft } = cluster.get('n1');
  for (const to of [null, 'n2']) assert.equal(raft.transferLeadership(to).ok, false);
  assert.equal(raft.refusal, null);
});
