import assert from 'node:assert/strict';
import { test } from 'node:test';

import { MemoryDisk } from '../../base/disk/memory-disk.ts';
import { QuorliteError } from '../../base/pure/errors.ts';
import type { GroupId } from '../../base/pure/ids.ts';
import { silentLogger } from '../../base/pure/logger.ts';
import { ManualClock } from '../../base/pure/manual-clock.ts';
import { below, Sfc32 } from '../../base/pure/prng.ts';
import type { MemberRole } from '../../base/pure/role.ts';
import { entriesFrom, writeOf } from '../journal/harness.suite.ts';
import { SnapshotStore } from '../journal/snapshots.ts';
import { helloOf } from '../peer/transport.suite.ts';
import { EMPTY_CONFIG } from '../raft/config-codec.ts';
import { memberOf } from '../raft/testing/cluster.suite.ts';
import { IdleMachine } from '../replica/machine.suite.ts';
import type { Machine } from '../replica/machine.ts';
import type { Replica } from '../replica/replica.ts';
import { SECOND, TestCluster } from './cluster.suite.ts';
import { membersIn } from './groups/hosted-group.ts';
import { foundingWrite } from './membership/founding.ts';
import { CLUSTER_GROUP } from './node-ports.ts';
import { openStorage } from './open-storage.ts';
import { applyLog, type StoredNode } from './read-catalog.ts';
import { examineGroup, makeClusterAlone } from './recover.ts';
import { openSurvivor } from './survivor.ts';

const OLD_CLUSTER = 'c'.repeat(32);
const GROUPS = [CLUSTER_GROUP, SECOND];
const ENTRIES = 20;

function openDisk(disk: MemoryDisk): StoredNode & { readonly failed: Promise<never> } {
  const clock = new ManualClock();
  const failed = Promise.withResolvers<never>();
  failed.promise.catch(() => {});
  const storage = openStorage({
    disk,
    clock,
    random: new Sfc32(1, 2),
    path: '/data',
    id: null,
    defaultId: 'a',
    version: '',
    logger: silentLogger,
    journal: { sync: 'inline', segmentBytes: 8192, spares: 0 },
    onFatal: failed.reject,
    onSpace: () => {},
  });
  const directory = storage.directory.snapshotsPath;
  return {
    storage,
    snapshots: SnapshotStore.open({ disk, clock, directory }),
    failed: failed.promise,
  };
}

/**
 * Recovers the node on `disk` as a single-node cluster. `applied` is the index of the last log
 * entry that each database is assumed to contain.
 */
async function recover(disk: MemoryDisk, applied = 0): Promise<void> {
  const stored = openDisk(disk);
  const { storage, failed } = stored;
  const kept = GROUPS.map((group) => examineGroup(group, applied, stored));
  await Promise.race([
    makeClusterAlone(
      storage,
      { random: new Sfc32(3, disk.calls), purpose: 'replace', nowMs: 5 },
      () => Promise.resolve(kept),
    ),
    failed,
  ]);
  storage.journal.close();
}

/** Returns the disk of one member of a three-node cluster, with possibly uncommitted entries. */
function diskOfMember(role: MemberRole = 'voter'): MemoryDisk {
  const disk = new MemoryDisk();
  const { storage } = openDisk(disk);
  const { directory, journal } = storage;
  const members = ['a', 'b', 'c'].map((id) =>
    id === 'a' ? { ...memberOf(id, directory.incarnation), role } : memberOf(id, id),
  );
  directory.setCluster(OLD_CLUSTER);
  journal.setCluster(OLD_CLUSTER);
  for (const group of GROUPS) {
    journal.append(group, foundingWrite(members), () => {});
    journal.append(group, writeOf({ entries: entriesFrom(2, ENTRIES - 1), commit: 5 }), () => {});
  }
  journal.flush();
  journal.close();
  return disk;
}

function votersOf({ storage }: StoredNode, group: GroupId): string {
  return membersIn(storage.restored(group))
    .map(({ id }) => id)
    .join('');
}

test('makeClusterAlone() keeps and commits every entry, with one member left', async () => {
  const disk = diskOfMember();
  await recover(disk);
  disk.crash(() => true);
  const stored = openDisk(disk);
  assert.notEqual(stored.storage.directory.cluster, OLD_CLUSTER);
  for (const group of GROUPS) {
    const log = stored.storage.restored(group);
    assert.equal(log?.entries.length, ENTRIES + 1);
    assert.equal(log.commit, ENTRIES + 1);
    assert.deepEqual(log.hardState, { term: 2, vote: 'a' });
    assert.deepEqual(
      membersIn(log).map(({ peerAddress }) => peerAddress),
      ['a:1'],
    );
  }
});

test('makeClusterAlone() can be repeated after a crash at any disk operation', async () => {
  const before = diskOfMember();
  const seen = new Set<string>();
  const chance = new Sfc32(4, 5);
  for (let end = 0, died = true; died; end++) {
    for (const loses of [() => true, () => false, () => below(chance, 2) === 0]) {
      const disk = before.fork();
      died = false;
      disk.fault = ({ number }) => {
        died ||= number >= end;
        return died ? 'killed' : null;
      };
      await recover(disk).catch(() => {});
      disk.fault = null;
      disk.crash(loses);
      const stored = openDisk(disk);
      const isOld = stored.storage.directory.cluster === OLD_CLUSTER;
      const voters = GROUPS.map((group) => votersOf(stored, group));
      seen.add([isOld ? 'old' : 'new', ...voters].join(' '));
      disk.kill();
      await recover(disk);
      const after = openDisk(disk);
      assert.equal(after.storage.directory.clusterOfData, OLD_CLUSTER);
      for (const group of GROUPS) {
        assert.equal(votersOf(after, group), 'a');
        const entries = after.storage.restored(group)?.entries.slice(1, ENTRIES);
        assert.deepEqual(entries, entriesFrom(2, ENTRIES - 1));
      }
    }
  }
  // Recovery updates the two Raft groups one after another. After a crash in between, one group
  // still has the voters a, b and c, and the other has only a. That outcome is valid, but it may
  // not occur in this test, so leave it out of the comparison.
  seen.delete('new abc a');
  assert.deepEqual([...seen].sort(), ['new a a', 'new abc abc', 'old abc abc']);
});

test('makeClusterAlone() continues from a database that is ahead of its log', async () => {
  const disk = diskOfMember();
  const { damage, last } = examineGroup(SECOND, 30, openDisk(disk));
  assert.match(damage ?? '', /the log ends at entry 20, but the database is at entry 30/);
  assert.equal(last.index, 30);
  disk.kill();
  await recover(disk, 30);
  const stored = openDisk(disk);
  const { damage: left, isUnusable } = examineGroup(SECOND, 30, stored);
  assert.deepEqual({ left, isUnusable }, { left: null, isUnusable: false });
  const log = stored.storage.restored(SECOND);
  assert.deepEqual([log?.mark?.index, log?.entries.length, log?.commit], [30, 1, 31]);
});

test('makeClusterAlone() clears the damaged flag, and skips an unusable group', async () => {
  const disk = diskOfMember();
  const { storage } = openDisk(disk);
  const members = [...membersIn(storage.restored(SECOND))];
  const config = { ...EMPTY_CONFIG, voters: members.map(({ id }) => id), members };
  const mark = { index: 40, term: 1, config };
  storage.journal.damaged(CLUSTER_GROUP, 'a frame is damaged', () => {});
  storage.journal.append(SECOND, writeOf({ installed: mark, commit: 40 }), () => {});
  storage.journal.close();
  const found = openDisk(disk);
  assert.equal(examineGroup(CLUSTER_GROUP, 0, found).damage, 'a frame is damaged');
  const { damage, isUnusable } = examineGroup(SECOND, 0, found);
  assert.match(damage ?? '', /the log begins after entry 40/);
  assert.equal(isUnusable, true);
  disk.kill();
  await recover(disk);
  const after = openDisk(disk);
  assert.equal(after.storage.restored(CLUSTER_GROUP)?.recovering, null);
  assert.deepEqual([votersOf(after, CLUSTER_GROUP), votersOf(after, SECOND)], ['a', 'abc']);
});

test('a recovered node becomes leader, accepts new members and rejects old ones', async () => {
  const cluster = new TestCluster();
  const { members } = cluster.leaderOf(CLUSTER_GROUP).replica(CLUSTER_GROUP).raft.config;
  const leader = cluster.openSecond('a');
  leader.count(SECOND, 'x');
  cluster.network.partition(['a'], ['b', 'c']);
  const run = leader.machine(SECOND).count('x');
  leader.replica(SECOND).propose({ run, deadline: 1e9, done: () => {} });
  cluster.clock.settle();
  const { commit, last } = leader.replica(SECOND).raft.status();
  assert(commit < last, 'nobody else has the last entry');
  for (const node of cluster.all()) node.stop();
  cluster.network.heal();
  await recover(leader.disk);

  const join = { join: ['a:1'], bootstrapExpect: 0 };
  const nodes = [cluster.start('a', join, leader.disk), cluster.start('d', join)];
  cluster.until(() => nodes.every((node) => node.replicas.has(CLUSTER_GROUP)));
  for (const node of nodes) node.open(SECOND, members);
  cluster.until(() => nodes.every((node) => node.machine(SECOND).counts['x'] === 2));
  const votersNow = (): string => leaderNow().raft.config.voters.toSorted().join('');
  const leaderNow = (): Replica => cluster.leaderOf(SECOND).replica(SECOND);
  cluster.until(() => votersNow() === 'ad');

  const { host } = cluster.start('b', join, cluster.node('b').disk);
  const hello = { ...helloOf('b'), ...host.self, cluster: host.cluster };
  assert.match(nodes[0]?.host.admit(hello) ?? '', /^wrong-cluster/);
});

test('makeClusterAlone() cancels an unfinished removal of this node', async () => {
  const disk = diskOfMember('leaving');
  await recover(disk);
  const { storage } = openDisk(disk);
  for (const group of GROUPS) assert.equal(membersIn(storage.restored(group))[0]?.role, 'voter');
});

test('applyLog() tells a full disk from a damaged page', async () => {
  const stored = openDisk(diskOfMember());
  const machine: Machine = new IdleMachine(0);
  machine.apply = () => false;
  assert.match(String(await applyLog(machine, stored, SECOND)), /damaged/);
  machine.apply = () => {
    machine.onFatal(new QuorliteError('disk-full', 'no space is left'));
    return false;
  };
  await assert.rejects(applyLog(machine, stored, SECOND), { code: 'disk-full' });
  stored.storage.journal.close();
});

test('a recovery passes over the empty directory of a removed group', async () => {
  const disk = diskOfMember();
  const removed = 7;
  const { storage } = openDisk(disk);
  disk.makeDirectory(storage.directory.databasePath(removed));
  storage.journal.close();
  const survivor = await openSurvivor({
    directory: '/data',
    version: '',
    logger: silentLogger,
    ports: { disk, clock: new ManualClock(), random: new Sfc32(1, 2) },
    openMachine: () => Promise.resolve(new IdleMachine(0)),
    readNames: () => Promise.resolve(new Map([[SECOND, { name: 'second', nodes: null }]])),
    lastWriteMsOf: () => 0,
    prepare: (_stored, databases) => Promise.resolve(databases),
  });
  const examined = survivor.databases.map(({ group }) => group);
  await survivor.close();
  assert.deepEqual(examined, GROUPS);
});
