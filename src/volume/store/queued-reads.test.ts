import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate as nextTurn } from 'node:timers/promises';

import { silentLogger } from '../../base/pure/logger.ts';
import { ManualClock } from '../../base/pure/manual-clock.ts';
import { Scope } from '../../base/system/scope.ts';
import type { MetadataChange } from '../core/protocol.ts';
import { VolumeQueue, type VolumeQueueOptions } from './queue.ts';

const READ = { kind: 'bytes', ino: 2, position: 0, length: 8 } as const;

/** Returns a queue with two batches. The first one is on its way. */
function queueOf(store: Pick<VolumeQueueOptions, 'send' | 'read'>): VolumeQueue {
  const scope = new Scope({ clock: new ManualClock(), logger: silentLogger });
  const queue = new VolumeQueue({ scope, ...store, allowsJoint: () => false });
  queue.take({ kind: 'changes', changes: [write(1, 'ab'), write(0, 'other', 3), write(3, 'cd')] });
  void queue.durable();
  const cut = { kind: 'cut', ino: 2, size: 4, oldSize: 8 } as const;
  queue.take({ kind: 'changes', changes: [cut, write(6, 'xyz'), write(2, 'B')] });
  return queue;
}

function write(position: number, text: string, ino = 2): MetadataChange {
  return { kind: 'write', ino, position, data: Buffer.from(text) };
}

test('a read needs no majority, however many of the queued writes are stored', async () => {
  for (const stored of ['........', '.abcd...', '.aBc\0\0xy']) {
    const queue = queueOf({
      send: () => new Promise(() => {}),
      read: () => Promise.resolve(Buffer.from(stored)),
    });
    const answer = await Promise.race([queue.answer(READ), nextTurn('waits')]);
    assert.equal(String(answer), '.aBc\0\0xy');
  }
});

test('a read has the writes that are confirmed while it reads an older state', async () => {
  const queue: VolumeQueue = queueOf({
    send: () => nextTurn(),
    read: () => queue.durable().then(() => Buffer.from('........')),
  });
  assert.equal(String(await queue.answer(READ)), '.aBc\0\0xy');
});

test('a read succeeds if queued writes replace its damaged bytes', async () => {
  let batches = 0;
  const queue = queueOf({
    send: () => nextTurn().then(() => void batches++),
    read: () => Promise.resolve(batches < 2 ? null : Buffer.from('.aBc\0\0xy')),
  });
  assert.equal(String(await queue.answer(READ)), '.aBc\0\0xy');
});
