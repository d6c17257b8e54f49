import assert from 'node:assert/strict';
import { test } from 'node:test';

import { runPipeline } from './routes.ts';
import { StoredTexts } from './stored-texts.ts';
import type { Stream } from './stream.ts';

test('runPipeline() refuses further requests once its results are too large', async (t) => {
  const json = new Uint8Array(2 ** 20);
  const run = t.mock.fn(() => Promise.resolve([{ kind: 'result', json }]));
  const close = t.mock.fn();
  const stream = { run, close, transaction: null } as unknown as Stream;
  const request = { type: 'execute', stmt: { sql: 'SELECT 1' } };
  const requests = Array.from({ length: 129 }, () => request);
  const response = await runPipeline({ stream, texts: new StoredTexts() }, { requests });
  assert.deepEqual([run.mock.callCount(), close.mock.callCount()], [128, 1]);
  assert.match(String(response.at(-3)), /RESPONSE_TOO_LARGE/);
});
