import assert from 'node:assert/strict';
import { test } from 'node:test';

import type { GroupId } from '../../../base/pure/ids.ts';
import { SECOND, TestCluster } from '../cluster.suite.ts';
import { CLUSTER_GROUP } from '../node-ports.ts';

test('a second group has its own leader, entries and state on the same nodes', () => {
  const cluster = new TestCluster();
  const first = cluster.leaderOf(CLUSTER_GROUP);
  const other = cluster.all().find((node) => node !== first) ?? assert.fail();
  const second = cluster.openSecond(other.host.self.id);
  assert.equal(cluster.leaderOf(CLUSTER_GROUP), first);
  assert.equal(first.count(CLUSTER_GROUP, 'x'), '1');
  assert.equal(second.count(SECOND, 'x'), '1');
  assert.equal(second.count(SECOND, 'x'), '2');
  assert.equal(second.count(CLUSTER_GROUP, 'x'), 'refused');
  assert.deepEqual(cluster.settled(CLUSTER_GROUP), { x: 1 });
  assert.deepEqual(cluster.settled(SECOND), { x: 2 });
});

test('a restarted node recovers every group and reports which may have lost entries', () => {
  const cluster = new TestCluster();
  const leader = cluster.openSecond('a');
  leader.count(SECOND, 'x');
  cluster.settled(SECOND);
  const before = cluster.node('c');
  before.storage.journal.damaged(SECOND, 'a test', () => {});
  before.stop();
  const { members } = leader.replica(SECOND).raft.config;
  // Drop all messages from `c` except its connection handshake. The handshake alone must tell the
  // other nodes that `c` may have lost log entries of the Raft group `SECOND`.
  cluster.network.drop = (from) => from === 'c';
  const after = cluster.start('c', { join: [], bootstrapExpect: 0 }, before.disk);
  after.open(SECOND, members);
  assert.equal(after.replica(SECOND).raft.last, leader.replica(SECOND).raft.last);
  const hello = () => leader.transport.connected().find(({ id }) => id === 'c');
  cluster.until(() => hello() !== undefined);
  assert.deepEqual(hello()?.recovering, [SECOND]);
  for (const group of [CLUSTER_GROUP, SECOND]) {
    const { progress } = cluster.leaderOf(group).replica(group).raft.status();
    const isRecovering = progress.find(({ id }) => id === 'c')?.recovering;
    assert.equal(isRecovering, group === SECOND);
  }
  cluster.network.drop = () => false;
  leader.count(SECOND, 'x');
  cluster.until(() => !after.replica(SECOND).raft.status().recovering);
  assert.deepEqual(cluster.settled(SECOND), { x: 2 });
});

test('a damaged database is replaced by a copy from the leader of its group', () => {
  const cluster = new TestCluster();
  const leader = cluster.openSecond('a');
  leader.count(SECOND, 'x');
  cluster.settled(SECOND);
  const damaged = cluster.node('b');
  const machine = damaged.machine(SECOND);
  machine.counts = {};
  machine.isDamaged = true;
  machine.onDamaged();
  assert.equal(damaged.replica(SECOND).damaged, true);
  assert.equal(damaged.replica(CLUSTER_GROUP).damaged, false);
  leader.count(SECOND, 'x');
  cluster.until(() => !damaged.replica(SECOND).damaged);
  assert.deepEqual(cluster.settled(SECOND), { x: 2 });
});

test('a joining node is accepted and receives a snapshot', () => {
  const cluster = new TestCluster();
  const leader = cluster.leaderOf(CLUSTER_GROUP);
  const { raft } = leader.replica(CLUSTER_GROUP);
  leader.count(CLUSTER_GROUP, 'x');
  leader.replica(CLUSTER_GROUP).compact(0, () => {});
  assert(raft.first > 1, 'the log is compacted, so a new node needs a snapshot');
  const joining = cluster.start('d', { join: ['a:1'], bootstrapExpect: 0 });
  cluster.until(() => raft.config.voters.includes('d'));
  assert.deepEqual(joining.stopped, []);
  assert.deepEqual(cluster.settled(CLUSTER_GROUP), { x: 1 });
});

test('handOver() finds another leader for every group', () => {
  const cluster = new TestCluster();
  const leaving = cluster.leaderOf(CLUSTER_GROUP);
  cluster.openSecond(leaving.host.self.id);
  let calls = 0;
  leaving.host.handOver(2000, () => {
    calls++;
    assert.equal(leaving.replica(CLUSTER_GROUP).isLeader, false);
    assert.equal(leaving.replica(SECOND).isLeader, false);
  });
  assert.equal(calls, 0);
  cluster.clock.advance(1000);
  assert.equal(calls, 1);
  assert.notEqual(cluster.leaderOf(SECOND), leaving);
  leaving.host.handOver(2000, () => calls++);
  cluster.clock.settle();
  assert.equal(calls, 2, 'a node that leads no group finishes immediately');
});

test('a standby replaces a lost voter in every group until the voter returns', () => {
  const cluster = new TestCluster();
  const leader = cluster.openSecond('a');
  const standby = cluster.start('s', { join: ['a:1'], bootstrapExpect: 0, role: 'standby' });
  cluster.until(() => standby.replicas.has(CLUSTER_GROUP));
  standby.open(SECOND, []);
  const votersIn = (group: GroupId): string => {
    const { voters, votersOutgoing } = cluster.leaderOf(group).replica(group).raft.config;
    return votersOutgoing.length > 0 ? 'joint' : [...voters].sort().join('');
  };
  const untilBoth = (voters: string): void => {
    cluster.until(() => [CLUSTER_GROUP, SECOND].every((group) => votersIn(group) === voters));
  };
  cluster.clock.advance(15_000);
  untilBoth('abc');
  const lost = cluster.node('c');
  const { members } = leader.replica(SECOND).raft.config;
  lost.stop();
  cluster.clock.advance(5000);
  untilBoth('abc');
  untilBoth('abs');
  leader.count(SECOND, 'x');
  const back = cluster.start('c', { join: [], bootstrapExpect: 0 }, lost.disk);
  back.open(SECOND, members);
  untilBoth('abc');
  assert.deepEqual(cluster.settled(SECOND), { x: 1 });
});
