import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { test } from 'node:test';

import { SimulatedKernel } from './kernel.ts';
import { MemoryStore } from './memory-store.suite.ts';

const READ_BYTES = 131_072;
const READS = 16;

/** Writes a file. `check` reads one piece of it, and compares that with `model`. */
async function writtenFile() {
  const store = new MemoryStore();
  const kernel = new SimulatedKernel(
    store,
    store.start(() => 0),
    () => 0n,
  );
  const model = randomBytes(READS * READ_BYTES - 7);
  await kernel.call({ kind: 'open', path: 'file', handle: 1 });
  await kernel.call({ kind: 'write', handle: 1, position: 0, data: model });
  const check = async (piece: number) => {
    const position = piece * READ_BYTES;
    const read = await kernel.call({ kind: 'read', handle: 1, position, length: READ_BYTES });
    assert.ok(model.subarray(position, position + READ_BYTES).equals(read as Uint8Array));
  };
  return { store, kernel, model, check };
}

test('a file that is read in order is fetched in growing pieces', async (t) => {
  const { store, check } = await writtenFile();
  const { mock } = t.mock.method(store, 'handle');
  for (let piece = 0; piece < READS; piece++) await check(piece);
  assert.equal(mock.callCount(), 5);
});

test('a write and a truncation change what was read ahead', async () => {
  const { kernel, model, check } = await writtenFile();
  for (const piece of [0, 1]) await check(piece);
  const data = randomBytes(20);
  model.set(data, 2 * READ_BYTES);
  await kernel.call({ kind: 'write', handle: 1, position: 2 * READ_BYTES, data });
  for (const piece of [2, 3]) await check(piece);
  model.fill(0, 4 * READ_BYTES + 5);
  for (const size of [4 * READ_BYTES + 5, model.length])
    await kernel.call({ kind: 'resize', handle: 1, size });
  for (const piece of [4, 0]) await check(piece);
});
