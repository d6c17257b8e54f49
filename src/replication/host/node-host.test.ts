import assert from 'node:assert/strict';
import { test } from 'node:test';

import { MemoryDisk } from '../../base/disk/memory-disk.ts';
import { encodeText, NO_BYTES } from '../../base/pure/bytes.ts';
import { silentLogger } from '../../base/pure/logger.ts';
import { ManualClock } from '../../base/pure/manual-clock.ts';
import { Sfc32 } from '../../base/pure/prng.ts';
import { writeOf } from '../journal/harness.suite.ts';
import { SnapshotStore } from '../journal/snapshots.ts';
import type { CallHandler } from '../peer/calls.ts';
import type { Hello } from '../peer/transport.ts';
import { EMPTY_CONFIG, encodeConfig } from '../raft/config-codec.ts';
import type { Entry } from '../raft/entry.ts';
import type { Append } from '../raft/message.ts';
import { memberOf } from '../raft/testing/cluster.suite.ts';
import { IdleMachine } from '../replica/machine.suite.ts';
import { TOPIC } from '../replica/topics.ts';
import { PLAIN_OPTIONS } from './cluster.suite.ts';
import { EMPTY_JOIN_PLAN } from './membership/founding.ts';
import { NodeHost } from './node-host.ts';
import { CLUSTER_GROUP, FIRST_GROUP, type NodePorts } from './node-ports.ts';
import { openStorage } from './open-storage.ts';
import { decodeAnswer, encodePiece, type SnapshotAnswer } from './snapshots/snapshot-wire.ts';

const MEMBERS = ['a', 'b', 'c'].map((id) => memberOf(id, id));
const CONFIG = { ...EMPTY_CONFIG, voters: ['a', 'b', 'c'], members: MEMBERS };
const MARK = { index: 50, term: 1, config: CONFIG };
const DIRECTORY = '/data/snapshots';

/**
 * A state machine that has applied 5 log entries. Its `restore` method does not complete until the
 * test calls `takeOver`.
 */
class SlowMachine extends IdleMachine {
  readonly restored: string[] = [];
  takeOver: (applied: number) => void = () => {};

  constructor() {
    super(5);
  }

  override restore(path: string, done: (applied: number) => void): void {
    this.restored.push(path);
    this.takeOver = done;
  }
}

/**
 * Returns the disk of a node that crashed while installing a snapshot. The node had already
 * discarded its old log, but had not yet loaded the snapshot into its state machine.
 */
async function interrupted(clock: ManualClock): Promise<MemoryDisk> {
  const disk = new MemoryDisk();
  const storage = openAll(disk, clock);
  const { journal } = storage;
  journal.append(
    CLUSTER_GROUP,
    writeOf({ hardState: { term: 1, vote: null }, installed: MARK, commit: 50 }),
    () => {},
  );
  journal.flush();
  storage.directory.setCluster('c'.repeat(32));
  const store = SnapshotStore.open({ disk, clock, directory: DIRECTORY });
  const local = store.begin(CLUSTER_GROUP);
  disk.replace(local.path, encodeText('the state at entry 50'));
  await new Promise<void>((resolve) => {
    store.finish(local, { position: MARK, config: CONFIG }, (error) => {
      assert.equal(error, null);
      resolve();
    });
  });
  journal.close();
  return disk;
}

function openAll(disk: MemoryDisk, clock: ManualClock) {
  return openStorage({
    disk,
    path: '/data',
    id: 'a',
    defaultId: 'a',
    version: '',
    clock,
    random: new Sfc32(1, 2),
    logger: silentLogger,
    journal: { sync: 'inline', segmentBytes: 65_536, spares: 1 },
    onFatal: (error) => {
      throw error;
    },
    onSpace: () => {},
  });
}

/** Starts a node on a copy of `from`, isolated from any node that is still running. */
function start(from: MemoryDisk, clock: ManualClock) {
  const disk = from.fork();
  const storage = openAll(disk, clock);
  const machine = new SlowMachine();
  const handlers = new Map<string, CallHandler>();
  const stopped: Error[] = [];
  const calls = {
    handle: (group: number, topic: number, handler: CallHandler) =>
      handlers.set(`${group} ${topic}`, handler),
    call: () => {},
    onDisconnected: () => {},
  };
  const transport = {
    setHello: () => {},
    connect: () => {},
    connected: () => [],
    send: () => false,
    flush: () => {},
  };
  const host = new NodeHost(
    {
      ...PLAIN_OPTIONS,
      id: 'a',
      incarnation: 'a',
      cluster: storage.directory.cluster,
      clientAddress: 'a:2',
      plan: { ...EMPTY_JOIN_PLAN, isAlone: true },
    },
    {
      clock,
      random: new Sfc32(1, 2),
      logger: silentLogger,
      transport: transport as unknown as NodePorts['transport'],
      calls: calls as unknown as NodePorts['calls'],
      journal: storage.journal,
      restored: (group) => storage.restored(group),
      openMachine: (_group, done) => {
        done(null, machine);
      },
      closeMachine: () => {},
      removeGroup: () => {},
      vacateGroup: () => {},
      snapshots: SnapshotStore.open({ disk, clock, directory: DIRECTORY }),
      isStuck: () => false,
      rememberCluster: () => {},
    },
    {
      onEntered: () => {},
      onAwake: () => {},
      onAsleep: () => {},
      onStopped: (error) => stopped.push(error),
    },
  );
  host.start('a:1');
  clock.advance(1);
  const offer = (index: number): SnapshotAnswer | null => {
    const answers: SnapshotAnswer[] = [];
    const mark = { ...MARK, index };
    const body = encodePiece({ mark, hash: 'e'.repeat(64), size: 4, offset: 0, bytes: NO_BYTES });
    handlers.get(`${CLUSTER_GROUP} ${TOPIC.snapshot}`)?.('b', body, (_error, said) =>
      answers.push(decodeAnswer(said)),
    );
    return answers[0] ?? null;
  };
  return { disk, host, machine, stopped, offer };
}

test('NodeHost completes an interrupted snapshot installation before a new one', async () => {
  const clock = new ManualClock();
  const { host, machine, offer } = start(await interrupted(clock), clock);
  assert.equal(machine.restored.length, 1);
  assert.match(JSON.stringify(offer(90)), /refused.*being installed/);
  machine.takeOver(50);
  assert.equal(offer(90)?.kind, 'continue');
  host.close();
});

test('NodeHost does not install a snapshot that was corrupted on disk', async () => {
  const clock = new ManualClock();
  const disk = await interrupted(clock);
  const [name] = disk.list(DIRECTORY).filter((file) => file.endsWith('.db'));
  assert.ok(name !== undefined);
  disk.replace(`${DIRECTORY}/${name}`, encodeText('the state at entry 51'));
  const { disk: after, machine, stopped } = start(disk, clock);
  assert.deepEqual(machine.restored, []);
  assert.match(String(stopped[0]), /Cannot use snapshot/);
  // After the restart the node has no snapshot, and waits for one from the leader.
  const again = start(after, clock);
  assert.deepEqual(again.stopped, []);
  assert.equal(again.offer(90)?.kind, 'continue');
  again.host.close();
});

test('NodeHost does not treat a peer as removed if its addition was rolled back', async () => {
  const clock = new ManualClock();
  const { host, machine } = start(await interrupted(clock), clock);
  machine.takeOver(50);
  const d = memberOf('d', 'd');
  const withD = encodeConfig({ ...CONFIG, learners: ['d'], members: [...MEMBERS, d] });
  const hear = (append: Omit<Append, 'kind' | 'to' | 'readSequence' | 'sentAtMs'>): void => {
    const message: Append = { kind: 'append', to: 'a', readSequence: 0, sentAtMs: 0, ...append };
    host.onPacket(append.from, { kind: 'raft', group: CLUSTER_GROUP, message });
    clock.advance(1);
  };
  const config = (index: number, term: number, data: Uint8Array): Entry => {
    return { index, term, kind: 'config', data };
  };
  const hello: Hello = {
    ...d,
    cluster: host.cluster,
    version: '',
    entryFormat: 1,
    founders: '',
    recovering: [],
  };
  // Leader `b` appends an entry that adds node `d` to the cluster. The next leader, `c`, overwrites
  // that entry. This node must still accept connections from `d`, because `c` may have added `d`
  // again in an entry that has not arrived yet.
  const previous = { index: 50, term: 1 };
  hear({ from: 'b', term: 2, previous, entries: [config(51, 2, withD)], commit: 50 });
  const noop: Entry = { index: 51, term: 3, kind: 'noop', data: NO_BYTES };
  hear({ from: 'c', term: 3, previous, entries: [noop], commit: 51 });
  assert.equal(host.admit(hello), null);
  // Once the removal of `d` is committed, `d` is refused.
  const after = { index: 51, term: 3 };
  hear({ from: 'c', term: 3, previous: after, entries: [config(52, 3, withD)], commit: 52 });
  const without = config(53, 3, encodeConfig(CONFIG));
  hear({ from: 'c', term: 3, previous: { index: 52, term: 3 }, entries: [without], commit: 52 });
  assert.equal(host.admit(hello), null);
  hear({ from: 'c', term: 3, previous: { index: 53, term: 3 }, entries: [], commit: 53 });
  assert.match(host.admit(hello) ?? '', /^not-member: /);
  host.close();
});

test('NodeHost discards the first database of an interrupted bootstrap', async () => {
  const clock = new ManualClock();
  const disk = new MemoryDisk();
  const { journal } = openAll(disk, clock);
  const hardState = { term: 1, vote: null };
  journal.append(FIRST_GROUP, writeOf({ hardState, installed: MARK, commit: 50 }), () => {});
  journal.flush();
  journal.close();
  assert.equal(openAll(disk.fork(), clock).restored(FIRST_GROUP)?.commit, 50);
  const { host, disk: after } = start(disk, clock);
  assert.equal(host.config.voters.length, 1);
  assert.equal(openAll(after.fork(), clock).restored(FIRST_GROUP), null);
  host.close();
});
