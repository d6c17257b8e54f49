import assert from 'node:assert/strict';
import { test } from 'node:test';

import type { GroupId } from '../../../base/pure/ids.ts';
import type { Packet } from '../../peer/transport.ts';
import { Replica } from '../../replica/replica.ts';
import { TOPIC } from '../../replica/topics.ts';
import { SECOND, TestCluster, type TestNode } from '../cluster.suite.ts';
import { CLUSTER_GROUP } from '../node-ports.ts';
import { ITEMS_MAX } from './wire.ts';

/** Adds idle groups that node `a` leads, and that a client keeps awake. */
function addGroups(cluster: TestCluster, count: number): GroupId[] {
  const { members } = cluster.leaderOf(CLUSTER_GROUP).replica(CLUSTER_GROUP).raft.config;
  const a = cluster.node('a');
  const groups = Array.from({ length: count }, (_, at) => SECOND + at);
  for (const group of groups) {
    for (const node of cluster.all()) node.open(group, members, false).begin();
    a.host.groups.pin(group, true);
    a.host.groups.wake(group);
  }
  cluster.until(() => groups.every((group) => a.replicas.get(group)?.isReady === true));
  cluster.clock.advance(2000);
  return groups;
}

/** Makes a node ignore packets, while its connections stay open. */
function drop({ host }: TestNode, isDropped: (packet: Packet, from: string) => boolean): void {
  const onPacket = host.onPacket.bind(host);
  host.onPacket = (from, packet): void => {
    if (!isDropped(packet, from)) onPacket(from, packet);
  };
}

function isBeat(packet: Packet): boolean {
  return packet.kind === 'note' && packet.topic === TOPIC.beat;
}

function contactAge(cluster: TestCluster, id: string, group: GroupId): number {
  return cluster.node(id).replica(group).raft.leaderContactAge(cluster.clock.now());
}

for (const isOneDown of [false, true]) {
  test(`idle groups cost no messages and no ticks, with ${isOneDown ? 2 : 3} nodes up`, (t) => {
    const cluster = new TestCluster();
    const groups = addGroups(cluster, isOneDown ? 10 : ITEMS_MAX + 10);
    if (isOneDown) cluster.node('c').stop();
    cluster.clock.advance(3000);
    const sends = t.mock.method(cluster.node('a').transport, 'send');
    const ticks = t.mock.method(Replica.prototype, 'tick');
    cluster.clock.advance(1000);
    assert.ok(sends.mock.callCount() <= 40, `${sends.mock.callCount()} packets`);
    assert.equal(ticks.mock.callCount(), 0);
    for (const group of groups) assert.ok(contactAge(cluster, 'b', group) <= 100);
    assert.equal(cluster.node('a').count(SECOND, 'x'), '1');
  });
}

test('quiet groups replace a silent leader within two election timeouts, and not in one', () => {
  const cluster = new TestCluster();
  const groups = addGroups(cluster, 10);
  const leaders = (id: string): unknown[] =>
    groups.map((group) => cluster.node(id).replica(group).raft.leader);
  for (const node of cluster.all())
    drop(node, (_, from) => [from, node.host.self.id].includes('a'));
  cluster.clock.advance(890);
  for (const id of ['a', 'b', 'c']) assert.ok(leaders(id).every((leader) => leader === 'a'));
  assert.ok(contactAge(cluster, 'b', SECOND) >= 890);
  cluster.clock.advance(1120);
  assert.ok(leaders('a').every((leader) => leader === null));
  assert.ok(leaders('b').every((leader) => leader === 'b' || leader === 'c'));
});

test('quiet groups replace a leader at once when its connections close', () => {
  const cluster = new TestCluster();
  const groups = addGroups(cluster, 10);
  cluster.node('a').stop();
  cluster.clock.advance(50);
  for (const group of groups)
    assert.match(`${cluster.node('b').replica(group).raft.leader}`, /b|c/);
});

for (const isLost of [false, true]) {
  test(`beats end for a closed leader if the news ${isLost ? 'is lost' : 'arrives'}`, () => {
    const cluster = new TestCluster();
    addGroups(cluster, 10);
    const lostUntil = isLost ? cluster.clock.now() + 100 : 0;
    drop(cluster.node('b'), (packet) => isBeat(packet) && cluster.clock.now() <= lostUntil);
    cluster.node('a').host.groups.remove(SECOND);
    cluster.clock.advance(800);
    assert.ok(contactAge(cluster, 'b', SECOND) >= 800);
    assert.ok(contactAge(cluster, 'b', SECOND + 1) <= 100);
  });
}

test('a quiet leader steps down when the other nodes answer, but have closed its group', () => {
  const cluster = new TestCluster();
  addGroups(cluster, 10);
  for (const id of ['b', 'c']) cluster.node(id).host.groups.remove(SECOND);
  cluster.clock.advance(2200);
  assert.equal(cluster.node('a').replica(SECOND).isLeader, false);
  assert.equal(cluster.node('a').replica(SECOND + 1).isLeader, true);
});

test('a quiet leader learns that a follower cannot lead', () => {
  const cluster = new TestCluster();
  addGroups(cluster, 10);
  cluster.node('b').host.refuseWrites(true);
  cluster.clock.advance(100);
  assert.equal(cluster.node('a').replica(SECOND).transferLeadership('b').ok, false);
  assert.equal(cluster.node('a').replica(SECOND).transferLeadership('c').ok, true);
});

test('a quiet group writes its periodic checkpoint', (t) => {
  const cluster = new TestCluster();
  addGroups(cluster, 10);
  cluster.node('a').count(SECOND, 'x');
  const persists = cluster.all().map((node) => t.mock.method(node.machine(SECOND), 'persist'));
  cluster.clock.advance(61_000);
  for (const { mock } of persists) assert.equal(mock.callCount(), 1);
});
