// The core and the node's queue and tables, under calls that change only a ctime.

import assert from 'node:assert/strict';
import { test } from 'node:test';

import { type Answers, ROOT } from '../../src/volume/core/protocol.ts';
import { SimulatedKernel } from './kernel.ts';
import { Crash } from './memory-store.suite.ts';
import { OutageStore } from './outage-store.suite.ts';

async function mount() {
  const store = new OutageStore();
  const time = { ns: 0n };
  const kernel = new SimulatedKernel(store, await store.start(), () => time.ns);
  for (const path of 'ab') await kernel.call({ kind: 'make', path, target: null });
  const stored = async (): Promise<bigint[]> => {
    const question = { kind: 'list', ino: ROOT, after: '' } as const;
    const { entries } = (await store.handle({ kind: 'question', question })) as Answers['list'];
    return entries.map(({ inode }) => inode.ctimeNs);
  };
  return { store, time, kernel, stored };
}

test('the ctimes of many calls follow in one transaction', async () => {
  const { store, time, kernel, stored } = await mount();
  store.transactionsLeft = 100;
  for (const path of 'ab'.repeat(10)) {
    time.ns++;
    await kernel.call({ kind: 'confirm', path });
  }
  assert.deepEqual(await stored(), [0n, 0n]);
  await store.pass(100);
  assert.deepEqual(await stored(), [19n, 20n]);
  assert.equal(store.transactionsLeft, 99);
});

test('a ctime that follows late does not replace that of a later change', async () => {
  const { time, kernel, stored } = await mount();
  time.ns++;
  for (const path of 'ab') await kernel.call({ kind: 'confirm', path });
  time.ns++;
  await kernel.call({ kind: 'own', path: 'a', permissions: 0o700, uid: 7 });
  assert.deepEqual(await stored(), [2n, 1n]);
});

test("a call that repeats another thread's change waits for that change", async () => {
  const { store, kernel } = await mount();
  const call = { kind: 'own', path: 'a', permissions: 0o700, uid: 7 } as const;
  store.hasMajority = false;
  await assert.rejects(kernel.callTogether([call, call, call]), Crash);
});
