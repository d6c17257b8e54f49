import assert from 'node:assert/strict';
import { test } from 'node:test';

import { FREE_BYTES } from '../../../base/disk/free-space.ts';
import type { GroupId, NodeId } from '../../../base/pure/ids.ts';
import { SECOND, SLEEP_AFTER_MS, TestCluster, type TestNode } from '../cluster.suite.ts';
import { handoffNameOf } from '../handoff/file.ts';
import { CLUSTER_GROUP } from '../node-ports.ts';
import type { StoredCopy } from './stored-copy.ts';

const THIRD: GroupId = SECOND + 1;

/**
 * Starts a cluster in which nodes `a` and `b` store data, and `c` is a witness, which votes but has
 * no database. Also opens a second Raft group, `SECOND`, with `a` as its leader.
 */
function withWitness(trailingBytes = 1e6): TestCluster {
  const cluster = new TestCluster('witness', trailingBytes);
  const { members } = cluster.leaderOf(CLUSTER_GROUP).replica(CLUSTER_GROUP).raft.config;
  for (const node of cluster.all()) node.open(SECOND, members, false);
  cluster.node('a').host.groups.wake(SECOND);
  leads(cluster, 'a');
  return cluster;
}

/** Waits until node `id` is the leader of the Raft group `SECOND`, and returns that node. */
function leads(cluster: TestCluster, id: NodeId): TestNode {
  const node = cluster.node(id);
  cluster.until(() => node.replicas.get(SECOND)?.isReady === true);
  return node;
}

/** Compacts the second group's log on a node as far as possible. */
function compact(cluster: TestCluster, id: NodeId): void {
  cluster
    .node(id)
    .replica(SECOND)
    .compact(0, () => {});
  cluster.clock.settle();
}

test('a witness votes for every database, and stores its log but not its data', () => {
  const cluster = withWitness();
  const leader = leads(cluster, 'a');
  assert.equal(leader.count(SECOND, 'x'), '1');
  cluster.clock.advance(100);
  const witness = cluster.node('c');
  const { config, commit, first } = witness.replica(SECOND).raft;
  assert.ok(config.voters.includes('c'));
  assert.deepEqual([first, commit], [1, leader.replica(SECOND).raft.commit]);
  assert.equal(witness.machines.has(SECOND), false);
  assert.equal(witness.machines.has(CLUSTER_GROUP), true);
});

test('two data nodes and a witness survive the loss of one data node, but not of both', () => {
  const cluster = withWitness();
  cluster.network.partition(['a', 'c']);
  cluster.clock.advance(3000);
  assert.equal(leads(cluster, 'a').count(SECOND, 'x'), '1');
  cluster.network.partition();
  const witness = cluster.node('c').replica(SECOND);
  const outcomes: string[] = [];
  for (let round = 0; round < 20; round++) {
    const deadline = cluster.clock.now() + 500;
    witness.read(deadline, ({ kind }) => outcomes.push(kind));
    const run = (): never => assert.fail('a witness must not execute commands');
    witness.propose({ run, deadline, done: ({ kind }) => outcomes.push(kind) });
    cluster.clock.advance(1000);
  }
  assert.deepEqual(new Set(outcomes), new Set(['refused', 'timeout']));
});

test('a lagging data node gets the missing entries from the witness, then becomes leader', () => {
  const cluster = withWitness();
  assert.equal(leads(cluster, 'a').count(SECOND, 'x'), '1');
  cluster.network.partition(['a', 'c']);
  assert.equal(leads(cluster, 'a').count(SECOND, 'x'), '2');
  cluster.clock.advance(100);
  cluster.network.heal();
  cluster.network.partition(['b', 'c']);
  assert.equal(leads(cluster, 'b').count(SECOND, 'x'), '3');
  cluster.network.heal();
  assert.deepEqual(cluster.settled(SECOND), { x: 3 });
});

test('a witness keeps entries that a data node lacks, even if the group is idle', () => {
  const cluster = withWitness();
  assert.equal(leads(cluster, 'a').count(SECOND, 'x'), '1');
  cluster.network.partition(['a', 'c']);
  assert.equal(leads(cluster, 'a').count(SECOND, 'x'), '2');
  cluster.clock.advance(10 * SLEEP_AFTER_MS);
  cluster.network.heal();
  cluster.network.partition(['b', 'c']);
  assert.equal(leads(cluster, 'b').count(SECOND, 'x'), '3');
});

/** Leaves the second count on `a` and in the witness's files, but in no other log. */
function withHandoff(): TestCluster {
  const cluster = withWitness(0);
  assert.equal(leads(cluster, 'a').count(SECOND, 'x'), '1');
  cluster.network.partition(['a', 'c']);
  assert.equal(leads(cluster, 'a').count(SECOND, 'x'), '2');
  cluster.clock.advance(100);
  compact(cluster, 'c');
  assert.equal(cluster.node('c').replica(SECOND).logBytes, 0);
  return cluster;
}

function connectOnly(cluster: TestCluster, ...ids: NodeId[]): void {
  cluster.network.heal();
  cluster.network.partition(ids);
}

function copyOnWitness(cluster: TestCluster): StoredCopy {
  const { groups } = cluster.node('c').host;
  return groups.copyOf(groups.all.get(SECOND) ?? assert.fail('no group'));
}

test('a witness hands over the entries that have left its log, and then deletes them', () => {
  const cluster = withHandoff();
  connectOnly(cluster, 'b', 'c');
  assert.equal(leads(cluster, 'b').count(SECOND, 'x'), '3');
  assert.ok(copyOnWitness(cluster).keptBytes > 0);
  cluster.network.heal();
  cluster.until(() => copyOnWitness(cluster).keptBytes === 0);
});

test('a witness shortens its log again if that has grown during a compaction', () => {
  const cluster = withWitness(0);
  const { handoff = assert.fail('no witness') } = cluster.node('c');
  const keep = handoff.keep.bind(handoff);
  handoff.keep = (...given) => void cluster.clock.after(200, () => keep(...given));
  cluster.clock.advance(100);
  compact(cluster, 'c');
  for (const letter of 'wxyz') leads(cluster, 'a').count(SECOND, letter.repeat(600_000));
  cluster.clock.advance(600);
  assert.equal(cluster.node('c').replica(SECOND).logBytes, 0);
});

test('a witness shortens the log of a group that a burst of writes has just woken', () => {
  const cluster = withWitness(0);
  leads(cluster, 'a').count(SECOND, 'x');
  cluster.until(() => cluster.all().every(({ replicas }) => !replicas.has(SECOND)));
  cluster.node('a').host.groups.wake(SECOND);
  for (const letter of 'wxyz') leads(cluster, 'a').count(SECOND, letter.repeat(600_000));
  cluster.clock.advance(100);
  const { logBytes } = cluster.node('c').host.groups.replica(SECOND) ?? assert.fail('asleep');
  assert.ok(logBytes < 1_500_000, `${logBytes} bytes`);
});

test('a witness writes no file while the voters with data keep up', () => {
  const cluster = withWitness(0);
  assert.equal(leads(cluster, 'a').count(SECOND, 'x'), '1');
  cluster.clock.advance(100);
  compact(cluster, 'c');
  assert.equal(cluster.node('c').replica(SECOND).logBytes, 0);
  assert.equal(copyOnWitness(cluster).keptBytes, 0);
});

test('a witness without room gives up, and says so until the voter has caught up', () => {
  const cluster = withHandoff();
  cluster.node('c').disk.capacityBytes = FREE_BYTES.history;
  cluster.until(() => copyOnWitness(cluster).hasGivenUp);
  assert.equal(copyOnWitness(cluster).keptBytes, 0);
  connectOnly(cluster, 'b', 'c');
  cluster.clock.advance(60_000);
  assert.equal(cluster.node('b').replicas.get(SECOND)?.isReady, false);
  assert.equal(copyOnWitness(cluster).hasGivenUp, true);
  cluster.network.heal();
  assert.equal(leads(cluster, 'a').count(SECOND, 'x'), '3');
  assert.deepEqual(cluster.settled(SECOND), { x: 3 });
  cluster.until(() => !copyOnWitness(cluster).hasGivenUp);
});

/** Lets the witness give up the second count. Then its disk has room again. */
function withGap(): TestCluster {
  const cluster = withHandoff();
  const { disk } = cluster.node('c');
  disk.capacityBytes = FREE_BYTES.history;
  cluster.until(() => copyOnWitness(cluster).hasGivenUp);
  disk.capacityBytes = 2 * FREE_BYTES.history;
  return cluster;
}

/** `b` catches up while the witness is cut off. Then `b` is cut off again. */
function catchUpUnseen(cluster: TestCluster): void {
  connectOnly(cluster, 'a', 'b');
  cluster.until(() => cluster.node('b').machines.get(SECOND)?.counts['x'] === 2);
  cluster.clock.advance(1000);
  connectOnly(cluster, 'a', 'c');
  cluster.clock.advance(1000);
}

/** Writes to a group through `a`, and makes that entry leave the witness's log. */
function countAndCompact(cluster: TestCluster, group: GroupId, name: string): void {
  const leader = cluster.node('a');
  cluster.until(() => leader.replicas.get(group)?.isReady === true);
  leader.count(group, name);
  cluster.clock.advance(100);
  const replica = cluster.node('c').replica(group);
  replica.compact(0, () => {});
  cluster.until(() => replica.logBytes === 0);
}

test('a witness keeps no entries after a gap while the voter stays away', () => {
  const cluster = withGap();
  countAndCompact(cluster, SECOND, 'x');
  assert.equal(copyOnWitness(cluster).keptBytes, 0);
});

test('a witness keeps the entries after a gap, which the voter may have passed unseen', () => {
  const cluster = withGap();
  catchUpUnseen(cluster);
  countAndCompact(cluster, SECOND, 'x');
  connectOnly(cluster, 'b', 'c');
  assert.equal(leads(cluster, 'b').count(SECOND, 'x'), '4');
});

test('a witness keeps the entries after a gap if the voter stops just as it has caught up', () => {
  const cluster = withGap();
  cluster.network.heal();
  cluster.until(() => cluster.node('b').machines.get(SECOND)?.counts['x'] === 2);
  connectOnly(cluster, 'a', 'c');
  assert.equal(copyOnWitness(cluster).hasGivenUp, true);
  cluster.clock.advance(1000);
  countAndCompact(cluster, SECOND, 'x');
  assert.ok(copyOnWitness(cluster).keptBytes > 0);
});

test('a witness without room first gives up a group that already has a gap', () => {
  const cluster = withGap();
  catchUpUnseen(cluster);
  const { handoff = assert.fail('no witness'), disk, storage } = cluster.node('c');
  const { members } = cluster.node('a').replica(CLUSTER_GROUP).raft.config;
  for (const node of cluster.all()) node.open(THIRD, members);
  countAndCompact(cluster, SECOND, 'x'.repeat(100_000));
  countAndCompact(cluster, THIRD, 'x'.repeat(200_000));
  assert.ok(copyOnWitness(cluster).keptBytes > 0);
  const roomBytes = disk.freeBytes(storage.directory.path) - FREE_BYTES.history;
  disk.capacityBytes -= roomBytes + 50_000;
  cluster.until(() => copyOnWitness(cluster).keptBytes === 0);
  cluster.clock.advance(2000);
  assert.equal(handoff.filesOf(THIRD).length, 1);
});

test('a witness without room keeps what may be the last copy', () => {
  const cluster = withHandoff();
  cluster.network.partition();
  cluster.node('c').disk.capacityBytes = FREE_BYTES.history;
  cluster.clock.advance(10_000);
  connectOnly(cluster, 'b', 'c');
  assert.equal(leads(cluster, 'b').count(SECOND, 'x'), '3');
});

test('damage to one file of a witness is a gap, and costs no other file', () => {
  const cluster = withWitness(0);
  cluster.network.partition(['a', 'c']);
  for (const letter of ['x', 'y']) {
    leads(cluster, 'a').count(SECOND, letter.repeat(600_000));
    cluster.clock.advance(100);
    compact(cluster, 'c');
  }
  const { handoff = assert.fail('no witness'), disk, storage } = cluster.node('c');
  const [first, second = assert.fail('one file')] = handoff.filesOf(SECOND);
  disk.remove(`${storage.directory.path}/handoff/${handoffNameOf(second)}`);
  assert.equal(handoff.read(second), null);
  cluster.until(() => copyOnWitness(cluster).hasGivenUp);
  connectOnly(cluster, 'b', 'c');
  cluster.until(() => cluster.node('b').replicas.get(SECOND)?.applied === first?.through);
});

test("a returning witness needs only the log's start position, not a snapshot", () => {
  const cluster = withWitness();
  cluster.network.partition(['a', 'b']);
  assert.equal(leads(cluster, 'a').count(SECOND, 'x'), '1');
  cluster.clock.advance(100);
  compact(cluster, 'a');
  const { first } = cluster.node('a').replica(SECOND).raft;
  assert.ok(first > 2);
  cluster.network.heal();
  const witness = cluster.node('c');
  cluster.until(() => witness.replica(SECOND).raft.first === first);
  assert.equal(leads(cluster, 'a').count(SECOND, 'x'), '2');
  assert.equal(cluster.node('a').host.measures.snapshotsSent, 0);
  // Cut off b, so that a write succeeds only if the witness acknowledges it.
  cluster.network.partition(['a', 'c']);
  assert.equal(leads(cluster, 'a').count(SECOND, 'x'), '3');
});

test('a witness gets a copy of the catalog like every node', () => {
  const cluster = withWitness();
  cluster.network.partition(['a', 'b']);
  const leader = cluster.leaderOf(CLUSTER_GROUP);
  assert.equal(leader.count(CLUSTER_GROUP, 'x'), '1');
  cluster.clock.advance(100);
  leader.replica(CLUSTER_GROUP).compact(0, () => {});
  cluster.clock.settle();
  cluster.network.heal();
  const { machines } = cluster.node('c');
  cluster.until(() => machines.get(CLUSTER_GROUP)?.counts['x'] === 1);
});

test('a restarted witness keeps its log, and can wake a sleeping group', () => {
  const cluster = withWitness();
  assert.equal(leads(cluster, 'a').count(SECOND, 'x'), '1');
  cluster.until(() => cluster.all().every(({ replicas }) => !replicas.has(SECOND)));
  const before = cluster.node('c');
  before.stop();
  const { members } = cluster.leaderOf(CLUSTER_GROUP).replica(CLUSTER_GROUP).raft.config;
  const how = { join: [], bootstrapExpect: 0, role: 'witness', trailingBytes: 1e6 } as const;
  const witness = cluster.start('c', how, before.disk);
  witness.open(SECOND, members, false);
  for (let round = 2; round < 4; round++) {
    witness.host.groups.wake(SECOND);
    const since = cluster.clock.now();
    assert.equal(cluster.leaderOf(SECOND).count(SECOND, 'x'), String(round));
    assert.ok(cluster.clock.now() - since < 500, 'a client need not wait for an election');
    // The commits recur, so the group waits for another.
    cluster.clock.advance(60_000);
    cluster.until(() => cluster.all().every(({ replicas }) => !replicas.has(SECOND)));
  }
});
