import assert from 'node:assert/strict';
import { test } from 'node:test';

import { trimAllocator } from './allocator.ts';
import { collectGarbage } from './garbage.ts';

const { header } = process.report.getReport() as { header: { glibcVersionRuntime?: string } };
const skip = header.glibcVersionRuntime === undefined && 'it needs glibc';

test('trimAllocator() returns the free memory between live buffers', { skip }, () => {
  const buffers = Array.from({ length: 1000 }, () => Buffer.alloc(60_000, 1));
  const kept = buffers.filter((_, at) => at % 100 === 99);
  buffers.length = 0;
  collectGarbage('last-resort');
  const before = process.memoryUsage.rss();
  trimAllocator();
  assert.ok(before - process.memoryUsage.rss() > 30e6);
  assert.ok(kept.every((buffer) => buffer.equals(Buffer.alloc(60_000, 1))));
});
