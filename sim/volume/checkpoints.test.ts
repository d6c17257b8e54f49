// What a large commit in a WAL and its checkpoint cost, and what the main file has meanwhile.

import assert from 'node:assert/strict';
import { test, type TestContext } from 'node:test';

import { must } from '../../src/base/pure/assert.ts';
import { PAGE_BYTES, type StoreRequest } from '../../src/volume/core/protocol.ts';
import { after, EMPTY_FOLDER, type FileCall, inodeAt } from './folder.ts';
import { SimulatedKernel } from './kernel.ts';
import { MemoryStore } from './memory-store.suite.ts';
import { Recording } from './recording.ts';
import { memoryScratch } from './scratch.ts';
import { insertOf, TABLE } from './sqlite-program.ts';

const ROWS = 40;

/** Makes the calls of a fill up to its checkpoint, and returns the rest. */
async function filled(t: TestContext) {
  const store = new MemoryStore();
  const start = store.start(() => 0);
  const scratch = memoryScratch();
  const limits = { ...start.limits, queuedPages: 6 };
  const ports = { scratch, excluded: null, nowNs: () => 0n };
  const kernel = new SimulatedKernel(store, { ...start, limits }, ports);
  const recording = new Recording(EMPTY_FOLDER, null);
  const before = recording.withSqlite((open) => {
    const connection = open('a.db');
    connection.exec(`PRAGMA page_size = 4096; PRAGMA locking_mode = EXCLUSIVE;
      PRAGMA journal_mode = WAL; ${TABLE}; ${insertOf({ rows: ROWS, bytes: 3000 })}`);
    const calls = recording.calls.splice(0);
    connection.close();
    return calls;
  });
  for (const { call } of before) await kernel.call(call);
  const checkpoint = recording.calls.map(({ call }) => call);
  const stored = t.mock.method(scratch, 'write').mock;
  const asked = t.mock.method(store, 'handle').mock;
  const folder = before.at(-1)?.folder ?? EMPTY_FOLDER;
  return { kernel, folder, checkpoint, stored, asked };
}

function fetchedPages(request: StoreRequest): readonly number[] {
  const isFetch = request.kind === 'question' && request.question.kind === 'pages';
  return isFetch ? request.question.numbers : [];
}

test('the checkpoint of a large commit stores and fetches only page 1', async (t) => {
  const { kernel, checkpoint, stored, asked } = await filled(t);
  assert.ok(checkpoint.filter(({ kind }) => kind === 'write').length > ROWS);
  for (const call of checkpoint) await kernel.call(call);
  const positions = stored.calls.map((call) => call.arguments[1]);
  const fetched = asked.calls.flatMap((call) => fetchedPages(call.arguments[0]));
  assert.deepEqual([new Set(positions), new Set(fetched)], [new Set([0]), new Set([1])]);
});

test('the main file has what a checkpoint writes: out of order, and other bytes', async (t) => {
  const { kernel, folder, checkpoint } = await filled(t);
  const writes = checkpoint.filter((call) => call.kind === 'write').toReversed();
  let model = folder;
  for (const [at, write] of writes.entries()) {
    const data = at % 5 === 4 ? new Uint8Array(PAGE_BYTES).fill(7) : write.data;
    const call: FileCall = { ...write, data };
    model = after(model, call);
    await kernel.call(call);
    const { content } = inodeAt(model, write.handle);
    const read = { kind: 'read', handle: write.handle, position: 0, length: content.size } as const;
    assert.equal(Buffer.compare((await kernel.call(read)) as Uint8Array, content.read()), 0);
  }
});

test('a database that was deleted after a large commit takes its checkpoint', async (t) => {
  const { kernel, folder, checkpoint } = await filled(t);
  const writes = checkpoint.filter((call) => call.kind === 'write');
  const { handle } = must(writes[0], () => 'The checkpoint writes nothing');
  await kernel.call({ kind: 'remove', path: 'a.db' });
  for (const write of writes) await kernel.call(write);
  const { content } = inodeAt(writes.reduce(after, folder), handle);
  const read = { kind: 'read', handle, position: 0, length: content.size } as const;
  assert.equal(Buffer.compare((await kernel.call(read)) as Uint8Array, content.read()), 0);
});
