import assert from 'node:assert/strict';
import { createHash } from 'node:crypto';
import { test } from 'node:test';

import { MemoryDisk } from '../../../base/disk/memory-disk.ts';
import { ByteReader, ByteWriter } from '../../../base/pure/bytes.ts';
import { silentLogger } from '../../../base/pure/logger.ts';
import { ManualClock } from '../../../base/pure/manual-clock.ts';
import type { Snapshot } from '../../journal/snapshot-file.ts';
import { SnapshotStore } from '../../journal/snapshots.ts';
import type { CallHandler, CallResult, Calls, CallRequest } from '../../peer/calls.ts';
import { helloOf } from '../../peer/transport.suite.ts';
import type { Transport } from '../../peer/transport.ts';
import { EMPTY_CONFIG } from '../../raft/config-codec.ts';
import type { SnapshotMark } from '../../raft/effects.ts';
import type { Machine, SnapshotOutcome, SnapshotView } from '../../replica/machine.ts';
import { Measures } from '../../replica/measures.ts';
import type { Replica } from '../../replica/replica.ts';
import { TOPIC } from '../../replica/topics.ts';
import { SnapshotTraffic } from './snapshot-traffic.ts';
import {
  decodeAnswer,
  decodePiece,
  encodeAnswer,
  encodePiece,
  type SnapshotAnswer,
} from './snapshot-wire.ts';

const GROUP = 2;
const DIRECTORY = '/data/snapshots';
const STATE = new Uint8Array(2_500_000).fill(1);
const MARK: SnapshotMark = { index: 7, term: 2, config: EMPTY_CONFIG };

/** One node with a stub replica and a stub state machine. */
class Fixture {
  readonly clock = new ManualClock();
  readonly disk: MemoryDisk = new MemoryDisk({ later: (run) => this.clock.defer(run) });
  readonly store = this.open();
  readonly #handlers = new Map<number, CallHandler>();
  readonly fatal: string[] = [];
  /** The number of snapshots requested from the state machine. */
  copies = 0;
  /** Whether the state machine offers views, and whether they can be read. */
  views: 'none' | 'readable' | 'expired' = 'none';
  openViews = 0;
  viewedBytes = 0;
  /** Whether other nodes refuse every chunk. */
  isRefusing = false;
  failure: string | null = null;
  /** The `Hello.entryFormat` of each connected node. */
  readonly formats = new Map<string, number>();
  /** The response of other nodes to the last chunk of a snapshot. */
  lastAnswer: SnapshotAnswer = { kind: 'installed' };
  /** The requests sent to other nodes. */
  readonly questions: ({ readonly to: string } & CallRequest)[] = [];
  /** The calls made to the stub replica, in order. */
  readonly events: string[] = [];
  readonly replica = {
    group: GROUP,
    damaged: false,
    applied: MARK.index,
    isLeader: true,
    leadership: { leader: 'a' },
    core: {
      commit: MARK.index,
      first: 1,
      last: MARK.index,
      lastCommand: () => MARK.index,
      config: MARK.config,
      markAt: (index: number) => ({ ...MARK, index }),
    },
    repair: {
      install: (_mark: SnapshotMark, done: (accepted: boolean) => void) => {
        done(false);
      },
      replaceState: (_path: string, done: () => void) => {
        this.events.push('replaced');
        this.replica.damaged = false;
        done();
      },
      hold: () => this.events.push('held'),
    },
    pin: (key: string, index: number) => this.events.push(`pin ${key} ${index}`),
    unpin: (key: string) => this.events.push(`unpin ${key}`),
    snapshotStatus: (to: string, ok: boolean) => this.events.push(`${to} ${ok}`),
  };
  readonly traffic = new SnapshotTraffic({
    replica: this.replica as unknown as Replica,
    entryBlobs: () => null,
    machine: {
      applied: MARK.index,
      viewSnapshot: (done: (view: SnapshotView | null) => void) => {
        done(this.views === 'none' ? null : this.#view());
      },
      snapshot: (path: string, done: (outcome: SnapshotOutcome) => void) => {
        this.copies++;
        if (this.failure !== null) {
          done({ ok: false, reason: this.failure });
          return;
        }
        this.disk.replace(path, STATE);
        done({ ok: true, index: this.replica.applied, bytes: STATE.length });
      },
    } as unknown as Machine,
    calls: {
      handle: (group: number, topic: number, handler: CallHandler) => {
        assert.equal(group, GROUP);
        this.#handlers.set(topic, handler);
      },
      call: (to: string, question: CallRequest, done: (result: CallResult) => void) => {
        this.questions.push({ to, ...question });
        assert(this.questions.length < 100, 'the transfer does not end');
        const piece = decodePiece(question.body);
        if (question.topic !== TOPIC.snapshot || piece === null) return;
        const offset = piece.offset + piece.bytes.length;
        const isWhole = offset === piece.size;
        const answer: SnapshotAnswer = isWhole ? this.lastAnswer : { kind: 'continue', offset };
        const body = encodeAnswer(this.isRefusing ? { kind: 'refused', reason: 'busy' } : answer);
        this.clock.defer(() => {
          done({ ok: true, body });
        });
      },
    } as unknown as Calls,
    transport: {
      connected: () =>
        [...this.formats].map(([id, entryFormat]) => ({ ...helloOf(id, `${id}:1`), entryFormat })),
    } as unknown as Transport,
    store: this.store,
    clock: this.clock,
    logger: silentLogger,
    measures: new Measures(),
    handoff: null,
    pieceBytes: 1_000_000,
    onUnusable: ({ code }) => {
      this.fatal.push(code);
    },
  });

  open(): SnapshotStore {
    const { disk, clock } = this;
    return SnapshotStore.open({ disk, clock, directory: DIRECTORY });
  }

  #view(): SnapshotView {
    this.openViews++;
    const read: SnapshotView['read'] = (into, position) => {
      if (this.views === 'expired') throw new Error('expired');
      const bytes = Buffer.from(STATE.buffer).copy(into, 0, position);
      this.viewedBytes += bytes;
      return bytes;
    };
    return { index: this.replica.applied, read, close: () => void this.openViews-- };
  }

  /** Sends a snapshot to some nodes at the same time, and waits out the pause after a failure. */
  send(...nodes: string[]): void {
    for (const to of nodes) this.traffic.send({ to, minimum: MARK });
    this.clock.settle();
    this.clock.advance(2000);
  }

  /** Simulates a request from another node. Returns the error and body of the response. */
  call(topic: number, body: Uint8Array): { error: string | null; body: Uint8Array } {
    const answers: { error: string | null; body: Uint8Array }[] = [];
    this.#handlers.get(topic)?.('b', body, (error, said) => {
      answers.push({ error, body: said });
    });
    this.clock.settle();
    assert.equal(answers.length, 1);
    return answers[0] ?? assert.fail();
  }

  /** Simulates receiving a complete snapshot. */
  receive(index: number): string {
    const hash = createHash('sha256').update(STATE).digest('hex');
    const piece = { mark: { ...MARK, index }, hash, size: STATE.length, offset: 0, bytes: STATE };
    const { error, body } = this.call(TOPIC.snapshot, encodePiece(piece));
    assert.equal(error, null);
    return decodeAnswer(body).kind;
  }

  /** Writes a complete snapshot to the store and returns it. */
  finish(): Snapshot {
    const local = this.store.begin(GROUP);
    this.disk.replace(local.path, STATE);
    const { index, term, config } = MARK;
    this.store.finish(local, { position: { index, term }, config }, () => {});
    this.clock.settle();
    // A new object stands for a snapshot that was found after a restart.
    return { ...(this.store.newest(GROUP) ?? assert.fail()) };
  }
}

test('send() creates and sends a snapshot, and prevents log compaction meanwhile', () => {
  const fixture = new Fixture();
  const { clock, events, questions, traffic } = fixture;
  traffic.send({ to: 'c', minimum: MARK });
  traffic.send({ to: 'c', minimum: MARK });
  clock.settle();
  const sizes = questions.map(({ body }) => decodePiece(body)?.bytes.length);
  assert.deepEqual(sizes, [0, 1_000_000, 1_000_000, 500_000]);
  assert(questions.every(({ to, group }) => to === 'c' && group === GROUP));
  const expected = ['pin snapshot 0', 'pin c 7', 'unpin snapshot', 'unpin c', 'c true'];
  assert.deepEqual(events, expected);
});

test('send() reuses an unsent snapshot while there is no gap between it and the log', () => {
  const fixture = new Fixture();
  const { replica, disk } = fixture;
  fixture.isRefusing = true;
  fixture.send('b');
  fixture.send('c');
  assert.equal(fixture.copies, 1);
  replica.core.first = MARK.index + 2;
  replica.applied = MARK.index + 5;
  fixture.isRefusing = false;
  fixture.send('b', 'c');
  assert.equal(fixture.copies, 2);
  assert.equal(fixture.events.filter((event) => event.endsWith(' true')).length, 2);
  assert.deepEqual(disk.list(DIRECTORY), []);
});

test('send() offers a newer state to a node that keeps refusing', () => {
  const fixture = new Fixture();
  fixture.views = 'readable';
  fixture.isRefusing = true;
  fixture.send('b');
  fixture.replica.applied = MARK.index + 5;
  for (let count = 0; count < 10; count++) fixture.send('b');
  const offered = fixture.questions.map(({ body }) => decodePiece(body)?.mark.index);
  assert.deepEqual([...new Set(offered)], [MARK.index, MARK.index + 5]);
});

test('send() writes no file if it gets a view, and closes every view', () => {
  const fixture = new Fixture();
  fixture.views = 'readable';
  fixture.send('b', 'c');
  assert.deepEqual([fixture.events.at(-1), fixture.openViews], ['c true', 0]);
  fixture.isRefusing = true;
  for (const end of [() => fixture.clock.advance(60_000), () => fixture.traffic.close()]) {
    fixture.send('b');
    assert.equal(fixture.openViews, 1);
    end();
    assert.equal(fixture.openViews, 0);
  }
  assert.equal(fixture.copies, 0);
});

test('send() hashes every view but the first of a founding snapshot', () => {
  const hash = createHash('sha256').update(STATE).digest('hex');
  for (const since of ['nothing', 'restart', 'write', 'transfer']) {
    const fixture = new Fixture();
    fixture.views = 'readable';
    const found = fixture.finish();
    fixture.traffic.finish(
      since === 'restart' ? found : (fixture.store.newest(GROUP) ?? assert.fail()),
    );
    fixture.clock.settle();
    if (since === 'write') fixture.replica.applied++;
    if (since === 'transfer') fixture.send('b');
    fixture.viewedBytes = 0;
    fixture.send('c');
    assert.equal(fixture.viewedBytes / STATE.length, since === 'nothing' ? 1 : 2, since);
    assert(fixture.questions.every(({ body }) => decodePiece(body)?.hash === hash));
  }
});

test('send() writes a file after a view has expired', () => {
  for (const isHashed of [false, true]) {
    const fixture = new Fixture();
    Object.assign(fixture, { views: 'readable', isRefusing: true });
    if (isHashed) fixture.send('c');
    Object.assign(fixture, { views: 'expired', isRefusing: false });
    fixture.send('c');
    fixture.send('c');
    assert.deepEqual([fixture.events.at(-1), fixture.copies, fixture.openViews], ['c true', 1, 0]);
  }
});

test('send() reports a failed snapshot, and tries again on the next call', () => {
  const fixture = new Fixture();
  const { clock, events, traffic } = fixture;
  fixture.failure = 'the disk is full';
  traffic.send({ to: 'c', minimum: MARK });
  clock.settle();
  assert.deepEqual(events, ['pin snapshot 0', 'unpin c', 'unpin snapshot']);
  clock.advance(25);
  assert.equal(events.at(-1), 'c false');
  assert.deepEqual(fixture.disk.list(DIRECTORY), []);
  fixture.failure = null;
  traffic.send({ to: 'c', minimum: MARK });
  clock.settle();
  assert.equal(events.at(-1), 'c true');
});

test('repair() keeps asking the leader for a recent enough snapshot until one arrives', () => {
  const fixture = new Fixture();
  const { clock, questions, replica, traffic } = fixture;
  Object.assign(replica, { damaged: true, isLeader: false, leadership: { leader: null } });
  traffic.repair();
  clock.advance(600);
  assert.equal(questions.length, 0, 'there is no leader to ask');
  replica.leadership.leader = 'c';
  clock.advance(1000);
  assert.equal(questions.length, 2);
  const asked = questions[0] ?? assert.fail();
  assert.deepEqual([asked.to, asked.topic, asked.group], ['c', TOPIC.copy, GROUP]);
  assert.equal(new ByteReader(asked.body).u53(), MARK.index);
  // The node has applied its log up to `MARK.index`, so it refuses an older snapshot. It accepts a
  // snapshot at exactly that index, because it needs to replace its damaged database.
  assert.equal(fixture.receive(MARK.index - 1), 'refused');
  assert.deepEqual([questions.length, fixture.events], [3, []]);
  assert.equal(fixture.receive(MARK.index), 'installed');
  assert.deepEqual(fixture.events, ['replaced']);
  clock.advance(5000);
  assert.equal(questions.length, 3);
  assert.equal(fixture.receive(MARK.index), 'installed');
  assert.deepEqual(fixture.events, ['replaced'], 'the database is not damaged any more');
});

test('a leader serves a snapshot request only if it has applied the requested index', () => {
  const fixture = new Fixture();
  const { events, replica } = fixture;
  const ask = (index: number): string | null =>
    fixture.call(TOPIC.copy, new ByteWriter(8).u53(index).copy()).error;
  assert.match(ask(MARK.index + 1) ?? '', /^not-leader: /);
  replica.isLeader = false;
  assert.match(ask(MARK.index) ?? '', /^not-leader: /);
  assert.deepEqual(events, []);
  replica.isLeader = true;
  assert.equal(ask(MARK.index), null);
  assert.equal(events.at(-1), 'b true');
});

test('askForSmallerCopy() asks no leader of release 0.8, which ignores the size', () => {
  const { formats, questions, replica, traffic } = new Fixture();
  replica.isLeader = false;
  formats.set('c', 9).set('a', 8);
  traffic.askForSmallerCopy();
  assert.equal(questions.length, 0);
  traffic.askForCopy(MARK.index);
  assert.equal(questions.length, 1);
  formats.set('a', 9);
  traffic.askForSmallerCopy();
  assert.equal(questions.length, 2);
});

test('an interrupted installation resumes only with a verified snapshot', () => {
  for (const damaged of [false, true]) {
    const fixture = new Fixture();
    const snapshot = fixture.finish();
    if (damaged) fixture.disk.flip(snapshot.path, 1234, 4);
    fixture.traffic.finish(snapshot);
    fixture.clock.settle();
    assert.deepEqual(fixture.events, damaged ? ['held'] : ['held', 'replaced']);
    assert.deepEqual(fixture.fatal, damaged ? ['corrupt'] : []);
    assert.equal(fixture.open().list(GROUP).length, 0);
  }
});

test('a node keeps no snapshot that it has installed', () => {
  const fixture = new Fixture();
  for (const index of [8, 9, 10]) {
    fixture.replica.damaged = true;
    assert.equal(fixture.receive(index), 'installed');
  }
  assert.deepEqual(fixture.disk.list(DIRECTORY), []);
});

test('send() replaces a snapshot that is truncated, or was refused when complete', () => {
  for (const damage of ['refused', 'truncated']) {
    const fixture = new Fixture();
    fixture.isRefusing = true;
    const read = fixture.store.read.bind(fixture.store);
    let isTruncated = false;
    fixture.store.read = (local) => {
      const file = read(local);
      return { ...file, read: (into, position) => (isTruncated ? 0 : file.read(into, position)) };
    };
    fixture.send('c');
    fixture.isRefusing = false;
    if (damage === 'truncated') isTruncated = true;
    else fixture.lastAnswer = { kind: 'refused', reason: 'wrong hash' };
    fixture.send('c');
    assert.deepEqual([fixture.events.at(-1), fixture.disk.list(DIRECTORY)], ['c false', []]);
    isTruncated = false;
    fixture.send('c');
    assert.equal(fixture.copies, 2, damage);
  }
});

test('repair() accepts a snapshot of the last write if only an election has followed it', () => {
  const fixture = new Fixture();
  const { questions, replica, traffic } = fixture;
  Object.assign(replica, { damaged: true, isLeader: false, applied: MARK.index + 1 });
  replica.core.commit = replica.applied;
  traffic.repair();
  assert.equal(fixture.receive(MARK.index), 'installed');
  assert.equal(new ByteReader(questions[0]?.body ?? assert.fail()).u53(), MARK.index);
});
