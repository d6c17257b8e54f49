import assert from 'node:assert/strict';
import { test } from 'node:test';

import { packBody } from '../machine/entry.ts';
import { Changes, type ChangesOptions } from './changes.ts';

test('read() limits a batch of changes by its decompressed size', async () => {
  const body = packBody(new Uint8Array(3_000_000));
  const all = [1, 2, 3].map((index) => ({ index, clockMs: 0, ...body }));
  const changes = new Changes({
    replica: { applied: 9 },
    kept: { after: 0, read: (after: number) => ({ records: all.slice(after), through: 9 }) },
    questions: { handle: () => {} },
    clock: { now: () => 0 },
  } as unknown as ChangesOptions);
  const first = await changes.read({ after: 0, timeoutMs: 0 });
  assert.deepEqual([first.records.length, first.through], [2, 2]);
  const rest = await changes.read({ after: 2, timeoutMs: 0 });
  assert.deepEqual([rest.records.length, rest.through], [1, 9]);
});
