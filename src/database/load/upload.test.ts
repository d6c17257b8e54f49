import assert from 'node:assert/strict';
import { test } from 'node:test';

import { accountOf } from '../../base/disk/account.ts';
import { FREE_BYTES } from '../../base/disk/free-space.ts';
import { MemoryDisk } from '../../base/disk/memory-disk.ts';
import { WaitingCaller } from '../../base/pure/caller.ts';
import type { Clock } from '../../base/pure/clock.ts';
import { ManualClock } from '../../base/pure/manual-clock.ts';
import { SYSTEM_CLOCK, SystemRandom } from '../../base/system/system.ts';
import { PAGE_BYTES } from '../../sqlite/pages/base-file.ts';
import type { FileWork } from './file-job.ts';
import { Upload } from './upload.ts';

const PAGES = 128;

/** Only receiving is tested, so SQLite never sees the file. */
const NO_WORK = {} as FileWork;

function firstPage(): Buffer {
  const page = Buffer.alloc(PAGE_BYTES);
  page.write('SQLite format 3\0');
  page.writeUInt16BE(PAGE_BYTES, 16);
  page.set([1, 1, 0, 64, 32, 32], 18);
  page.writeUInt32BE(PAGES, 28);
  page.writeUInt32BE(4, 44);
  page.writeUInt32BE(1, 56);
  return page;
}

/** Sends a database, and calls `midway` when half of it has arrived. */
async function send(
  disk: MemoryDisk,
  midway: () => Promise<void>,
  clock: Clock = SYSTEM_CLOCK,
): Promise<void> {
  const parts = { disk, clock, random: new SystemRandom(), directory: '/data' };
  const options = { maxBytes: 0, convertsFts: false, caller: new WaitingCaller() };
  using upload = new Upload({ ...parts, work: NO_WORK }, options);
  const pieces = async function* (): AsyncGenerator<Uint8Array> {
    yield firstPage();
    for (let page = 2; page <= PAGES; page++) {
      if (page === PAGES / 2) await midway();
      yield new Uint8Array(PAGE_BYTES);
    }
  };
  await upload.receive(pieces());
}

function diskFor(files: number): MemoryDisk {
  const capacityBytes = FREE_BYTES.growth + files * PAGES * PAGE_BYTES;
  const disk = new MemoryDisk({ capacityBytes, later: (run) => void setImmediate(run) });
  disk.makeDirectory('/data');
  return disk;
}

test('Upload.receive() refuses a file that fits only in the room of an earlier one', async () => {
  const disk = diskFor(1.75);
  const second = (): Promise<void> => send(disk, () => Promise.resolve());
  await send(disk, () => assert.rejects(second(), { code: 'disk-full' }));
  await second();
});

test('Upload.receive() gives its room back when the sender fails', async () => {
  const disk = diskFor(1);
  const fail = (): Promise<void> => {
    assert.equal(accountOf(disk).unpromisedBytes('/data'), FREE_BYTES.growth);
    return Promise.reject(new Error('The sender has left'));
  };
  await assert.rejects(send(disk, fail), /The sender has left/);
  assert.equal(accountOf(disk).reservedBytes, 0);
});

test('Upload.receive() leaves the room of a stalled sender to others, and asks anew', async () => {
  const disk = diskFor(1.75);
  const clock = new ManualClock();
  const account = accountOf(disk);
  using others = new DisposableStack();
  const stall = (): Promise<void> => {
    assert.ok(account.reservedBytes > 0);
    clock.advance(30_000);
    others.use(account.reserve('/data', PAGES * PAGE_BYTES));
    return Promise.resolve();
  };
  await assert.rejects(send(disk, stall, clock), { code: 'disk-full' });
});
