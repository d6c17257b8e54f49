import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate as nextTurn } from 'node:timers/promises';

import { silentLogger } from '../../base/pure/logger.ts';
import { ManualClock } from '../../base/pure/manual-clock.ts';
import { Scope } from '../../base/system/scope.ts';
import { PAGE_BYTES } from '../../volume/core/protocol.ts';
import { VolumeQueue } from './queue.ts';

/** A queue with a write and a commit of page 2. A read returns the kinds of what was stored. */
function writeAndCommit() {
  const stored: string[] = [];
  const queue = new VolumeQueue({
    scope: new Scope({ clock: new ManualClock(), logger: silentLogger }),
    send: async ({ kind }) => void stored.push(await nextTurn(kind)),
    read: () => Promise.resolve([...stored]),
  });
  const data = new Uint8Array(PAGE_BYTES);
  const stamp = { header: new Uint8Array(100), timeNs: 0n };
  queue.take({ kind: 'changes', changes: [{ kind: 'write', ino: 2, position: 0, data }] });
  queue.take({ kind: 'commit', token: 'a', stamp, numbers: [2], data, isLast: true });
  return { queue, stored };
}

test('a commit is stored after the writes before it', async () => {
  const { queue, stored } = writeAndCommit();
  await queue.durable();
  assert.deepEqual(stored, ['folder', 'pages']);
});

test('a read of pages waits only for a commit that changes them', async () => {
  const { queue } = writeAndCommit();
  const read = (page: number) => queue.answer({ kind: 'pages', token: 'a', numbers: [page] });
  assert.deepEqual(await read(3), []);
  assert.deepEqual(await read(2), ['folder', 'pages']);
});
