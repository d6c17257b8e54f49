import assert from 'node:assert/strict';
import { test } from 'node:test';

import { SECOND, TestCluster } from '../cluster.suite.ts';
import { CLUSTER_GROUP } from '../node-ports.ts';
import { FIRST_PLACES } from './wake-queue.ts';

const GROUPS = Array.from({ length: 48 }, (_, at) => SECOND + 1 + at);

test('wake() opens a few groups at a time, and serves one that a peer wakes meanwhile', () => {
  const cluster = new TestCluster();
  const { members } = cluster.leaderOf(CLUSTER_GROUP).replica(CLUSTER_GROUP).raft.config;
  const { host, replicas } = cluster.node('a');
  for (const group of [...GROUPS, SECOND]) {
    for (const node of cluster.all()) node.open(group, members, false);
    host.groups.wake(group);
  }
  assert.equal(host.groups.awake, FIRST_PLACES);
  cluster.node('b').host.groups.wake(SECOND);
  cluster.clock.advance(200);
  assert.ok(GROUPS.every((group) => replicas.get(group)?.isReady === true));
  assert.equal(replicas.get(SECOND)?.raft.leader, 'b');
});

test('wake() does not wait for groups whose majority is down', () => {
  const cluster = new TestCluster();
  const node = cluster.leaderOf(CLUSTER_GROUP);
  const { self, groups } = node.host;
  const lost = { ...self, id: 'lost', incarnation: 'f'.repeat(16) };
  for (const group of GROUPS) node.open(group, [self, lost], false);
  for (const one of cluster.all()) one.open(SECOND, node.host.config.members, false);
  for (const group of [...GROUPS, SECOND]) groups.wake(group);
  cluster.clock.advance(200);
  assert.ok(node.replica(SECOND).isReady);
  assert.equal(node.replica(SECOND + 1).isWaking(), false);
  assert.equal(node.replica(SECOND).isWaking(), true);
});

test('wake() waits for room among the open files, and is refused if none comes', () => {
  const cluster = new TestCluster();
  const node = cluster.start('x', { join: [], bootstrapExpect: 0, openMax: 1 });
  cluster.until(() => node.replicas.get(CLUSTER_GROUP)?.isReady === true);
  const { self, groups } = node.host;
  const refused: unknown[] = [];
  groups.wakes.onRefused = (group, { code }): void => void refused.push([group, code]);
  const usage = node.open(SECOND, [self], false);
  node.open(SECOND + 1, [self], false);
  usage.begin();
  groups.wake(SECOND);
  groups.wake(SECOND + 1);
  cluster.until(() => refused.length > 0);
  usage.end();
  groups.wake(SECOND + 1);
  cluster.until(() => node.replicas.has(SECOND + 1));
  assert.deepEqual(groups.awakeIds, [SECOND + 1]);
  assert.deepEqual(refused, [[SECOND + 1, 'overloaded']]);
});
