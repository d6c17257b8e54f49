import assert from 'node:assert/strict';
import { mkdtemp, readFile, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { test } from 'node:test';

import { QuorliteError } from '../../base/pure/errors.ts';
import { SYSTEM_CLOCK } from '../../base/system/system.ts';
import type { HistoryPart } from '../../database/changes/history-files.ts';
import { splitChanges } from '../../database/changes/records.suite.ts';
import { DEFAULT_SINK } from '../../sqlite/request/sink-settings.ts';
import { ChangesWriter } from '../../sqlite/rows/writer.ts';
import { Delivery } from './delivery.ts';
import { ENVELOPES } from './envelopes.ts';
import { openTarget } from './open-target.ts';

test('run() sends all rows of a transaction that spans several log entries', async (t) => {
  const directory = await mkdtemp(`${tmpdir()}/quorlite-delivery-`);
  t.after(() => rm(directory, { recursive: true }));
  const end = new AbortController();
  const sink = { ...DEFAULT_SINK, url: 'file:out' };
  await new Delivery({
    clock: SYSTEM_CLOCK,
    open: openTarget,
    changes: (request) => {
      if (request.after === 3) end.abort();
      return splitChanges(request);
    },
    sink,
    source: { database: 'main', node: 'a', sink },
    place: { database: 'main', sinkId: 'a', directory },
    save: () => Promise.resolve(),
  }).run(end.signal);
  const text = await readFile(`${directory}/sinks/out`, 'utf8');
  assert.deepEqual(text.match(/"v":\d/g), ['"v":1', '"v":2', '"v":3']);
});

test('run() ends a batch after 4 MiB of changes', async () => {
  const writer = new ChangesWriter(1e9);
  writer.schema('x'.repeat(2 ** 20));
  writer.end();
  const [bytes = new Uint8Array()] = writer.take();
  const end = new AbortController();
  // This test sends only schema changes. The rqlite format omits those, so the sink prints nothing.
  const sink = { ...DEFAULT_SINK, url: 'stdout:', envelope: 'rqlite' } as const;
  const delivery = new Delivery({
    clock: SYSTEM_CLOCK,
    open: openTarget,
    changes: ({ after }) => {
      const indexes = [1, 2, 3].map((offset) => (after ?? 0) + offset);
      const records = indexes.map((index) => ({ index, clockMs: 0, compression: 0, bytes }));
      return Promise.resolve({ records, through: Math.max(...indexes) });
    },
    sink: { ...sink, batchSize: 9, batchDelayMs: 600_000 },
    source: { database: 'main', node: 'a', sink },
    place: { database: 'main', sinkId: 'a', directory: '' },
    save: () => {
      end.abort();
      return Promise.resolve();
    },
  });
  await delivery.run(end.signal);
  assert.equal(delivery.status.index, 4);
});

test('run() waits a minute for an unreachable node before it skips changes', async (t) => {
  let nowMs = 0;
  t.mock.method(performance, 'now', () => nowMs);
  const end = new AbortController();
  const sink = { ...DEFAULT_SINK, url: 'stdout:', position: '7', retryMs: 0 };
  const asked: (number | null)[] = [];
  await new Delivery({
    clock: SYSTEM_CLOCK,
    open: openTarget,
    changes: ({ after }) => {
      asked.push(after);
      nowMs += 40_000;
      if (after === 0) end.abort();
      return Promise.reject(new QuorliteError('not-kept', 'missing', { reason: 'unreachable' }));
    },
    sink,
    source: { database: 'main', node: 'a', sink },
    place: { database: 'main', sinkId: 'a', directory: '' },
    save: () => Promise.resolve(),
  }).run(end.signal);
  assert.deepEqual(asked, [7, 7, 7, 0]);
});

/** Returns a history whose entries 1 to `count` each have one change. */
function historyOf(count: number): HistoryPart {
  const writer = new ChangesWriter(1000);
  writer.schema('CREATE TABLE t (x)');
  writer.end();
  const [bytes = new Uint8Array()] = writer.take();
  const record = { clockMs: 0, compression: 0, bytes };
  const records = Array.from({ length: count }, (_, at) => ({ ...record, index: at + 1 }));
  return { records, through: count };
}

test('run() splits a backlog into batches of batchSize, and reads it only once', async (t) => {
  const encode = t.mock.method(ENVELOPES, 'rqlite');
  const end = new AbortController();
  const sink = { ...DEFAULT_SINK, url: 'stdout:', envelope: 'rqlite', batchSize: 2 } as const;
  const asked: (number | null)[] = [];
  await new Delivery({
    clock: SYSTEM_CLOCK,
    open: openTarget,
    changes: ({ after }) => {
      if (asked.push(after) > 1) end.abort();
      return Promise.resolve(historyOf(after === 0 ? 5 : 0));
    },
    sink,
    source: { database: 'main', node: 'a', sink },
    place: { database: 'main', sinkId: 'a', directory: '' },
    save: () => Promise.resolve(),
  }).run(end.signal);
  const batches = encode.mock.calls.map((call) => call.arguments[0].map(({ index }) => index));
  assert.deepEqual(batches, [[1, 2], [3, 4], [5]]);
  assert.deepEqual(asked, [0, 5]);
});

test('run() does not count database errors as attempts to send a batch', async () => {
  const end = new AbortController();
  const sink = { ...DEFAULT_SINK, url: 'file:out', retryMs: 0, triesMax: 3 };
  let reads = 0;
  let attempts = 0;
  await new Delivery({
    clock: SYSTEM_CLOCK,
    open: openTarget,
    changes: () =>
      reads++ < 2 ? Promise.reject(new Error('not ready')) : Promise.resolve(historyOf(1)),
    sink,
    source: { database: 'main', node: 'a', sink },
    place: {
      database: 'main',
      sinkId: 'a',
      get directory(): string {
        attempts++;
        throw new Error('the target cannot be opened');
      },
    },
    save: () => {
      end.abort();
      return Promise.resolve();
    },
  }).run(end.signal);
  assert.equal(attempts, 3);
});
