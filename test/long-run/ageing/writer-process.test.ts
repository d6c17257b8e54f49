import assert from 'node:assert/strict';
import { test } from 'node:test';

import { WriterProcess } from './writer-process.ts';

test('WriterProcess answers each call, and starts again after its end', async () => {
  using writer = new WriterProcess([]);
  const interrupted = writer.call('close', 'shop');
  writer[Symbol.dispose]();
  await assert.rejects(interrupted, /the writer was stopped/);
  await Promise.all([
    assert.rejects(writer.call('write', 'shop', 1), /shop is not open/),
    writer.call('close', 'shop'),
  ]);
});
