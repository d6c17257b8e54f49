// Tier: long

import assert from 'node:assert/strict';
import { mock, test } from 'node:test';

import type { GroupId, NodeId } from '../../../base/pure/ids.ts';
import { silentLogger } from '../../../base/pure/logger.ts';
import { ManualClock } from '../../../base/pure/manual-clock.ts';
import type { Role } from '../../../base/pure/role.ts';
import { Scope } from '../../../base/system/scope.ts';
import { SECOND, TestCluster, type TestNode } from '../cluster.suite.ts';
import { CLUSTER_GROUP } from '../node-ports.ts';
import { Repairs, SURVEY_MS } from './repairs.ts';
import { decodeEnds, encodeEnds } from './survey.ts';

function register(cluster: TestCluster, group: GroupId) {
  const { members } = cluster.leaderOf(CLUSTER_GROUP).replica(CLUSTER_GROUP).raft.config;
  return cluster.all().map((node) => node.open(group, members, false));
}

function areAsleep(cluster: TestCluster): boolean {
  return cluster.all().every(({ replicas }) => !replicas.has(SECOND));
}

/** Three voters and a node `d` with the given role. They share a sleeping group with one write. */
function withFourth(role: Role): TestCluster {
  const cluster = new TestCluster();
  register(cluster, SECOND);
  cluster.node('a').host.groups.wake(SECOND);
  cluster.leaderOf(SECOND).count(SECOND, 'x');
  const fourth = cluster.start('d', { join: ['a:1'], bootstrapExpect: 0, role });
  cluster.until(() => fourth.replicas.has(CLUSTER_GROUP));
  fourth.open(SECOND, [], false);
  cluster.until(() => fourth.machine(SECOND).counts['x'] === 1);
  cluster.until(() => areAsleep(cluster));
  return cluster;
}

function restart(cluster: TestCluster, id: NodeId): TestNode {
  const before = cluster.node(id);
  const after = cluster.start(id, { join: [], bootstrapExpect: 0 }, before.disk);
  after.machines.set(SECOND, before.machine(SECOND));
  after.open(SECOND, [], false);
  return after;
}

test('a node that missed writes gets them after a restart of all nodes, without a request', () => {
  const cluster = new TestCluster();
  register(cluster, SECOND);
  cluster.node('a').host.groups.wake(SECOND);
  cluster.leaderOf(SECOND).count(SECOND, 'x');
  cluster.node('c').stop();
  cluster.leaderOf(SECOND).count(SECOND, 'x');
  for (const id of ['a', 'b']) cluster.node(id).stop();
  const [, , behind] = ['a', 'b', 'c'].map((id) => restart(cluster, id));
  cluster.until(() => behind?.host.groups.repairs.lagging(0).includes(SECOND) === true);
  cluster.until(() => behind?.machine(SECOND).counts['x'] === 2);
  assert.deepEqual(behind?.host.groups.repairs.lagging(0), []);
  cluster.until(() => areAsleep(cluster));
});

/** Gives the three nodes 100 sleeping groups, each with one write. */
function manyAsleep(cluster: TestCluster): GroupId[] {
  const groups = Array.from({ length: 100 }, (_, at) => SECOND + at);
  for (const group of groups) {
    register(cluster, group);
    cluster.node('a').host.groups.wake(group);
    cluster.leaderOf(group).count(group, 'x');
  }
  cluster.until(() => cluster.all().every(({ host }) => host.groups.awake === 0));
  return groups;
}

function restartWith(cluster: TestCluster, id: NodeId, groups: GroupId[]): TestNode {
  const before = cluster.node(id);
  before.stop();
  const after = cluster.start(id, { join: [], bootstrapExpect: 0, awakeMax: 10 }, before.disk);
  for (const group of groups) {
    after.machines.set(group, before.machine(group));
    after.open(group, [], false);
  }
  return after;
}

test('a node whose journal is damaged recovers its groups a few at a time', () => {
  const cluster = new TestCluster();
  const groups = manyAsleep(cluster);
  for (const group of groups) cluster.node('c').storage.journal.damaged(group, 'a test', () => {});
  cluster.node('c').storage.journal.flush();
  cluster.clock.settle();
  const { host } = restartWith(cluster, 'c', groups);
  assert.equal(host.groups.awake, 0);
  cluster.until(() => host.groups.awake > 0);
  assert.equal(host.groups.awake, 16);
  assert.equal(host.groups.repairs.lagging(0).length, groups.length);
  cluster.until(() => host.groups.repairs.lagging(0).length === 0);
  cluster.until(() => host.groups.awake === 0);
  const { storage } = restartWith(cluster, 'c', groups);
  assert(groups.every((group) => storage.restored(group)?.recovering === null));
});

test('a node connects while clients have woken thousands of its damaged groups', () => {
  const cluster = new TestCluster();
  const groups = Array.from({ length: 1100 }, (_, at) => SECOND + at);
  for (const group of groups) cluster.node('c').storage.journal.damaged(group, 'a test', () => {});
  cluster.node('c').storage.journal.flush();
  cluster.clock.settle();
  const { host } = restartWith(cluster, 'c', groups);
  for (const group of groups) host.groups.wake(group);
  const hello = () =>
    cluster
      .node('a')
      .transport.connected()
      .find(({ id }) => id === 'c');
  cluster.until(() => hello() !== undefined);
  assert.equal(hello()?.recovering.length, 1000);
});

test('a node without a majority keeps no more groups in memory than its limit', () => {
  const cluster = new TestCluster();
  const groups = manyAsleep(cluster);
  const { host } = restartWith(cluster, 'c', groups);
  cluster.network.partition(['a', 'b'], ['c']);
  for (const group of groups) host.groups.wake(group);
  assert.equal(host.groups.awake, groups.length);
  cluster.until(() => host.groups.awake === 10);
  cluster.network.heal();
  for (const group of groups) {
    host.groups.wake(group);
    assert.equal(cluster.leaderOf(group).count(group, 'x'), '2');
  }
});

test('a replica that was cut off when it woke a group wakes the voters later', () => {
  const cluster = withFourth('replica');
  cluster.network.partition(['a', 'b', 'c'], ['d']);
  cluster.node('d').host.groups.wake(SECOND);
  cluster.clock.advance(8000);
  cluster.network.heal();
  cluster.until(() => cluster.node('d').replica(SECOND).leadership.leader !== null);
  cluster.until(() => areAsleep(cluster));
});

test('a voter catches up although all members that it knows have left a sleeping group', () => {
  const cluster = new TestCluster();
  register(cluster, SECOND);
  cluster.node('a').host.groups.wake(SECOND);
  cluster.leaderOf(SECOND).count(SECOND, 'x');
  cluster.until(() => areAsleep(cluster));
  cluster.node('c').stop();
  const added = ['d', 'e'].map((id) => cluster.start(id, { join: ['a:1'], bootstrapExpect: 0 }));
  cluster.until(() => added.every(({ replicas }) => replicas.has(CLUSTER_GROUP)));
  const team = ['c', 'd', 'e'].map((id) => cluster.node(id).host.self.incarnation);
  for (const node of added) node.open(SECOND, [], false);
  for (const id of 'abde') cluster.node(id).host.groups.place(SECOND, team);
  const voters = () => added[0]?.replicas.get(SECOND)?.raft.config.members.map(({ id }) => id);
  cluster.until(() => voters()?.toSorted().join() === 'c,d,e');
  for (const id of 'ab') cluster.node(id).host.groups.remove(SECOND);
  cluster.leaderOf(SECOND).count(SECOND, 'x');
  cluster.clock.advance(3 * SURVEY_MS);
  assert(areAsleep(cluster));
  const returned = restart(cluster, 'c');
  returned.host.groups.place(SECOND, team);
  cluster.until(() => returned.machine(SECOND).counts['x'] === 2);
});

test('a group with a standby sleeps, except to lend it the vote of a lost voter', () => {
  const cluster = withFourth('standby');
  cluster.clock.advance(6 * SURVEY_MS);
  assert(areAsleep(cluster));
  const votersAfterSleep = () => {
    cluster.clock.advance(6 * SURVEY_MS);
    assert(['a', 'b', 'd'].every((id) => !cluster.node(id).replicas.has(SECOND)));
    cluster.node('a').host.groups.wake(SECOND);
    return cluster.node('a').replica(SECOND).raft.config.voters.toSorted();
  };
  cluster.node('c').stop();
  assert.deepEqual(votersAfterSleep(), ['a', 'b', 'd']);
  cluster.clock.advance(3 * SURVEY_MS);
  restart(cluster, 'c');
  assert.deepEqual(votersAfterSleep(), ['a', 'b', 'c']);
});

test('the leaders of groups in use are spread over the voters, and then stay', () => {
  const cluster = new TestCluster();
  const groups = [2, 3, 4, 5, 6, 7];
  for (const group of groups) {
    register(cluster, group)[0]?.begin();
    cluster.node('a').host.groups.wake(group);
  }
  const leaders = () => groups.map((group) => cluster.leaderOf(group).host.self.id);
  assert.deepEqual(leaders(), ['a', 'a', 'a', 'a', 'a', 'a']);
  cluster.clock.advance(3 * SURVEY_MS);
  const spread = leaders();
  assert.deepEqual(spread.toSorted(), ['a', 'a', 'b', 'b', 'c', 'c']);
  cluster.clock.advance(3 * SURVEY_MS);
  assert.deepEqual(leaders(), spread);
});

test('no leadership goes to a voter that lags, and that of a pinned group stays', () => {
  const cluster = new TestCluster();
  const [a, groups] = [cluster.node('a'), [2, 3, 4, 5]];
  for (const group of groups) {
    register(cluster, group)[0]?.begin();
    a.host.groups.wake(group);
    a.host.groups.pin(group, group < 4);
  }
  const transfers = groups.map((group) => {
    const replica = cluster.leaderOf(group).replica(group);
    if (group >= 4) cluster.node('b').host.groups.remove(group);
    return mock.method(replica, 'transferLeadership').mock;
  });
  for (let count = 0; count < 20; count++) for (const group of [4, 5]) a.count(group, 'x');
  cluster.clock.advance(3 * SURVEY_MS);
  const targets = transfers.map(({ calls }) => calls.map(({ arguments: [to] }) => to));
  assert.deepEqual(targets.slice(0, 2), [[], []]);
  assert(!targets.flat().includes('b'));
});

test('the answer to a survey has fixed bytes', () => {
  const answer = { led: 2, ends: [[5, { index: 300, term: 7 }] as const], mark: 4 };
  const bytes = Uint8Array.of(2, 1, 5, 0xac, 2, 7, 4);
  assert.deepEqual(Uint8Array.from(encodeEnds(answer)), bytes);
  assert.deepEqual(decodeEnds(Uint8Array.of(...bytes, 8, 9)), answer);
  const crowded = { ...answer, isCrowded: true } as const;
  assert.deepEqual([...encodeEnds(crowded)], [...bytes, 1]);
  assert.deepEqual(decodeEnds(Uint8Array.of(...bytes, 1)), crowded);
  const both = { ...crowded, hasTooMuchBookkeeping: true } as const;
  assert.deepEqual([...encodeEnds(both)], [...bytes, 3]);
  assert.deepEqual(decodeEnds(Uint8Array.of(...bytes, 3)), both);
  assert.equal(decodeEnds(bytes.subarray(0, 5)), null);
});

test('the repairs of one team do not wait for those of another', () => {
  const lagging = { open: null, log: null, goal: { index: 1, term: 1 } };
  const all = new Map(
    Array.from({ length: 41 }, (_, group) => {
      return [group, { ...lagging, plan: { group }, team: ['a', group < 40 ? 'b' : 'c'] }];
    }),
  );
  const woken: GroupId[] = [];
  const port = {
    clock: { now: () => 0 },
    scope: new Scope({ clock: new ManualClock(), logger: silentLogger }),
    calls: { handle: () => {} },
    wake: ({ plan }) => woken.push(plan.group),
  };
  new Repairs({ all } as never, port as never).follow([{ id: 'a' }] as never);
  assert.deepEqual(woken.slice(15), [15, 40]);
});

test('the leaders are spread over the other voters while one has a sick disk', () => {
  const cluster = new TestCluster();
  const groups = [2, 3, 4, 5];
  for (const group of groups) {
    register(cluster, group)[0]?.begin();
    cluster.node('a').host.groups.wake(group);
  }
  cluster.node('b').host.setDiskSick(true);
  cluster.clock.advance(3 * SURVEY_MS);
  const leaders = groups.map((group) => cluster.leaderOf(group).host.self.id);
  assert.deepEqual(leaders.toSorted(), ['a', 'a', 'c', 'c']);
});

test('repairs that never end do not fill the memory, and leave places for another team', () => {
  const lagging = { open: null, log: null, goal: { index: 1, term: 1 } };
  const all = new Map<GroupId, object>();
  const add = (group: GroupId, node: NodeId) =>
    all.set(group, { ...lagging, plan: { group }, team: ['a', node] });
  for (let group = 0; group < 500; group++) add(group, 'b');
  const woken = new Set<GroupId>();
  let now = 0;
  const port = {
    awakeMax: 48,
    clock: { now: () => now },
    scope: new Scope({ clock: new ManualClock(), logger: silentLogger }),
    calls: { handle: () => {} },
    wake: ({ plan }) => woken.add(plan.group),
  };
  const repairs = new Repairs({ all } as never, port as never);
  for (; now < 600_000; now += 5000) repairs.follow([{ id: 'a' }] as never);
  assert.equal(woken.size, 48);
  add(500, 'c');
  repairs.follow([{ id: 'a' }] as never);
  assert(woken.has(500));
});
