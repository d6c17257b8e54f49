import assert from 'node:assert/strict';
import fs from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test, type TestContext } from 'node:test';

import type { MetadataChange } from '../core/protocol.ts';
import { BlockingChannel } from './channel.ts';
import {
  decodeFrame,
  FrameSplitter,
  type MountRequest,
  type PlainWrite,
  plainWriteIn,
} from './frames.ts';
import { JoinedWrites } from './joined-writes.ts';

const HOLD: MountRequest = {
  kind: 'hold',
  flush: 'bypass',
  until: 'pace',
  reason: 'change',
  call: 'close',
  reply: Buffer.from('reply'),
};

/** A channel that writes to a file. `expire` does what the main thread's timer does. */
function channelOf(t: TestContext) {
  const directory = fs.mkdtempSync(join(tmpdir(), 'quorlite-channel-'));
  const path = join(directory, 'frames');
  const descriptor = fs.openSync(path, 'a');
  t.after(() => {
    fs.closeSync(descriptor);
    fs.rmSync(directory, { recursive: true });
  });
  const joined = new JoinedWrites(null);
  const beginTimer = t.mock.fn();
  const channel = new BlockingChannel(descriptor, new JoinedWrites(joined.memory), beginTimer);
  const append = (frame: Buffer) => fs.promises.appendFile(path, frame);
  const expire = () => joined.onTimer(append);
  const hurry = () => joined.send(append);
  const received = () => {
    channel.flush();
    return new FrameSplitter().add(fs.readFileSync(path)).map(decodeFrame);
  };
  return { channel, timers: beginTimer.mock, expire, hurry, received };
}

function write(position: number, text: string, ino = 2 ** 38): MountRequest {
  const size = position + text.length;
  const times = { atimeNs: -(2n ** 62n), mtimeNs: BigInt(size), ctimeNs: 2n ** 63n - 1n };
  const access = { mode: 0o100_640, uid: 2 ** 32 - 2, gid: 7 };
  const inode = {
    ino,
    size,
    ...times,
    ...access,
    links: 3,
    device: 4,
    target: null,
    database: null,
  };
  const data = Buffer.from(text);
  return {
    kind: 'changes',
    changes: [
      { kind: 'write', ino, position, data },
      { kind: 'inode', inode },
    ],
  };
}

test('each kind of request arrives as it was sent', (t) => {
  const { channel, received } = channelOf(t);
  const stamp = { timeNs: 10n ** 18n + 1n, header: Buffer.from('0123456789') };
  const pages = { numbers: [1, 2 ** 24], data: Buffer.alloc(8192, 'pages') };
  const requests: MountRequest[] = [
    write(2 ** 35, 'far'),
    { kind: 'commit', token: 'ab12', stamp, ...pages, isLast: false },
    { kind: 'commit', token: 'ab123', stamp, ...pages, isLast: true },
    { kind: 'question', question: { kind: 'list', ino: 1, after: 'ÿ' } },
    HOLD,
  ];
  for (const request of requests) channel.send(request);
  assert.deepEqual(received(), requests);
});

test('only writes that continue each other are joined, and nothing overtakes them', (t) => {
  const { channel, received } = channelOf(t);
  const others = [
    write(3, 'x'),
    write(4, 'y', 9),
    write(5, 'z'.repeat(140_000), 9),
    write(0, 'a'),
    HOLD,
  ];
  for (const request of [write(0, 'ab'), write(2, 'cd'), ...others]) channel.sendOrJoin(request);
  assert.deepEqual(received(), [write(0, 'abcd'), ...others]);
});

test('the timer sends joined writes once, after all earlier requests', async (t) => {
  const { channel, timers, expire, received } = channelOf(t);
  for (const request of [HOLD, write(0, 'a'), write(1, 'b')]) channel.sendOrJoin(request);
  await expire();
  for (const request of [write(2, 'c'), write(3, 'd'), HOLD]) channel.sendOrJoin(request);
  await expire();
  assert.equal(timers.callCount(), 2);
  assert.deepEqual(received(), [HOLD, write(0, 'ab'), write(2, 'cd'), HOLD]);
});

test('the count of messages is that of the store, whenever joined writes are sent', async (t) => {
  const { channel, expire, hurry, received } = channelOf(t);
  for (const request of [write(0, 'a'), write(1, 'b')]) channel.sendOrJoin(request);
  assert.equal(channel.messages, 1);
  await Promise.all([hurry(), expire(), hurry()]);
  assert.deepEqual(received(), [write(0, 'ab')]);
  const later = [write(2, 'c'), write(9, 'z'.repeat(140_000)), HOLD];
  for (const request of later) channel.sendOrJoin(request);
  assert.deepEqual(received(), [write(0, 'ab'), ...later]);
  assert.equal(channel.messages, 3);
});

test('an upload of 1 MiB in pieces of 4 KiB takes two frames', (t) => {
  const { channel, received } = channelOf(t);
  const pieces = (length: number) =>
    Array.from({ length: 2 ** 20 / length }, (_, at) => write(at * length, 'x'.repeat(length)));
  for (const request of [...pieces(4096), HOLD]) channel.sendOrJoin(request);
  assert.deepEqual(received(), [...pieces(524_288), HOLD]);
});

const ENDED = { kind: 'update', ino: 2, state: 'ended', token: null } as const;

test('changes without content arrive with every byte of their names, and exact times', (t) => {
  const { channel, received } = channelOf(t);
  const name = String.fromCodePoint(...Array.from({ length: 255 }, (_, at) => at + 1));
  const { inode } = plainWriteIn(write(0, 'a')) as PlainWrite;
  const database = { token: 'ab12', header: Buffer.from('0123456789') };
  const changes: MetadataChange[] = [
    { kind: 'link', parent: 1, name, ino: 2 ** 38 },
    { kind: 'unlink', parent: 1, name },
    { kind: 'cut', ino: 2, size: 0, oldSize: 2 ** 40 },
    { kind: 'remove', ino: 2 },
    { kind: 'inode', inode: { ...inode, target: name } },
  ];
  const requests: MountRequest[] = [
    { kind: 'changes', changes },
    { kind: 'changes', changes: [...changes, { kind: 'inode', inode: { ...inode, database } }] },
    ENDED,
  ];
  for (const request of requests) channel.send(request);
  assert.deepEqual(received(), requests);
});

test('deferred changes wait for the timer, or for a request that cannot wait', async (t) => {
  const { channel, timers, expire, received } = channelOf(t);
  channel.defers = true;
  for (const request of [ENDED, write(0, 'a'), write(1, 'b'), ENDED, write(2, 'c')])
    channel.sendOrJoin(request);
  assert.deepEqual(received(), []);
  assert.equal(timers.callCount(), 1);
  await expire();
  assert.deepEqual(received(), [ENDED, write(0, 'ab'), ENDED, write(2, 'c')]);
  const later = [write(3, 'd'), ENDED, HOLD, ENDED];
  for (const request of later) channel.sendOrJoin(request);
  assert.deepEqual(received().slice(4), later);
  assert.equal(channel.messages, 7);
});

test('deferred changes keep their order at any size, whenever they are sent', async (t) => {
  const { channel, hurry, received } = channelOf(t);
  const requests: MountRequest[] = [];
  for (let step = 0; step < 600; step++) {
    const text = 'x'.repeat(1 + (step ** 3 % (step % 7 === 0 ? 140_000 : 9000)));
    const request = step % 5 < 2 ? write(0, text, step) : { ...ENDED, ino: step };
    requests.push(request);
    channel.defers = step % 41 > 0;
    channel.sendOrJoin(request);
    if (step % 3 > 0) channel.flush();
    if (step % 13 === 0) await hurry();
  }
  await hurry();
  assert.deepEqual(received(), requests);
  assert.equal(channel.messages, requests.length);
});
