// Tier: long

import assert from 'node:assert/strict';
import { once } from 'node:events';
import { test, type TestContext } from 'node:test';

import { CatalogTable } from '../../src/cluster/catalog/table.ts';
import { Reconciler } from '../../src/cluster/control/reconciler.ts';
import { ReplicatedDatabase } from '../../src/database/requests/replicated-database.ts';
import { SnapshotTraffic } from '../../src/replication/host/snapshots/snapshot-traffic.ts';
import { TestCluster, until } from './nodes.ts';
import { timeoutAfter } from './refused-join.ts';
import { execute, rows } from './sql.ts';

/** Returns the ids of the voters, as seen by node `at`. */
async function voters(cluster: TestCluster, at: number): Promise<string> {
  const nodes = await cluster.node(at).database.nodes(5000);
  return nodes
    .filter(({ voter }) => voter)
    .map(({ id }) => id)
    .sort()
    .join();
}

/**
 * Asks node n1 to leave the cluster, and asserts that the leader does not remove it yet. Then calls
 * `resume`, which must unblock the removal, and waits until n1 has left and stopped.
 */
async function removeFirst(
  { mock }: TestContext,
  cluster: TestCluster,
  resume: () => void,
): Promise<void> {
  const checks = mock.method(Reconciler.prototype, 'knowsGroupsOf').mock;
  let isGone = false;
  const left = cluster.node(0).leaveCluster();
  const gone = left.then(() => cluster.stop(0)).finally(() => (isGone = true));
  // The leader checks repeatedly whether n1 may leave. By the third check, its departure is
  // recorded, and an earlier check has said no.
  await until('the leader to decide', () => (isGone || checks.callCount() >= 3 ? true : null));
  assert(!isGone, 'the node left while a database needed it');
  resume();
  await gone;
}

test('a replica serves reads and never votes', async () => {
  await using cluster = await TestCluster.start(1);
  const join = [cluster.peerAddress(0)];
  const replica = await cluster.open(1, { join, role: 'replica' });
  await cluster.open(2, { join });
  await until('the node to become a voter', async () =>
    (await voters(cluster, 0)) === 'n1,n3' ? true : null,
  );
  await execute(cluster.node(0).database, ['CREATE TABLE t (a)']);
  await until('the replica to receive the database', () =>
    replica.database.status().databaseBytes > 0 ? true : null,
  );
  assert.equal(await voters(cluster, 1), 'n1,n3');
  assert.equal(replica.database.status().role, 'learner');
});

test('a node that leaves is removed, and rejoins as a new member', async () => {
  await using cluster = await TestCluster.start(2);
  const leader = await cluster.leader();
  const other = 1 - leader;
  await execute(cluster.node(leader).database, ['CREATE TABLE t (a)']);
  await cluster.node(leader).databases.create('second', 10_000);
  const { incarnation } = cluster.node(leader).database.status();
  await cluster.node(leader).leaveCluster();
  await cluster.stop(leader);
  assert.equal(await cluster.leader(), other);
  await execute(cluster.node(other).database, ['INSERT INTO t VALUES (1)']);
  const second = await cluster.node(other).databases.find('second');
  await execute(second, ['CREATE TABLE t (a)']);
  assert.equal((await cluster.node(other).database.nodes(5000)).length, 1);
  const again = await cluster.open(leader, { join: [cluster.peerAddress(other)] });
  await until('the node to rejoin', async () =>
    (await voters(cluster, other)) === 'n1,n2' ? true : null,
  );
  assert.notEqual(again.database.status().incarnation, incarnation);
  // The last member cannot leave the cluster.
  await cluster.node(leader).leaveCluster();
  await cluster.stop(leader);
  await cluster.node(other).leaveCluster();
  assert.equal((await cluster.node(other).database.nodes(5000)).length, 1);
});

test('databases created while a node is leaving do not include that node', async () => {
  await using cluster = await TestCluster.start(2);
  const leaving = await cluster.leader();
  const { databases } = cluster.node(1 - leaving);
  let hasLeft = false;
  const left = cluster
    .node(leaving)
    .leaveCluster()
    .then(() => (hasLeft = true));
  const names: string[] = [];
  while (!hasLeft) {
    const name = `d${names.length}`;
    await databases.create(name, 10_000);
    names.push(name);
  }
  await left;
  await cluster.stop(leaving);
  for (const name of names) await execute(await databases.find(name), ['CREATE TABLE t (a)']);
});

test('M14: a database created late does not need an initial member that left', async (t) => {
  await using cluster = await TestCluster.start(2);
  const { databases } = cluster.node(0);
  await cluster.node(0).entered;
  await databases.create('first', 10_000);
  const gone = Promise.withResolvers<void>();
  const held = Promise.withResolvers<void>();
  const change = Reflect.get(CatalogTable.prototype, 'change');
  async function late(this: CatalogTable, ...args: Parameters<typeof change>) {
    // The nodes' own changes must pass, among them the one that notes the departure.
    if (args[0].flat().includes('late')) {
      held.resolve();
      await gone.promise;
    }
    return change.apply(this, args);
  }
  t.mock.method(CatalogTable.prototype, 'change', late);
  const created = databases.create('late', 10_000);
  await held.promise;
  await cluster.node(1).leaveCluster();
  await cluster.stop(1);
  gone.resolve();
  await created;
  await execute(await databases.find('late'), ['CREATE TABLE t (a)']);
});

test('M14: a leaving node stays until the leader knows which databases need it', async (t) => {
  await using cluster = await TestCluster.start(2);
  const { databases } = cluster.node(0);
  await execute(cluster.node(0).database, ['CREATE TABLE t (a)']);
  const readable = Promise.withResolvers<void>();
  const read = t.mock.method(CatalogTable.prototype, 'read', async function (this: CatalogTable) {
    await readable.promise;
    return this.read();
  });
  const created = databases.create('unread', 10_000);
  await until('a catalog read to start', () => (read.mock.callCount() > 0 ? true : null));
  const left = cluster
    .node(1)
    .leaveCluster()
    .then(() => 'left');
  // Check that the node has not left after 2.5 seconds. Once a second, the leader looks for nodes
  // to remove, so a premature removal would have happened by then.
  const early = await Promise.race([left, once(AbortSignal.timeout(2500), 'abort')]);
  read.mock.restore();
  readable.resolve();
  await created;
  assert.notEqual(early, 'left', 'the node left before the catalog was read');
  await left;
  await cluster.stop(1);
  await execute(await databases.find('unread'), ['CREATE TABLE t (a)']);
});

test('the first node does not bootstrap a second cluster after it has left', async () => {
  await using cluster = await TestCluster.start(1);
  await execute(cluster.node(0).database, ['CREATE TABLE t (a)']);
  await cluster.open(1, { join: [cluster.peerAddress(0)] });
  await until('the node to become a voter', async () =>
    (await voters(cluster, 0)) === 'n1,n2' ? true : null,
  );
  await cluster.node(0).leaveCluster();
  await cluster.stop(0);
  // Restart the node with its original options.
  await cluster.open(0, { join: [cluster.peerAddress(0)], bootstrapExpect: 1 });
  await until('the node to rejoin', async () =>
    (await voters(cluster, 1)) === 'n1,n2' ? true : null,
  );
  await execute(cluster.node(0).database, ['INSERT INTO t VALUES (1)']);
});

test('a cluster reconnects after the addresses of all its nodes change', async () => {
  await using cluster = await TestCluster.start(2);
  await execute(cluster.node(0).database, ['CREATE TABLE t (a)']);
  await cluster.stop(0);
  await cluster.stop(1);
  const moved = [2, 3].map((at) => cluster.peerAddress(at));
  await Promise.all(moved.map((peerAddress, at) => cluster.open(at, { peerAddress, join: moved })));
  await execute(cluster.node(await cluster.leader()).database, ['INSERT INTO t VALUES (1)']);
  await until('the new addresses', async () => {
    const nodes = await cluster.node(0).database.nodes(5000);
    return nodes.every(({ peerAddress }) => moved.includes(peerAddress)) ? true : null;
  });
});

test('two nodes that have swapped their addresses find each other', async () => {
  await using cluster = await TestCluster.start(3);
  await execute(cluster.node(0).database, ['CREATE TABLE t (a)']);
  await Promise.all([cluster.stop(1), cluster.stop(2)]);
  const swapped = [cluster.peerAddress(0), cluster.peerAddress(2), cluster.peerAddress(1)];
  await Promise.all([1, 2].map((at) => cluster.open(at, { peerAddress: swapped[at] ?? null })));
  await until('the new addresses', async () => {
    const nodes = await cluster.node(1).database.nodes(5000);
    const isRight = nodes.every(({ id, peerAddress, reachable }) => {
      return reachable && peerAddress === swapped[Number(id.slice(1)) - 1];
    });
    return isRight ? true : null;
  });
  await cluster.stop(0);
  await execute(cluster.node(await cluster.leader()).database, ['INSERT INTO t VALUES (1)']);
});

test('the only node of a cluster refuses to start if told to join another cluster', async () => {
  await using first = await TestCluster.start(1);
  await using second = await TestCluster.start(1, { id: 'other' });
  await first.stop(0);
  const node = await first.open(0, { join: [second.peerAddress(0)] });
  const reason = await node.stopped;
  assert.match(reason?.message ?? '', /belongs to cluster .* keep both data directories/);
});

test('a leader removes nodes that are unreachable for too long', async () => {
  const reapAfterMs = { voters: 1500, replicas: null };
  await using cluster = await TestCluster.start(3, { reapAfterMs });
  const leader = await cluster.leader();
  const victim = (leader + 1) % 3;
  await cluster.stop(victim);
  const others = [0, 1, 2].filter((at) => at !== victim);
  await until('the node to be removed', async () => {
    const seen = await Promise.all(others.map((at) => voters(cluster, at)));
    const expected = others.map((at) => `n${at + 1}`).join();
    return seen.every((ids) => ids === expected) ? true : null;
  });
});

test('a joining node must authenticate as a user when users exist', async (t) => {
  const asked: (string | null)[] = [];
  await using cluster = await TestCluster.start(1, {
    mayJoin: ({ joinAs }, done) => {
      asked.push(joinAs);
      done(joinAs === 'ann:x' ? null : 'unauthorized: no');
    },
  });
  const join = [cluster.peerAddress(0)];
  const stranger = await cluster.open(1, { join, ...timeoutAfter(t, /^unauthorized/) });
  assert.match((await stranger.stopped)?.message ?? '', /^Timed out while.*unauthorized: no/);
  await cluster.open(2, { join, joinAs: 'ann:x' });
  await until('the node to become a voter', async () =>
    (await voters(cluster, 0)) === 'n1,n3' ? true : null,
  );
  assert.deepEqual(asked, [null, 'ann:x']);
});

test('a node with the only copy of a database stays until a new node has it', async (t) => {
  await using cluster = await TestCluster.start(1);
  await execute(cluster.node(0).database, ['CREATE TABLE t AS SELECT 7']);
  // A fork starts from a snapshot, so a new node cannot get it from the log.
  await cluster.node(0).databases.fork('main', 'copy');
  const resumed = Promise.withResolvers<void>();
  const send = t.mock.method(
    SnapshotTraffic.prototype,
    'send',
    function (this: SnapshotTraffic, ...args: Parameters<SnapshotTraffic['send']>) {
      void resumed.promise.then(() => this.send(...args));
    },
  );
  const { databases, entered } = await cluster.open(1, { join: [cluster.peerAddress(0)] });
  await entered;
  await until('the node to become a voter', async () =>
    (await voters(cluster, 0)) === 'n1,n2' ? true : null,
  );
  await removeFirst(t, cluster, () => {
    send.mock.restore();
    resumed.resolve();
  });
  assert.deepEqual(await rows(await databases.find('copy'), 'SELECT * FROM t'), [[7]]);
});

test('a leaving node stays until a database that is being copied has started', async (t) => {
  await using cluster = await TestCluster.start(2);
  const { database, databases } = cluster.node(1);
  await execute(database, ['CREATE TABLE t AS SELECT 7']);
  const [copying, resumed] = [Promise.withResolvers<void>(), Promise.withResolvers<void>()];
  t.mock.method(
    ReplicatedDatabase.prototype,
    'copy',
    async function (this: ReplicatedDatabase, path: string, epoch: number) {
      copying.resolve();
      await resumed.promise;
      return this.copy(path, epoch);
    },
    { times: 1 },
  );
  const forked = databases.fork('main', 'copy');
  await copying.promise;
  await removeFirst(t, cluster, resumed.resolve);
  await forked;
  assert.deepEqual(await rows(await databases.find('copy'), 'SELECT * FROM t'), [[7]]);
});
