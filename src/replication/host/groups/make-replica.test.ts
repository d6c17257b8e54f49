import assert from 'node:assert/strict';
import { test } from 'node:test';

import { MemoryDisk } from '../../../base/disk/memory-disk.ts';
import { silentLogger } from '../../../base/pure/logger.ts';
import { ManualClock } from '../../../base/pure/manual-clock.ts';
import { Sfc32 } from '../../../base/pure/prng.ts';
import { entriesFrom, writeOf } from '../../journal/harness.suite.ts';
import { SnapshotStore } from '../../journal/snapshots.ts';
import { EMPTY_CONFIG } from '../../raft/config-codec.ts';
import type { Member } from '../../raft/config.ts';
import type { Write } from '../../raft/effects.ts';
import type { Entry, Position } from '../../raft/entry.ts';
import { IdleMachine } from '../../replica/machine.suite.ts';
import { Measures } from '../../replica/measures.ts';
import { PLAIN_OPTIONS } from '../cluster.suite.ts';
import { Host } from '../host.ts';
import { foundingWrite } from '../membership/founding.ts';
import { CLUSTER_GROUP, type NodeHostOptions, type NodePorts } from '../node-ports.ts';
import { type NodeStorage, openStorage } from '../open-storage.ts';
import { makeReplica } from './make-replica.ts';

const SELF: Member = {
  id: 'a',
  incarnation: 'i',
  peerAddress: 'a:1',
  clientAddress: 'a:2',
  role: 'voter',
  zone: '',
};

const OPTIONS: NodeHostOptions = { ...SELF, ...PLAIN_OPTIONS };

/** Starts a node from `disk`, with a state machine at index `applied`. */
function start(disk: MemoryDisk, applied: number) {
  const storage = open(disk);
  const { clock, random, transport } = SURROUNDINGS;
  const machine = new IdleMachine(applied);
  const ports: NodePorts = {
    clock,
    random,
    logger: silentLogger,
    transport,
    calls: {} as NodePorts['calls'],
    journal: storage.journal,
    restored: () => null,
    openMachine: () => {},
    closeMachine: () => {},
    removeGroup: () => {},
    snapshots: SnapshotStore.open({ disk, clock, directory: storage.directory.snapshotsPath }),
    isStuck: () => false,
    rememberCluster: () => {},
  };
  return makeReplica({
    chains: { has: () => false, needLease: () => {}, onOpened: () => {} },
    group: CLUSTER_GROUP,
    machine,
    options: OPTIONS,
    ports,
    restored: storage.restored(CLUSTER_GROUP),
    host: new Host(ports, OPTIONS, () => {}),
    measures: new Measures(),
    events: {
      fatal: () => {},
      onConfig: () => {},
      onRecovering: () => {},
      onLeadership: () => {},
      onSnapshotNeeded: () => {},
      onDamaged: () => {},
    },
  }).replica;
}

const SURROUNDINGS = {
  clock: new ManualClock(),
  random: new Sfc32(1, 2),
  transport: { send: () => false, flush: () => {} } as unknown as NodePorts['transport'],
};

function open(disk: MemoryDisk): NodeStorage {
  return openStorage({
    ...SURROUNDINGS,
    disk,
    path: '/data',
    id: 'a',
    defaultId: 'a',
    version: '',
    logger: silentLogger,
    journal: { sync: 'inline', segmentBytes: 65_536, spares: 1 },
    onFatal: (error) => {
      throw error;
    },
    onSpace: () => {},
  });
}

/** A disk whose journal holds `write`. */
function diskWith(write: Write): MemoryDisk {
  const disk = new MemoryDisk();
  const { journal } = open(disk);
  let done = false;
  journal.append(CLUSTER_GROUP, write, () => {
    done = true;
  });
  journal.flush();
  assert.ok(done);
  return disk;
}

function reasonOn(disk: MemoryDisk): string | null {
  disk.crash(() => true);
  return open(disk).restored(CLUSTER_GROUP)?.recovering ?? null;
}

test('makeReplica() durably records that the log lost applied entries', () => {
  const disk = diskWith(foundingWrite([SELF]));
  assert.equal(reasonOn(disk), null);
  assert.equal(start(disk, 5).raft.status().recovering, true);
  assert.match(reasonOn(disk) ?? '', /missing from the log/);
  assert.equal(
    start(disk, 1).raft.status().recovering,
    true,
    'still recovering after a restart with an older state',
  );
});

test('makeReplica() forgets the end of the entries given up, if it finds another loss', () => {
  const disk = diskWith(foundingWrite([SELF]));
  const end = { index: 3, term: 1 };
  const { journal } = open(disk);
  journal.giveUpAfter(CLUSTER_GROUP, 1, end);
  journal.close();
  assert.deepEqual(start(disk, 1).raft.givenUpEnd, end);
  assert.equal(start(disk, 5).raft.givenUpEnd, null);
  assert.match(reasonOn(disk) ?? '', /missing from the log/);
  assert.equal(start(disk, 1).raft.givenUpEnd, null);
});

test('makeReplica() durably records a gap between the database and the start of the log', () => {
  const config = { ...EMPTY_CONFIG, voters: ['a'], members: [SELF] };
  const disk = diskWith({
    ...foundingWrite([SELF]),
    entries: [],
    installed: { index: 10, term: 1, config },
  });
  assert.equal(start(disk, 5).raft.status().recovering, true);
  assert.match(reasonOn(disk) ?? '', /begins after entry 10, but the database .* only up to 5/);
});

test('makeReplica() does not apply overwritten entries that reappear after journal damage', () => {
  const disk = diskWith(foundingWrite(['a', 'b', 'c'].map((id) => ({ ...SELF, id }))));
  const { journal } = open(disk);
  for (const write of [
    { hardState: { term: 1, vote: null }, entries: entriesFrom(2, 8) },
    // These entries replace uncommitted ones. Below, the test corrupts this write on disk.
    { hardState: { term: 2, vote: null }, entries: entriesFrom(3, 4, 2, 700) },
    { entries: entriesFrom(7, 2, 2), commit: 6 },
    { entries: entriesFrom(9, 1, 2), commit: 8 },
  ]) {
    journal.append(CLUSTER_GROUP, writeOf(write), () => {});
    journal.flush();
  }
  loseFrame(disk, 3 + 2 * 7);
  disk.kill();
  for (const applied of [2, 8]) {
    const { raft } = start(disk.fork(), applied);
    const appended = (previous: Position, entries: readonly Entry[]): number => {
      const call = { kind: 'append', from: 'b', to: 'a', term: 3 } as const;
      raft.step({ ...call, previous, entries, commit: 10, readSequence: 0, sentAtMs: 0 }, 1);
      const effects = raft.takeEffects();
      raft.ioDone(effects?.write?.ticket ?? 0);
      const after = raft.takeEffects();
      return (after ?? effects)?.apply?.after ?? effects?.apply?.after ?? -1;
    };
    const newest = entriesFrom(10, 1, 3);
    assert.equal(appended({ index: 9, term: 2 }, newest), -1);
    assert.equal(raft.status().commit, 0);
    assert.equal(
      raft.status().recovering,
      true,
      'a new entry does not prove that earlier entries are intact',
    );
    const founding = raft.entries(0, 1);
    const whole = [...founding, ...entriesFrom(2, 1, 1), ...entriesFrom(3, 7, 2), ...newest];
    assert.equal(appended({ index: 0, term: 0 }, whole), applied, 'nothing is applied twice');
    assert.equal(raft.status().recovering, false);
    for (const { index, term } of raft.entries(2, 10)) assert.equal(term, index < 10 ? 2 : 3);
  }
});

/** Corrupts the header and data of a journal frame whose data contains the value `byte`. */
function loseFrame(disk: MemoryDisk, byte: number): void {
  for (const name of disk.list('/data/journal')) {
    const segment = `/data/journal/${name}`;
    const bytes = disk.readAll(segment).slice();
    const at = bytes.indexOf(byte, 4096 + 1024);
    if (at < 0) continue;
    bytes.fill(0xa5, at - (at % 512), at + 4 * 700);
    disk.replace(segment, bytes);
    return;
  }
  throw new Error('no segment holds the frame');
}
