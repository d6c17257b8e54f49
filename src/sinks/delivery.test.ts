import assert from 'node:assert/strict';
import { mkdtemp, readFile, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { test } from 'node:test';

import { splitChanges } from '../changes/records.suite.ts';
import { DEFAULT_SINK } from '../command/sink-settings.ts';
import { Delivery } from './delivery.ts';

test('run() sends all rows of a transaction that spans several log entries', async (t) => {
  const directory = await mkdtemp(`${tmpdir()}/quorlite-delivery-`);
  t.after(() => rm(directory, { recursive: true }));
  const end = new AbortController();
  const sink = { ...DEFAULT_SINK, url: 'file:out' };
  await new Delivery({
    changes: (request) => {
      if (request.after === 3) end.abort();
      return splitChanges(request);
    },
    sink,
    source: { database: 'main', node: 'a', sink },
    place: { database: 'main', directory },
    save: () => Promise.resolve(),
  }).run(end.signal);
  const text = await readFile(`${directory}/sinks/out`, 'utf8');
  assert.deepEqual(text.match(/"v":\d/g), ['"v":1', '"v":2', '"v":3']);
});
