import assert from 'node:assert/strict';
import fs from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test, type TestContext } from 'node:test';

import { BlockingChannel } from './channel.ts';
import { decodeFrame, FrameSplitter, type MountRequest } from './frames.ts';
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
