import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate as nextTurn } from 'node:timers/promises';

import { silentLogger } from '../../base/pure/logger.ts';
import { ManualClock } from '../../base/pure/manual-clock.ts';
import { Scope } from '../../base/system/scope.ts';
import { holdOf, PACE_BYTES } from '../core/holds.ts';
import { type Message, type MetadataChange, PAGE_BYTES } from '../core/protocol.ts';
import { NO_WAIT } from '../core/waits.ts';
import { VolumeQueue } from './queue.ts';
import { nameOf } from './shipments.suite.ts';

/** A queue with a write and a commit of page 2. A read returns the kinds of what was stored. */
function writeAndCommit() {
  const stored: string[] = [];
  const queue = new VolumeQueue({
    scope: new Scope({ clock: new ManualClock(), logger: silentLogger }),
    send: async (one) => void stored.push(await nextTurn(nameOf(one))),
    allowsJoint: () => true,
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
  assert.deepEqual(stored, ['folder', 'a']);
});

test('a read of pages waits only for a commit that changes them', async () => {
  const { queue } = writeAndCommit();
  const read = (page: number) => queue.answer({ kind: 'pages', token: 'a', numbers: [page] });
  assert.deepEqual(await read(3), []);
  assert.deepEqual(await read(2), ['folder', 'a']);
});

/** A queue whose shipments reach a majority only when the test says so, and calls on it. */
function manualQueue({ allowsJoint = true } = {}) {
  const clock = new ManualClock();
  const sending = new Map<string, () => void>();
  const returned: string[] = [];
  const queue = new VolumeQueue({
    scope: new Scope({ clock, logger: silentLogger }),
    send: (one) => new Promise((resolve) => void sending.set(nameOf(one), resolve)),
    allowsJoint: () => allowsJoint,
    read: () => Promise.resolve(null),
  });
  const call = async (
    name: string,
    message: Exclude<Message, { kind: 'notice' }>,
    wait: Parameters<typeof holdOf>[0],
  ) => {
    const until = holdOf(wait, message);
    queue.take(message);
    void Promise.resolve(until && queue.holdReply(until)).then(() => returned.push(name));
    await nextTurn();
  };
  const commit = (token: string, { waits = true, pages = 1 } = {}) => {
    const numbers = Array.from({ length: pages }, (_, at) => 2 + at);
    const stamp = { header: new Uint8Array(100), timeNs: 0n };
    const data = new Uint8Array(pages * PAGE_BYTES);
    return call(
      token,
      { kind: 'commit', token, stamp, numbers, data, isLast: true },
      { mustWait: waits, isPaced: false },
    );
  };
  const write = (bytes: number) => {
    const changes = [{ kind: 'write', ino: 2, position: 0, data: new Uint8Array(bytes) }] as const;
    return call('write', { kind: 'changes', changes }, NO_WAIT);
  };
  const store = (name: string) => {
    sending.get(name)?.();
    assert.ok(sending.delete(name), `${name} was not sent`);
    return nextTurn();
  };
  return { queue, clock, returned, commit, write, store, sent: () => [...sending.keys()] };
}

test('waiting commits to different databases overlap, and return in their order', async () => {
  const { commit, store, sent, returned } = manualQueue();
  for (const token of ['a', 'b', 'c']) await commit(token);
  assert.deepEqual(sent(), ['a', 'b', 'c']);
  await store('b');
  assert.deepEqual(returned, []);
  await store('a');
  assert.deepEqual(returned, ['a', 'b']);
});

test('no commit overlaps one that has returned, or one of several parts', async () => {
  for (const first of [{ waits: false }, { pages: 257 }]) {
    const { queue, commit, store, sent } = manualQueue();
    await commit('a', first);
    void queue.holdReply('majority');
    await commit('b');
    assert.deepEqual(sent(), ['a']);
    await store('a');
    assert.deepEqual(sent(), ['b']);
  }
});

test('a bulk writer alone is held at a backlog of 4 MiB, and other calls go on', async () => {
  const { queue, write, store, returned } = manualQueue();
  for (let count = 0; count < 9; count++) await write(PACE_BYTES);
  assert.deepEqual([returned.length, queue.isFull], [8, false]);
  await write(100);
  assert.equal(returned.length, 9);
  await store('folder');
  assert.equal(returned.length, 10);
});

test('for a second after a commit, a bulk writer leaves no backlog to wait behind', async () => {
  const { clock, commit, write, store, sent, returned } = manualQueue();
  await commit('a');
  await store('a');
  await write(PACE_BYTES);
  await commit('b');
  assert.deepEqual([sent(), returned], [['folder'], ['a']]);
  await store('folder');
  assert.deepEqual(returned, ['a', 'write']);
  clock.advance(1000);
  await write(PACE_BYTES);
  assert.deepEqual(returned, ['a', 'write', 'write']);
});

test('a writer is not paced while its update is held', async () => {
  const { queue, commit, write, returned } = manualQueue();
  await commit('a');
  queue.take({ kind: 'update', ino: 2, state: 'rewrite', token: null });
  await write(PACE_BYTES);
  assert.deepEqual(returned, ['write']);
  assert.deepEqual(queue.backlog, { bytes: PAGE_BYTES + PACE_BYTES, transactions: 1, ageMs: 0 });
});

test('a read sees the held changes of its own file, and of no other', async () => {
  const data = Buffer.from('XYZ');
  const cases: [MetadataChange, string][] = [
    [{ kind: 'cut', ino: 2, size: 12, oldSize: 20 }, 'ab\0\0'],
    [{ kind: 'cut', ino: 2, size: 9, oldSize: 20 }, '\0\0\0\0'],
    [{ kind: 'write', ino: 2, position: 8, data }, 'Zbcd'],
    [{ kind: 'write', ino: 2, position: 13, data }, 'abcX'],
    [{ kind: 'write', ino: 2, position: 15, data }, 'abcd'],
  ];
  for (const [change, expected] of cases) {
    const queue = new VolumeQueue({
      scope: new Scope({ clock: new ManualClock(), logger: silentLogger }),
      send: () => assert.fail('The update is not held'),
      read: () => Promise.resolve(Buffer.from('abcd')),
      allowsJoint: () => true,
    });
    queue.take({ kind: 'update', ino: 2, state: 'rewrite', token: null });
    queue.take({ kind: 'changes', changes: [change] });
    const read = (ino: number) => queue.answer({ kind: 'bytes', ino, position: 10, length: 4 });
    assert.equal(String(await read(2)), expected);
    assert.equal(String(await read(3)), 'abcd');
    // With an extent, the mount would read the old bytes from their blob.
    assert.equal(await queue.answer({ kind: 'extent', ino: 2, position: 10 }), null);
  }
});

test('lines of a log between commits share a batch, after 50 ms or at a sync', async () => {
  for (const end of ['time', 'sync']) {
    const { queue, clock, commit, write, store, sent } = manualQueue();
    for (let line = 0; line < 5; line++) {
      await write(1);
      await commit('a', { waits: false });
    }
    await store('folder');
    assert.deepEqual(sent(), []);
    if (end === 'time') clock.advance(50);
    else void queue.durable();
    await store('folder+a');
    assert.equal(queue.backlog.transactions, 0);
  }
});

test('a change overtakes a held commit only if the call of that commit waits', async () => {
  for (const waits of [true, false]) {
    const { queue, commit, write, store, sent } = manualQueue({ allowsJoint: false });
    queue.take({ kind: 'update', ino: 3, state: 'rewrite', token: null });
    await commit('a', { waits });
    void queue.holdReply('majority');
    await write(1);
    queue.take({ kind: 'update', ino: 3, state: 'ended', token: null });
    await store('probe');
    assert.deepEqual(sent(), [waits ? 'folder' : 'a']);
  }
});

/** Makes calls, of which only the last waits. Returns the transactions that they take. */
async function transactionsOf(
  call: (calls: ReturnType<typeof manualQueue>) => Promise<void>,
  options: { allowsJoint?: boolean } = {},
) {
  const calls = manualQueue(options);
  const names: string[] = [];
  await call(calls);
  void calls.queue.durable();
  for (let [name] = calls.sent(); name !== undefined; [name] = calls.sent()) {
    names.push(name);
    await calls.store(name);
  }
  return names.join(' ');
}

const EARLY = { waits: false };

test('commits to databases in turn share a batch from the third transaction on', async () => {
  const inTurn = (tokens: string, options = {}) =>
    transactionsOf(async ({ commit }) => {
      for (const token of tokens) await commit(token, EARLY);
    }, options);
  assert.equal(await inTurn('ab'), 'a b');
  assert.equal(await inTurn('abcabcab'), 'a a+b+c');
  assert.equal(await inTurn('abab', { allowsJoint: false }), 'a b a b');
});

test('a joint batch has at most 1 MiB of commits', async () => {
  const names = await transactionsOf(async ({ commit }) => {
    for (const token of 'abcdefg') await commit(token, { ...EARLY, pages: 64 });
  });
  assert.equal(names, 'a b+c+d+e f+g');
});

test('a commit above 256 KiB shares a batch only with its own database', async () => {
  const names = await transactionsOf(async ({ commit }) => {
    for (const token of 'abCcdeFa')
      await commit(token.toLowerCase(), { ...EARLY, pages: token < 'a' ? 65 : 1 });
  });
  assert.equal(names, 'a b c d+e f a');
});

test('a change of the link to a database shares no batch with a commit', async () => {
  const names = await transactionsOf(async ({ queue, commit }) => {
    for (const token of 'ab') await commit(token, EARLY);
    queue.take({ kind: 'changes', changes: [{ kind: 'release', token: 'b' }] });
    await commit('a', EARLY);
  });
  assert.equal(names, 'a b folder a');
});

test('a ctime is stored after the stamps of the commits before it', async () => {
  const names = await transactionsOf(async ({ queue, commit, write }) => {
    await commit('a', EARLY);
    await write(1);
    await commit('a', EARLY);
    queue.take({
      kind: 'changes',
      changes: [{ kind: 'ctimes', ctimes: [{ ino: 3, ctimeNs: 1n }] }],
    });
  });
  assert.equal(names, 'a folder+a folder');
});

test('a read sees the bytes in a joint batch, and waits for its pages', async () => {
  const stored: string[] = [];
  const queue = new VolumeQueue({
    scope: new Scope({ clock: new ManualClock(), logger: silentLogger }),
    send: async (one) => void stored.push(await nextTurn(nameOf(one))),
    read: ({ kind }) => Promise.resolve(kind === 'bytes' ? Buffer.from('old') : [...stored]),
    allowsJoint: () => true,
  });
  const data = new Uint8Array(PAGE_BYTES);
  const stamp = { header: new Uint8Array(100), timeNs: 0n };
  for (const token of 'abc')
    queue.take({ kind: 'commit', token, stamp, numbers: [2], data, isLast: true });
  const write = { kind: 'write', ino: 2, position: 0, data: Buffer.from('new') } as const;
  queue.take({ kind: 'changes', changes: [write] });
  const bytes = await queue.answer({ kind: 'bytes', ino: 2, position: 0, length: 3 });
  assert.equal(String(bytes), 'new');
  const before = await queue.answer({ kind: 'pages', token: 'c', numbers: [2] });
  assert.deepEqual(before, ['a', 'folder+b+c']);
});
