import assert from 'node:assert/strict';
import { test } from 'node:test';

import { MemoryDisk } from '../../../base/disk/memory-disk.ts';
import { TestCluster, type TestNode } from '../cluster.suite.ts';
import { CLUSTER_GROUP } from '../node-ports.ts';

/** Returns a disk that has no room to change `quorlite.json`, once that file exists. */
function fullDisk({ clock }: TestCluster): MemoryDisk {
  const disk = new MemoryDisk({ later: (run) => clock.defer(run) });
  disk.fault = ({ operation, path }) => {
    const isNote = operation === 'write' && path === '/data/quorlite.json.tmp';
    return isNote && disk.exists('/data/quorlite.json') ? 'disk-full' : null;
  };
  return disk;
}

function assertWaits(cluster: TestCluster, node: TestNode): void {
  cluster.clock.advance(5000);
  assert.deepEqual([node.stopped, node.host.cluster], [[], null]);
}

test('a node that joins with a full disk waits, and becomes a voter when it has room', () => {
  const cluster = new TestCluster();
  const leader = cluster.leaderOf(CLUSTER_GROUP);
  const node = cluster.start('d', { join: ['a:1'], bootstrapExpect: 0 }, fullDisk(cluster));
  cluster.until(() => leader.host.config.learners.includes('d'));
  assertWaits(cluster, node);
  node.disk.fault = null;
  cluster.until(() => leader.host.config.voters.includes('d'));
  assert.deepEqual([node.stopped, node.host.cluster], [[], leader.host.cluster]);
});

test('a node that creates a cluster on a full disk waits, also after a restart', () => {
  const cluster = new TestCluster();
  const alone = { join: [], bootstrapExpect: 0 };
  const first = cluster.start('d', alone, fullDisk(cluster));
  assertWaits(cluster, first);
  first.stop();
  const second = cluster.start('d', alone, first.disk);
  assertWaits(cluster, second);
  second.disk.fault = null;
  cluster.until(() => second.replicas.get(CLUSTER_GROUP)?.isReady === true);
  assert.deepEqual(second.stopped, []);
});
