import assert from 'node:assert/strict';
import { createHash } from 'node:crypto';
import { test } from 'node:test';

import { accountOf } from '../../base/disk/account.ts';
import { LEFT_BYTES } from '../../base/disk/account.ts';
import { MemoryDisk } from '../../base/disk/memory-disk.ts';
import { CONFIG, TestClock } from './harness.suite.ts';
import type { PartialSnapshot } from './partial-snapshot.ts';
import type { Snapshot, SnapshotOffer } from './snapshot-file.ts';
import { SnapshotStore } from './snapshots.ts';
import { SILENCE_MS } from './transfer-room.ts';

const DIRECTORY = '/data/snapshots';
const STATE = Uint8Array.from({ length: 3_000_000 }, (_unused, at) => (at * 31) % 251);

class Fixture {
  readonly clock = new TestClock();
  readonly disk: MemoryDisk = new MemoryDisk({ later: (run) => this.clock.defer(run) });

  open(): SnapshotStore {
    return SnapshotStore.open({ disk: this.disk, clock: this.clock, directory: DIRECTORY });
  }

  make(store: SnapshotStore, index: number, group = 1): Snapshot {
    const local = store.begin(group);
    this.write(local.path, STATE);
    let made: Snapshot | null = null;
    store.finish(local, { position: { index, term: 2 }, config: CONFIG }, (error, snapshot) => {
      assert.equal(error, null);
      made = snapshot;
    });
    assert.equal(made, null);
    this.clock.drain();
    assert(made !== null);
    return made;
  }

  write(path: string, bytes: Uint8Array): void {
    const file = this.disk.open(path, 'create');
    file.write(bytes, 0);
    file.close();
  }

  verify(store: SnapshotStore, snapshot: Snapshot): string | null {
    let result: string | null = 'not called';
    store.verify(snapshot, (error) => (result = error?.code ?? null));
    this.clock.drain();
    return result;
  }

  accept(store: SnapshotStore, partial: PartialSnapshot): string | null {
    let result: string | null = 'not called';
    store.accept(partial, (error) => (result = error?.code ?? null));
    this.clock.drain();
    return result;
  }
}

/** Starts or resumes receiving a snapshot. */
function receive(store: SnapshotStore, offer: SnapshotOffer): PartialSnapshot {
  const answer = store.receive(offer, false);
  assert(answer.have === null);
  return answer.partial;
}

function offerFor(bytes: Uint8Array, group = 1): SnapshotOffer {
  const id = createHash('sha256').update(bytes).digest('hex');
  return { id, group, position: { index: 7, term: 2 }, config: CONFIG, size: bytes.length };
}

function chunkAt(
  bytes: Uint8Array,
  offset: number,
  length: number,
): Parameters<PartialSnapshot['append']>[0] {
  const part = bytes.subarray(offset, offset + length);
  return { offset, bytes: part };
}

function fill(partial: PartialSnapshot, bytes = STATE): void {
  while (partial.offset < bytes.length) {
    partial.append(chunkAt(bytes, partial.offset, 1_000_000));
  }
}

test('finish() stores a snapshot durably, named by group, index, term and hash', () => {
  const fixture = new Fixture();
  const store = fixture.open();
  const snapshot = fixture.make(store, 7);
  const hash = createHash('sha256').update(STATE).digest('hex');
  assert.equal(snapshot.id, hash);
  assert.equal(snapshot.path, `${DIRECTORY}/1-7-2-${hash.slice(0, 16)}.db`);
  fixture.disk.crash(() => true);
  const again = fixture.open();
  assert.deepEqual(again.newest(1), snapshot);
  assert.equal(fixture.verify(again, snapshot), null);
  assert.equal(again.newest(2), null);
});

test('prune() keeps the snapshots of a group that are after an index', () => {
  const fixture = new Fixture();
  const store = fixture.open();
  for (const index of [3, 9, 5]) fixture.make(store, index);
  fixture.make(store, 1, 2);
  store.prune(1, 3);
  assert.deepEqual(
    store.list(1).map(({ position }) => position.index),
    [9, 5],
  );
  assert.equal(store.list(2).length, 1);
  store.forget(1);
  assert.deepEqual(store.list(1), []);
  assert.equal(fixture.disk.list(DIRECTORY).length, 2);
});

test('S4: a transfer resumes at the offset that the receiver reports', () => {
  const fixture = new Fixture();
  const sender = fixture.open();
  const offer: SnapshotOffer = fixture.make(sender, 7);
  const receiver = new Fixture();
  let store = receiver.open();
  let partial = receive(store, offer);
  assert.equal(partial.append(chunkAt(STATE, 0, 500_000)), 500_000);
  assert.equal(partial.append(chunkAt(STATE, 0, 500_000)), 500_000);
  assert.equal(partial.append(chunkAt(STATE, 600_000, 10)), 500_000);

  assert.equal(receive(store, offer), partial);
  store.close();
  receiver.disk.kill();
  store = receiver.open();
  partial = receive(store, offer);
  assert.equal(partial.offset, 500_000);
  fill(partial);
  assert(partial.isFull);
  assert.equal(partial.append(chunkAt(STATE, 0, 1)), STATE.length);
  assert.equal(receiver.accept(store, partial), null);
  const have = store.receive(offer, false).have;
  assert.deepEqual(have?.config, CONFIG);
  assert.deepEqual(receiver.disk.readAll(have?.path ?? ''), STATE);
});

test('S10: a partial file damaged by a crash fails its hash check and is restarted', () => {
  const fixture = new Fixture();
  const offer = fixture.make(fixture.open(), 7);
  const receiver = new Fixture();
  let store = receiver.open();
  fill(receive(store, offer));
  receiver.disk.syncDirectory(DIRECTORY);
  receiver.disk.crash((what) => what.kind === 'sector' && what.offset % 4096 === 512);
  store = receiver.open();
  const partial = receive(store, offer);
  fill(partial);
  assert.equal(receiver.accept(store, partial), 'corrupt');
  assert.equal(store.newest(1), null);
  const anew = receive(store, offer);
  assert.equal(anew.offset, 0);
  fill(anew);
  assert.equal(receiver.accept(store, anew), null);
});

test('S10: after a crash at any disk call, a snapshot is either complete or absent', () => {
  for (let nth = 0; nth < 14; nth++) {
    const fixture = new Fixture();
    const store = fixture.open();
    const start = fixture.disk.calls;
    const local = store.begin(1);
    fixture.disk.fault = ({ number }) => (number >= start + nth ? 'disk' : null);
    let complete = false;
    try {
      fixture.write(local.path, STATE.subarray(0, 5000));
      const state = { position: { index: 3, term: 1 }, config: CONFIG };
      store.finish(local, state, (error) => (complete = error === null));
      fixture.clock.drain();
    } catch {
      // Expected: the injected fault simulates a crash.
    }
    fixture.disk.fault = null;
    fixture.disk.crash(({ kind }) => kind === 'sector' || nth % 2 === 0);
    const found = fixture.open().newest(1);
    if (complete) assert(found !== null, `call ${nth}`);
    if (found !== null) assert.equal(fixture.verify(fixture.open(), found), null, `call ${nth}`);
    const rest = fixture.disk.list(DIRECTORY);
    assert.equal(rest.length, found === null ? 0 : 2, rest.join(' '));
  }
});

test('S10: a snapshot found at startup is still there after a power loss', () => {
  const fixture = new Fixture();
  const store = fixture.open();
  const local = store.begin(1);
  fixture.write(local.path, STATE.subarray(0, 5000));
  // Kill the process after the snapshot's metadata file gets its final name, but before the
  // directory sync that makes the name durable.
  let syncs = 0;
  fixture.disk.fault = ({ operation }) =>
    syncs >= 2 || (operation === 'sync-directory' && ++syncs === 2) ? 'killed' : null;
  store.finish(local, { position: { index: 3, term: 1 }, config: CONFIG }, () => {});
  fixture.clock.drain();
  assert.equal(syncs, 2);
  fixture.disk.fault = null;
  fixture.disk.kill();
  const found = fixture.open().newest(1);
  assert(found !== null);
  fixture.disk.crash(() => true);
  assert.deepEqual(fixture.open().newest(1), found);
});

test('S11: a flipped bit in a snapshot is found before it is used, and the file removed', () => {
  const fixture = new Fixture();
  const store = fixture.open();
  const older = fixture.make(store, 3);
  const newer = fixture.make(store, 9);
  fixture.disk.flip(newer.path, 1_234_567, 4);
  assert.equal(fixture.verify(store, newer), 'corrupt');
  assert.deepEqual(store.newest(1), older);
  assert.equal(fixture.disk.exists(newer.path), false);
});

test('verify() reports a read error only if it repeats', () => {
  const fixture = new Fixture();
  const store = fixture.open();
  const snapshot = fixture.make(store, 3);
  let calls = 0;
  fixture.disk.fault = () => (calls++ === 0 ? 'disk' : null);
  assert.equal(fixture.verify(store, snapshot), null);
  fixture.disk.fault = () => 'disk';
  assert.equal(fixture.verify(store, snapshot), 'disk');
});

test('S11: a snapshot that was damaged before it was sent is not accepted', () => {
  const fixture = new Fixture();
  const store = fixture.open();
  const snapshot = fixture.make(store, 3);
  fixture.disk.flip(snapshot.path, 99, 4);
  const receiver = new Fixture();
  const target = receiver.open();
  const partial = receive(target, snapshot);
  partial.append({ offset: 0, bytes: fixture.disk.readAll(snapshot.path) });
  assert.equal(receiver.accept(target, partial), 'corrupt');
  assert.equal(target.newest(1), null);
});

test('discardPartials() and discardForeignPartials() remove abandoned transfers', () => {
  const fixture = new Fixture();
  const offer = fixture.make(fixture.open(), 7);
  const receiver = new Fixture();
  const store = receiver.open();
  receive(store, offer).append(chunkAt(STATE, 0, 10));
  receiver.write(`${DIRECTORY}/${'f'.repeat(64)}.part`, STATE);
  assert.equal(receiver.disk.list(DIRECTORY).length, 2);
  store.discardForeignPartials();
  assert.deepEqual(receiver.disk.list(DIRECTORY), [`${offer.group}-${offer.id}.part`]);
  store.discardPartials(1, 7);
  assert.equal(receiver.disk.list(DIRECTORY).length, 1);
  store.discardPartials(1, 8);
  assert.deepEqual(receiver.disk.list(DIRECTORY), []);
});

test('receive() rejects an offer whose id attempts path traversal', () => {
  const fixture = new Fixture();
  const offer = fixture.make(fixture.open(), 7);
  const store = fixture.open();
  const bad = { ...offer, id: '../../etc/passwd' };
  assert.throws(() => store.receive(bad, false), { code: 'invalid-request' });
});

test('a snapshot that fails on a full disk leaves no files or open handles', () => {
  const fixture = new Fixture();
  const offer = fixture.make(fixture.open(), 7);
  const receiver = new Fixture();
  const store = receiver.open();
  const partial = receive(store, offer);
  fill(partial);
  const { open } = receiver.disk;
  let handles = 0;
  receiver.disk.open = (path, mode) => {
    const file = open.call(receiver.disk, path, mode);
    const { close } = file;
    handles++;
    file.close = () => {
      handles--;
      close.call(file);
    };
    return file;
  };
  receiver.disk.fault = ({ operation, path }) =>
    operation === 'write' && path.endsWith('.json.tmp') ? 'disk-full' : null;
  assert.equal(receiver.accept(store, partial), 'disk-full');
  assert.equal(handles, 0);
  assert.deepEqual(
    receiver.disk.list(DIRECTORY).filter((name) => !name.endsWith('.tmp')),
    [],
  );
});

test('an existing snapshot stays usable while an identical one is created', () => {
  const fixture = new Fixture();
  const store = fixture.open();
  const snapshot = fixture.make(store, 7);
  const local = store.begin(1);
  fixture.write(local.path, STATE);
  const { position, config } = snapshot;
  const seen = new Set<string>();
  fixture.disk.fault = () => {
    seen.add(fixture.disk.list.call(fixture.disk.fork(), DIRECTORY).join(' '));
    return null;
  };
  let made: Snapshot | null = null;
  store.finish(local, { position, config }, (_error, again) => (made = again));
  fixture.clock.drain();
  assert.deepEqual(made, snapshot);
  assert.ok(seen.size > 0, 'finish() did not use the disk');
  for (const names of seen) assert.match(names, /\.db .*\.json/);
});

test('receive() deletes the partial files of older transfers', () => {
  const fixture = new Fixture();
  const offer: SnapshotOffer = fixture.make(fixture.open(), 7);
  let store = fixture.open();
  for (let index = 8; index < 20; index++) {
    const id = index.toString(16).padStart(64, '0');
    const { term } = offer.position;
    receive(store, { ...offer, id, position: { index, term } }).append(chunkAt(STATE, 0, 10));
    const partials = fixture.disk.list(DIRECTORY).filter((name) => name.endsWith('.part'));
    assert.deepEqual(partials, [`${offer.group}-${id}.part`]);
    // Reopen the store on every third iteration.
    if (index % 3 > 0) continue;
    store.close();
    fixture.disk.kill();
    store = fixture.open();
  }
});

test('open() removes side files left next to a temporary snapshot file', () => {
  const fixture = new Fixture();
  const { path } = fixture.open().begin(1);
  for (const ending of ['.partial', '.partial-wal', '.partial-journal']) {
    fixture.write(path + ending, STATE);
  }
  fixture.disk.kill();
  fixture.open();
  assert.deepEqual(fixture.disk.list(DIRECTORY), []);
});

test('accept() succeeds although another group starts to receive a snapshot meanwhile', () => {
  const fixture = new Fixture();
  const store = fixture.open();
  const partial = receive(store, offerFor(STATE));
  fill(partial);
  fixture.clock.defer(() => receive(store, offerFor(new Uint8Array(1), 2)));
  assert.equal(fixture.accept(store, partial), null);
});

test('accept() reports a disk error even if the file cannot be deleted either', () => {
  const fixture = new Fixture();
  const store = fixture.open();
  const partial = receive(store, offerFor(STATE));
  fill(partial);
  fixture.disk.fault = () => 'disk';
  assert.equal(fixture.accept(store, partial), 'disk');
});

test('a transfer starts again from the beginning after a failed sync', () => {
  // This is the smallest size at which the file is synced during the transfer.
  const bytes = new Uint8Array(8 * 1024 * 1024);
  const offer = offerFor(bytes);
  for (const next of ['receive', 'accept']) {
    const fixture = new Fixture();
    const store = fixture.open();
    const partial = receive(store, offer);
    let syncs = 0;
    fixture.disk.fault = ({ operation }) => (operation === 'sync' && ++syncs === 1 ? 'disk' : null);
    partial.append(chunkAt(bytes, 0, bytes.length));
    if (next === 'accept') assert.equal(fixture.accept(store, partial), 'disk');
    else {
      fixture.clock.drain();
      assert.throws(() => store.receive(offer, false), { code: 'disk' });
    }
    assert.equal(syncs, 1, 'a failed sync is never repeated');
    assert.equal(receive(store, offer).offset, 0);
  }
});

test('accept() stores a snapshot in the right group if two groups receive equal files', () => {
  const fixture = new Fixture();
  const store = fixture.open();
  const bytes = STATE.subarray(0, 100);
  receive(store, offerFor(bytes, 1));
  const partial = receive(store, offerFor(bytes, 2));
  partial.append(chunkAt(bytes, 0, bytes.length));
  assert.equal(fixture.accept(store, partial), null);
  assert.deepEqual(store.groups, [2]);
});

test('forget() leaves no file of a snapshot that is being finished, at any step', () => {
  for (let calls = 0; calls < 12; calls++) {
    const fixture = new Fixture();
    const { disk, clock } = fixture;
    const store = fixture.open();
    const local = store.begin(1);
    fixture.write(local.path, STATE.subarray(0, 100));
    let [seen, answers] = [0, 0];
    disk.fault = () => {
      if (seen++ === calls) clock.defer(() => store.forget(1));
      return null;
    };
    store.finish(local, { position: { index: 5, term: 2 }, config: CONFIG }, () => answers++);
    clock.drain();
    if (seen <= calls) store.forget(1);
    assert.deepEqual([disk.paths(), store.groups, answers], [[], [], 1], `after ${calls} calls`);
  }
});

/** Returns a store that has room for one and a half snapshots. */
function tightStore(fixture: Fixture): SnapshotStore {
  fixture.disk.capacityBytes = LEFT_BYTES.copy + 1.5 * STATE.length;
  return fixture.open();
}

test('receive() refuses the second of two snapshots that each fit alone', () => {
  const fixture = new Fixture();
  const store = tightStore(fixture);
  const first = receive(store, offerFor(STATE, 1));
  assert.throws(() => store.receive(offerFor(STATE, 2), false), { code: 'disk-full' });
  first.append(chunkAt(STATE, 0, 1_000_000));
  assert.equal(accountOf(fixture.disk).reservedBytes, STATE.length - 1_000_000);
  assert.equal(receive(store, offerFor(STATE, 1)), first);
  store.forget(1);
  fill(receive(store, offerFor(STATE, 2)));
  assert.equal(accountOf(fixture.disk).reservedBytes, 0);
});

test('receive() gives the room of a transfer to the next snapshot of its group', () => {
  const store = tightStore(new Fixture());
  receive(store, offerFor(STATE));
  const newer = { ...offerFor(STATE.toReversed()), position: { index: 8, term: 2 } };
  assert.equal(receive(store, newer).missingBytes, STATE.length);
});

test('receive() keeps no room for a sender that has fallen silent', () => {
  const fixture = new Fixture();
  const store = tightStore(fixture);
  receive(store, offerFor(STATE, 1));
  const later = fixture.clock.now() + SILENCE_MS;
  fixture.clock.now = () => later;
  receive(store, offerFor(STATE, 2));
  assert.throws(() => store.receive(offerFor(STATE, 1), false), { code: 'disk-full' });
});

test('receive() deletes the part of an older snapshot that is in the way of the next', () => {
  for (const isRestarted of [false, true]) {
    const fixture = new Fixture();
    const first = tightStore(fixture);
    receive(first, offerFor(STATE)).append(chunkAt(STATE, 0, 2_000_000));
    if (isRestarted) first.close();
    const store = isRestarted ? fixture.open() : first;
    const newer = { ...offerFor(STATE.toReversed()), position: { index: 8, term: 2 } };
    assert.equal(receive(store, newer).missingBytes, STATE.length);
  }
});
