import assert from 'node:assert/strict';
import { test } from 'node:test';

import type { GroupId, NodeId } from '../../../base/pure/ids.ts';
import type { Machine } from '../../replica/machine.ts';
import { TOPIC } from '../../replica/topics.ts';
import { SECOND, SLEEP_AFTER_MS, TestCluster, type TestNode } from '../cluster.suite.ts';
import { CLUSTER_GROUP } from '../node-ports.ts';
import { LARGE_BOOKKEEPING_BYTES } from './bookkeeping.ts';

/**
 * Starts three nodes, opens the replication group `SECOND` on each, and writes to it once. The
 * nodes close this group whenever it is idle.
 */
function withSecond(): TestCluster {
  const cluster = new TestCluster();
  const { members } = cluster.leaderOf(CLUSTER_GROUP).replica(CLUSTER_GROUP).raft.config;
  for (const node of cluster.all()) node.open(SECOND, members, false);
  cluster.node('b').host.groups.wake(SECOND);
  assert.equal(cluster.leaderOf(SECOND).count(SECOND, 'x'), '1');
  return cluster;
}

function sleepers(cluster: TestCluster): readonly NodeId[] {
  return cluster
    .all()
    .filter(({ replicas }) => !replicas.has(SECOND))
    .map(({ host }) => host.self.id);
}

function areAsleep(cluster: TestCluster): boolean {
  return sleepers(cluster).length === cluster.all().length;
}

test('a group is not loaded on any node until it is needed', () => {
  const cluster = new TestCluster();
  const { members } = cluster.leaderOf(CLUSTER_GROUP).replica(CLUSTER_GROUP).raft.config;
  for (const node of cluster.all()) node.open(SECOND, members, false);
  cluster.clock.advance(10_000);
  assert(areAsleep(cluster));
  cluster.node('c').host.groups.wake(SECOND);
  cluster.clock.advance(50);
  assert.equal(
    cluster.leaderOf(SECOND),
    cluster.node('c'),
    'the node that wakes the group becomes its leader',
  );
});

test('a node that is not an initial member of a group waits for the first log entry', () => {
  const cluster = new TestCluster();
  const { members } = cluster.leaderOf(CLUSTER_GROUP).replica(CLUSTER_GROUP).raft.config;
  const joining = cluster.start('d', { join: ['a:1'], bootstrapExpect: 0 });
  cluster.until(() => joining.replicas.has(CLUSTER_GROUP));
  joining.open(SECOND, members);
  cluster.clock.advance(1000);
  assert.deepEqual(joining.replica(SECOND).raft.config.voters, []);
});

test('an idle group sleeps on all members together, and wakes with its data intact', () => {
  const cluster = withSecond();
  cluster.until(() => areAsleep(cluster));
  cluster.clock.advance(60_000);
  assert(areAsleep(cluster), 'the groups stay asleep');
  for (const id of ['a', 'b', 'c']) {
    cluster.node(id).host.groups.wake(SECOND);
    cluster.clock.advance(50);
    assert.equal(cluster.leaderOf(SECOND), cluster.node(id));
    assert.match(cluster.node(id).count(SECOND, 'x'), /[234]/);
    cluster.until(() => areAsleep(cluster));
  }
  for (const { host } of cluster.all()) host.groups.wake(SECOND);
  cluster.until(() => sleepers(cluster).length === 0);
  assert.deepEqual(cluster.settled(SECOND), { x: 4 });
});

test('a group that goes to sleep closes a database that only a checkpoint has opened', () => {
  const cluster = withSecond();
  const compact = ({ host }: TestNode): void => host.groups.replica(SECOND)?.compact(0, () => {});
  cluster.settled(SECOND);
  for (const node of cluster.all()) compact(node);
  cluster.until(() => areAsleep(cluster));
  cluster.clock.advance(1000);
  cluster.node('a').host.groups.wake(SECOND);
  cluster.clock.advance(50);
  const follower = cluster.node('c');
  assert.equal(follower.openMachines.size, 0);
  compact(follower);
  assert.equal(follower.openMachines.size, 1);
  cluster.until(() => follower.host.groups.replica(SECOND) === null);
  assert.equal(follower.openMachines.size, 0);
});

test('a group stays awake on all nodes while a client of any node uses it', () => {
  const cluster = new TestCluster();
  const { members } = cluster.leaderOf(CLUSTER_GROUP).replica(CLUSTER_GROUP).raft.config;
  const usages = cluster.all().map((node) => node.open(SECOND, members, false));
  usages[0]?.begin();
  cluster.node('a').host.groups.wake(SECOND);
  cluster.clock.advance(4 * SLEEP_AFTER_MS);
  assert.deepEqual(sleepers(cluster), []);
  usages[0]?.end();
  cluster.clock.advance(SLEEP_AFTER_MS - 1000);
  assert.deepEqual(sleepers(cluster), []);
  cluster.until(() => areAsleep(cluster));
});

test('a group sleeps while a member is down, which later gets what it has missed', () => {
  const cluster = withSecond();
  cluster.clock.advance(1000);
  const before = cluster.node('c');
  before.stop();
  cluster.leaderOf(SECOND).count(SECOND, 'x');
  cluster.until(() => ['a', 'b'].every((id) => sleepers(cluster).includes(id)));
  const after = cluster.start('c', { join: [], bootstrapExpect: 0 }, before.disk);
  after.machines.set(SECOND, before.machine(SECOND));
  after.open(SECOND, [], false);
  cluster.until(() => after.machine(SECOND).counts['x'] === 2);
  cluster.until(() => areAsleep(cluster));
});

test('a restarted member keeps a sleeping group and all its entries', () => {
  const cluster = withSecond();
  cluster.until(() => areAsleep(cluster));
  const { members } = cluster.leaderOf(CLUSTER_GROUP).replica(CLUSTER_GROUP).raft.config;
  const before = cluster.node('c');
  before.stop();
  const after = cluster.start('c', { join: [], bootstrapExpect: 0 }, before.disk);
  after.machines.set(SECOND, before.machine(SECOND));
  after.open(SECOND, members, false);
  cluster.clock.advance(10_000);
  assert(areAsleep(cluster));
  after.host.groups.wake(SECOND);
  assert.equal(cluster.leaderOf(SECOND).count(SECOND, 'x'), '2');
  assert.deepEqual(cluster.settled(SECOND), { x: 2 });
});

test('a group with a non-voting replica sleeps, and the replica can wake the voters', () => {
  const cluster = withSecond();
  const replica = cluster.start('r', { join: ['a:1'], bootstrapExpect: 0, role: 'replica' });
  cluster.until(() => replica.replicas.has(CLUSTER_GROUP));
  replica.open(SECOND, [], false);
  cluster.until(() => cluster.leaderOf(SECOND).replica(SECOND).raft.config.learners.length === 1);
  cluster.until(() => areAsleep(cluster));
  assert.deepEqual(replica.machine(SECOND).counts, { x: 1 });
  replica.host.groups.wake(SECOND);
  assert.equal(cluster.leaderOf(SECOND).count(SECOND, 'x'), '2');
  assert.deepEqual(cluster.settled(SECOND), { x: 2 });
});

test('a sleeping group is updated when nodes join or leave the cluster', () => {
  const cluster = withSecond();
  cluster.until(() => areAsleep(cluster));
  const joining = cluster.start('d', { join: ['a:1'], bootstrapExpect: 0 });
  cluster.until(() => joining.replicas.has(CLUSTER_GROUP));
  joining.open(SECOND, [], false);
  const votersOf = (node: TestNode): readonly NodeId[] =>
    node.replicas.get(SECOND)?.raft.config.voters ?? [];
  cluster.until(() => cluster.all().some((node) => votersOf(node).includes('d')));
  cluster.until(() => areAsleep(cluster));
  assert.deepEqual(joining.machine(SECOND).counts, { x: 1 });
  const { requests } = cluster.leaderOf(CLUSTER_GROUP).host;
  const outcomes: (string | null)[] = [];
  requests.remove('b', 10_000, (outcome) => outcomes.push(outcome));
  cluster.until(() => outcomes.length === 1);
  assert.equal(outcomes[0], null);
  const others = ['a', 'c', 'd'].map((id) => cluster.node(id));
  assert(others.every((node) => !node.host.groups.hasMember('b')));
  cluster.until(() => others.every((node) => !node.replicas.has(SECOND)));
});

test('all groups move to a newly joined node when the only other node is removed', () => {
  const cluster = new TestCluster();
  const alone = cluster.start('x', { join: [], bootstrapExpect: 0 });
  cluster.until(() => alone.replicas.get(CLUSTER_GROUP)?.isReady === true);
  const { members } = alone.replica(CLUSTER_GROUP).raft.config;
  // Use enough groups that updating their members takes several batches.
  const groups = Array.from({ length: 40 }, (_, at) => SECOND + at);
  for (const group of groups) alone.open(group, members, false);
  for (const group of groups) alone.host.groups.wake(group);
  cluster.until(() => alone.host.groups.awake === 0);
  const joining = cluster.start('y', { join: ['x:1'], bootstrapExpect: 0 });
  cluster.until(() => joining.replicas.has(CLUSTER_GROUP));
  for (const group of groups) joining.open(group, [], false);
  cluster.until(() => alone.replica(CLUSTER_GROUP).raft.config.voters.includes('y'));
  alone.host.requests.remove('x', 10_000, () => {});
  const votersOf = (group: GroupId): string => {
    joining.host.groups.wake(group);
    return joining.host.groups.replica(group)?.raft.config.voters.join() ?? '';
  };
  cluster.until(() => groups.every((group) => votersOf(group) === 'y'));
});

test('a group keeps its members while its leader does not know the cluster members', () => {
  const cluster = withSecond();
  const leader = cluster.leaderOf(SECOND);
  leader.host.groups.follow([]);
  cluster.clock.advance(1000);
  const { raft } = leader.replica(SECOND);
  assert.equal(raft.status().configIndex, 1);
  assert.equal(raft.role, 'leader');
});

test('groups without a majority do not block membership changes in other groups', () => {
  const cluster = new TestCluster();
  const node = cluster.leaderOf(CLUSTER_GROUP);
  const { members } = node.replica(CLUSTER_GROUP).raft.config;
  const { self, groups } = node.host;
  const lost = { ...self, id: 'lost', incarnation: 'f'.repeat(16) };
  for (let at = 1; at <= 16; at++) node.open(SECOND + at, [self, lost], false);
  for (const one of cluster.all()) one.open(SECOND, one === node ? [self] : [], false);
  groups.follow(members);
  cluster.clock.advance(1000);
  assert.equal(groups.awake, 16, 'only a limited number of groups is opened at a time');
  cluster.until(() => groups.replica(SECOND)?.raft.config.members.length === 3);
});

test('a leader with an outdated list of cluster members does not remove newer members', () => {
  const cluster = withSecond();
  const leader = cluster.leaderOf(SECOND);
  const { raft } = leader.replica(SECOND);
  leader.host.groups.follow([leader.host.self]);
  cluster.clock.advance(1000);
  assert.equal(raft.status().configIndex, 1);
});

test('a group that goes to sleep during a checkpoint is not damaged when it wakes', ({ mock }) => {
  const cluster = withSecond();
  cluster.settled(SECOND);
  for (const node of cluster.all()) {
    // Start a checkpoint that never finishes, so it is still running when the state machine closes.
    mock.method(node.machine(SECOND), 'persist', () => {}, { times: 1 });
    node.replica(SECOND).compact(0, () => {});
  }
  cluster.until(() => areAsleep(cluster));
  cluster.node('a').host.groups.wake(SECOND);
  assert.equal(cluster.leaderOf(SECOND).count(SECOND, 'x'), '2');
  cluster.settled(SECOND);
  for (const { host } of cluster.all()) assert.equal(host.measures.copiesInstalled, 0);
});

test('isJoining() is true until a new node has received the snapshot of a group', ({ mock }) => {
  const cluster = new TestCluster();
  const leader = cluster.openSecond('a');
  leader.replica(SECOND).compact(0, () => {});
  cluster.clock.settle();
  const fail: Machine['snapshot'] = (_path, done) => {
    cluster.clock.after(100, () => done({ ok: false, reason: 'the disk is full' }));
  };
  const snapshot = mock.method(leader.machine(SECOND), 'snapshot', fail);
  const joining = cluster.start('d', { join: ['a:1'], bootstrapExpect: 0 });
  cluster.until(() => joining.replicas.has(CLUSTER_GROUP));
  joining.open(SECOND, []);
  cluster.until(() => snapshot.mock.callCount() > 0);
  assert.equal(joining.host.groups.isJoining(SECOND), true);
  snapshot.mock.restore();
  cluster.until(() => !joining.host.groups.isJoining(SECOND));
});

test('a sleeping group stops counting the vote of a node that has become a replica', () => {
  const cluster = withSecond();
  cluster.until(() => areAsleep(cluster));
  const before = cluster.node('c');
  before.stop();
  const after = cluster.start('c', { join: [], bootstrapExpect: 0, role: 'replica' }, before.disk);
  after.machines.set(SECOND, before.machine(SECOND));
  after.open(SECOND, [], false);
  const { groups } = cluster.node('a').host;
  cluster.until(() => groups.replica(SECOND)?.raft.config.learners.includes('c') === true);
  cluster.until(() => areAsleep(cluster));
});

test('a replica can be the first node to use a new group', () => {
  const cluster = new TestCluster();
  const { members } = cluster.leaderOf(CLUSTER_GROUP).replica(CLUSTER_GROUP).raft.config;
  const replica = cluster.start('r', { join: ['a:1'], bootstrapExpect: 0, role: 'replica' });
  cluster.until(() => replica.replicas.has(CLUSTER_GROUP));
  cluster.clock.advance(1000);
  for (const node of cluster.all()) node.open(SECOND, members, false);
  replica.host.groups.wake(SECOND);
  cluster.until(() => replica.replica(SECOND).raft.leader !== null);
  cluster.until(() => areAsleep(cluster));
});

test('found() fails on a replica, which could never send the data to the voters', async () => {
  const cluster = new TestCluster('replica');
  const { host } = cluster.node('c');
  cluster.until(() => host.config.learners.includes('c'));
  const founded = host.found(SECOND, () => assert.fail('the data must not be copied'));
  await assert.rejects(founded, { code: 'unavailable', message: /one of a, b$/ });
});

for (const asksLeader of [true, false]) {
  const reads = asksLeader ? 'linearizable' : 'local';
  test(`a leader does not keep saving a group that only a follower's ${reads} reads use`, (t) => {
    const cluster = new TestCluster();
    const { members } = cluster.leaderOf(CLUSTER_GROUP).replica(CLUSTER_GROUP).raft.config;
    const usages = cluster.all().map((node) => node.open(SECOND, members, false));
    usages[1]?.begin();
    cluster.node('a').host.groups.wake(SECOND);
    const leader = cluster.leaderOf(SECOND);
    const persists = t.mock.method(leader.machine(SECOND), 'persist');
    const sends = t.mock.method(leader.transport, 'send');
    for (let second = 0; second < 30; second++) {
      cluster.clock.advance(1000);
      if (asksLeader)
        cluster
          .node('b')
          .replica(SECOND)
          .read(Infinity, () => {});
    }
    const offers = sends.mock.calls.filter(
      ({ arguments: [to, packet] }) =>
        to === 'b' && packet.kind === 'call' && packet.topic === TOPIC.settle,
    );
    assert.equal(persists.mock.callCount(), asksLeader ? 0 : 1);
    assert.ok(offers.length <= (asksLeader ? 0 : 10), `${offers.length} offers`);
  });
}

/** Commits after each pause, given in units of the idle time. Returns whether it had to wake. */
function commitAfter(cluster: TestCluster, pauses: readonly number[]): boolean[] {
  return pauses.map((pause) => {
    cluster.clock.advance(pause * SLEEP_AFTER_MS);
    const hasSlept = areAsleep(cluster);
    cluster.node('b').host.groups.wake(SECOND);
    cluster.leaderOf(SECOND).count(SECOND, 'x');
    return hasSlept;
  });
}

test('a group whose commits recur stays awake between them, and sleeps when they end', () => {
  const cluster = withSecond();
  assert.deepEqual(commitAfter(cluster, [6, 6]), [true, true]);
  assert.deepEqual(commitAfter(cluster, [6, 0, 6, 11]), [false, false, false, false]);
  assert(cluster.node('b').replica(SECOND).transferLeadership('a').ok);
  assert.deepEqual(commitAfter(cluster, [6, 95]), [false, true]);
});

test('a group sleeps soon after a rare burst of commits', () => {
  assert.deepEqual(commitAfter(withSecond(), [20, 0, 0, 4]), [true, false, false, true]);
});

test('a group with a resident writer stays awake from its first commit', () => {
  const cluster = withSecond();
  Object.assign(cluster.node('b').machine(SECOND), { hasResidentWriter: true });
  assert.deepEqual(commitAfter(cluster, [0, 80, 95]), [false, false, true]);
});

for (const [which, limited] of [
  ['its leader', 'b'],
  ['a follower', 'c'],
] as const) {
  test(`a large group does not wait for commits while ${which} has too much bookkeeping`, () => {
    const cluster = withSecond();
    const { disk } = cluster.node(limited);
    cluster.node(limited).stop();
    const settings = { join: [], bootstrapExpect: 0, bookkeepingBytesMax: 100 };
    cluster.start(limited, settings, disk).open(SECOND, [], false);
    cluster.clock.advance(30 * SLEEP_AFTER_MS);
    const setBytes = (bookkeepingBytes: number): void => {
      for (const node of cluster.all())
        Object.assign(node.machine(SECOND), { bookkeepingBytes, hasResidentWriter: true });
    };
    setBytes(LARGE_BOOKKEEPING_BYTES - 1);
    assert.deepEqual(commitAfter(cluster, [0, 30]), [true, false]);
    assert.equal(cluster.leaderOf(SECOND), cluster.node('b'));
    setBytes(LARGE_BOOKKEEPING_BYTES);
    assert.deepEqual(commitAfter(cluster, [0, 30]), [false, true]);
  });
}

test('a group does not wait for commits while another member has too many groups awake', () => {
  const cluster = withSecond();
  const { disk } = cluster.node('c');
  cluster.node('c').stop();
  cluster.start('c', { join: [], bootstrapExpect: 0, awakeMax: 0 }, disk).open(SECOND, [], false);
  Object.assign(cluster.node('b').machine(SECOND), { hasResidentWriter: true });
  assert.deepEqual(commitAfter(cluster, [0, 30]), [false, true]);
});

/** Restarts `c` with no room for a group, and wakes `SECOND` there while the others ignore it. */
function wakeWithoutLeader(cluster: TestCluster): TestNode {
  const before = cluster.node('c');
  before.stop();
  const after = cluster.start('c', { join: [], bootstrapExpect: 0, awakeMax: 0 }, before.disk);
  after.machines.set(SECOND, before.machine(SECOND));
  after.open(SECOND, [], false);
  cluster.clock.advance(5000);
  after.host.groups.wake(SECOND);
  return after;
}

test('a crowded voter keeps a leaderless group for its election, but not for ever', ({ mock }) => {
  const cluster = withSecond();
  cluster.until(() => areAsleep(cluster));
  for (const id of ['a', 'b']) mock.method(cluster.node(id).host.groups, 'onPacket', () => true);
  const { replicas } = wakeWithoutLeader(cluster);
  const replica = replicas.get(SECOND);
  cluster.clock.advance(10_000);
  assert.equal(replica?.leadership.leader, null);
  assert.equal(replicas.get(SECOND), replica);
  cluster.clock.advance(5000);
  assert(!replicas.has(SECOND));
});

test('a crowded voter does not keep a leaderless group whose majority is away', () => {
  const cluster = withSecond();
  cluster.until(() => areAsleep(cluster));
  for (const id of ['a', 'b']) cluster.node(id).stop();
  const { replicas } = wakeWithoutLeader(cluster);
  assert(replicas.has(SECOND));
  cluster.clock.advance(3000);
  assert(!replicas.has(SECOND));
});
