import assert from 'node:assert/strict';
import { test } from 'node:test';

import type { NodeId } from '../../../base/pure/ids.ts';
import { SECOND, TestCluster, type TestNode } from '../cluster.suite.ts';
import { CLUSTER_GROUP } from '../node-ports.ts';
import { leaveCluster } from './leaving.ts';

/** Asks a node to remove members, and returns the results. */
function remove(node: TestNode, ...ids: readonly NodeId[]): readonly (string | null)[] {
  const outcomes: (string | null)[] = [];
  for (const id of ids) node.host.requests.remove(id, 10_000, (outcome) => outcomes.push(outcome));
  return outcomes;
}

/** Stops a node without warning its peers, and starts it again from the same disk. */
function restart(cluster: TestCluster, id: NodeId): TestNode {
  const before = cluster.node(id);
  const { members } = before.replica(SECOND).raft.config;
  before.stop();
  const after = cluster.start(id, { join: [], bootstrapExpect: 0 }, before.disk);
  after.open(SECOND, members);
  return after;
}

function membersOf(node: TestNode): string {
  return node.host.config.members.map(({ id }) => id).join('');
}

test('M14: no database is lost when a node crashes while leaving a cluster of two', () => {
  const cluster = new TestCluster();
  cluster.openSecond('c').count(SECOND, 'x');
  const [staying, leaving] = ['b', 'c'].map((id) => cluster.node(id)) as [TestNode, TestNode];
  const first = remove(staying, 'a');
  cluster.until(() => first.length === 1);
  assert.deepEqual([...first, membersOf(staying)], [null, 'bc']);
  cluster.node('a').stop();
  remove(staying, 'c');
  cluster.until(() => staying.host.config.members[1]?.role === 'leaving');
  const again = restart(cluster, leaving.host.self.id);
  cluster.until(() => membersOf(staying) === 'b' && staying.replica(SECOND).isReady);
  assert.equal(staying.count(SECOND, 'x'), '2');
  cluster.until(() => again.stopped.length === 1);
  assert.match(String(again.stopped), /was removed from the cluster/);
});

test('if all nodes leave at once, the last one stays and keeps all data', () => {
  const cluster = new TestCluster();
  cluster.openSecond('b').count(SECOND, 'x');
  const left: NodeId[] = [];
  let ended = 0;
  for (const { host } of cluster.all())
    leaveCluster(host, cluster.clock, {
      onLeft: () => left.push(host.self.id),
      onEnd: (error) => {
        assert.equal(error, null);
        ended++;
      },
    });
  cluster.until(() => ended === 3);
  assert.equal(left.length, 2);
  const last = cluster.all().find(({ host }) => !left.includes(host.self.id)) ?? assert.fail();
  cluster.until(() => last.replica(SECOND).isReady && last.replica(CLUSTER_GROUP).isReady);
  assert.equal(membersOf(last), last.host.self.id);
  assert.equal(last.count(SECOND, 'x'), '2');
});

test('a node that sees its removal does not wait for the answer to its request', () => {
  const cluster = new TestCluster();
  const leader = cluster.leaderOf(CLUSTER_GROUP);
  const { host } = cluster.all().find((one) => one !== leader) ?? assert.fail();
  const request = host.requests.remove.bind(host.requests);
  host.requests.remove = (id, timeoutMs) => request(id, timeoutMs, () => {});
  const events: (string | null)[] = [];
  leaveCluster(host, cluster.clock, {
    onLeft: () => events.push('left'),
    onEnd: (error) => events.push(error),
  });
  cluster.until(() => host.wasRemoved);
  cluster.clock.advance(200);
  assert.deepEqual(events, ['left', null]);
});

test('a node that cannot leave reports the refusal, and not a timeout of its last request', () => {
  const cluster = new TestCluster();
  const { host } = cluster.node('a');
  const refusal = 'membership: Cannot remove a';
  host.requests.remove = (_id, timeoutMs, done) => {
    cluster.clock.after(Math.min(timeoutMs, 300), () => {
      done(timeoutMs < 300 ? 'unknown-outcome: The leader did not answer' : refusal);
    });
  };
  const errors: (string | null)[] = [];
  leaveCluster(host, cluster.clock, {
    onLeft: () => assert.fail('The node has left'),
    onEnd: (error) => errors.push(error),
  });
  cluster.clock.advance(21_000);
  assert.deepEqual(errors, [refusal]);
});

test('a removed node learns of it from a member that has admitted it while starting', () => {
  const cluster = new TestCluster();
  const leader = cluster.leaderOf(CLUSTER_GROUP);
  const [member, removed] = cluster.all().filter((one) => one !== leader) as [TestNode, TestNode];
  const again = ({ host, disk }: TestNode, openingMs: number): TestNode =>
    cluster.start(host.self.id, { join: [], bootstrapExpect: 0, openingMs }, disk);
  removed.stop();
  const outcomes = remove(leader, removed.host.self.id);
  cluster.until(() => outcomes.length === 1);
  assert.deepEqual(outcomes, [null]);
  // The next write stores that the removal is committed.
  leader.count(CLUSTER_GROUP, 'x');
  leader.stop();
  member.stop();
  const starting = again(member, 500);
  const returned = again(removed, 0);
  cluster.until(() => starting.transport.connected().length === 1);
  cluster.until(() => returned.stopped.length === 1);
  assert.match(String(returned.stopped), /was removed from the cluster/);
  assert.deepEqual([starting.transport.connected(), starting.stopped], [[], []]);
});

test('a leader that is removed transfers leadership first', () => {
  const cluster = new TestCluster();
  const leader = cluster.leaderOf(CLUSTER_GROUP);
  cluster.openSecond(leader.host.self.id);
  const outcomes = remove(leader, leader.host.self.id);
  cluster.until(() => outcomes.length === 1);
  assert.deepEqual(outcomes, [null]);
  assert(leader.host.wasRemoved);
  for (const group of [CLUSTER_GROUP, SECOND]) assert.notEqual(cluster.leaderOf(group), leader);
});

/** Removes the stopped node `c`, and restarts the others. */
function clusterWithoutC(): TestCluster {
  const cluster = new TestCluster();
  cluster.openSecond('a');
  cluster.node('c').stop();
  cluster.clock.advance(5000);
  const outcomes = remove(cluster.node('a'), 'c');
  cluster.until(() => outcomes.length === 1);
  assert.deepEqual(outcomes, [null]);
  // The next entry stores the commit index of the removal.
  cluster.leaderOf(CLUSTER_GROUP).count(CLUSTER_GROUP, 'x');
  cluster.clock.advance(2000);
  for (const id of ['a', 'b']) restart(cluster, id);
  cluster.clock.advance(5000);
  return cluster;
}

test('a node learns of its removal although all members have restarted since', () => {
  const cluster = clusterWithoutC();
  const again = cluster.start('c', { join: [], bootstrapExpect: 0 }, cluster.node('c').disk);
  cluster.until(() => again.stopped.length === 1);
  assert.match(String(again.stopped), /was removed from the cluster/);
});

test('a repeated removal succeeds after a restart, and that of an unknown node fails', () => {
  const cluster = clusterWithoutC();
  for (const id of ['a', 'b']) {
    const [repeated, unknown] = ['c', 'd'].map((one) => remove(cluster.node(id), one));
    cluster.clock.advance(100);
    assert.deepEqual(repeated, [null]);
    assert.deepEqual(unknown, ['invalid-request: There is no member d; the members are a, b']);
  }
});

test('a leader that leaves passes over a successor with a sick disk', () => {
  const cluster = new TestCluster();
  cluster.openSecond('c');
  const leader = cluster.leaderOf(CLUSTER_GROUP);
  const [sick, well] = cluster.all().filter((one) => one !== leader) as [TestNode, TestNode];
  sick.host.setDiskSick(true);
  // The leader cannot tell by itself that it is free to go.
  leader.host.groups.knowsGroupsOf = () => false;
  cluster.clock.advance(1000);
  const outcomes = remove(well, leader.host.self.id);
  cluster.until(() => outcomes.length === 1);
  assert.deepEqual(outcomes, [null]);
});
