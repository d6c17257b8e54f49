import assert from 'node:assert/strict';
import { test } from 'node:test';

import { accountOf, type DiskAccount, LEFT_BYTES } from './account.ts';
import { MemoryDisk } from './memory-disk.ts';

const MIB = 1_048_576;

const FULL = { code: 'disk-full' };

function setUp(freeMebibytes: number): { disk: MemoryDisk; account: DiskAccount } {
  const disk = new MemoryDisk({ capacityBytes: freeMebibytes * MIB });
  return { disk, account: accountOf(disk) };
}

test('reserve() rejects work that would leave too little space for the journal', () => {
  const { account } = setUp(100);
  const message = '101 MiB of free disk space is needed, but only 100 MiB is available';
  assert.throws(() => account.reserve('/', 37 * MIB), { ...FULL, message });
  account.reserve('/', 36 * MIB)[Symbol.dispose]();
  for (const work of ['copy', 'accepted'] as const) {
    account.requireRoom('/', 64 * MIB, work);
    assert.throws(() => account.requireRoom('/', 65 * MIB, work), FULL);
  }
});

test('reserve() does not promise the same bytes twice, nor those of a checkpoint', () => {
  const { disk, account } = setUp(200);
  const first = account.reserve('/', 100 * MIB);
  for (const work of ['new', 'copy'] as const)
    assert.throws(() => account.reserve('/', 100 * MIB, work), FULL);
  account.requireRoom('/', 100 * MIB, 'accepted');
  disk.capacityBytes -= 60 * MIB;
  first.onWritten(60 * MIB);
  assert.equal(account.unpromisedBytes('/'), 100 * MIB);
  first[Symbol.dispose]();
  account.requireRoom('/', 76 * MIB, 'new');
  using _debt = account.owe(() => 1);
  assert.throws(() => account.reserve('/', 76 * MIB), FULL);
});

test('Reservation.renew() does not count its own promise, and notices a disk that fills', () => {
  for (const work of ['new', 'copy', 'accepted'] as const) {
    const { disk, account } = setUp(200);
    using room = account.reserve('/', 100 * MIB, work);
    const allBytes = 200 * MIB - LEFT_BYTES[work];
    room.renew(allBytes);
    assert.throws(() => room.renew(allBytes + 1), FULL);
    room.renew(0);
    assert.equal(account.reservedBytes, allBytes);
    disk.capacityBytes--;
    assert.throws(() => room.renew(0), FULL);
  }
});

test('honor() keeps new work out of a claim, and counts the steps of the copy once', () => {
  const { disk, account } = setUp(300);
  using _claim = account.honor(() => [{ grantedBytes: 200 * MIB, leftBytes: 100 * MIB }]);
  assert.equal(account.availableBytes('/', 'new'), 100 * MIB);
  using step = account.reserve('/', 200 * MIB, 'copy');
  assert.equal(account.availableBytes('/', 'new'), 100 * MIB);
  disk.capacityBytes -= 150 * MIB;
  step.onWritten(150 * MIB);
  assert.equal(account.availableBytes('/', 'new'), 100 * MIB);
});

test('makeRoomFor() asks what was offered in order, also for the bytes that are owed', () => {
  const { account } = setUp(100);
  const asked: string[] = [];
  const offer = (name: string): Disposable =>
    account.offer({
      reclaimableBytes: 5,
      makeRoomFor: (bytes) => void asked.push(`${name} ${bytes}`),
    });
  using _missed = offer('missed');
  offer('closed')[Symbol.dispose]();
  using _history = offer('history');
  using _debt = account.owe(() => 3);
  account.makeRoomFor(4);
  assert.deepEqual(asked, ['missed 7', 'history 7']);
  assert.equal(account.balance('/').discardableBytes, 10);
});
