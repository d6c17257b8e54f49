import assert from 'node:assert/strict';
import { test } from 'node:test';

import { MemoryReturn } from './memory-return.ts';

test('MemoryReturn waits for a quiet time, and then acts less and less often', () => {
  let bytes = 0;
  let trace = '';
  const returns = new MemoryReturn({
    used: () => bytes,
    buffers: () => bytes,
    collect: () => (trace += 'c'),
    trim: () => (trace += 't'),
  });
  const traceOf = (intervals: number, load: number): string => {
    trace = '';
    for (let left = intervals; left > 0; left--) {
      trace += '.';
      returns.onInterval(load);
    }
    return trace;
  };
  assert.equal(traceOf(9, 0), '.t.t..t....t.');
  bytes = 50e6;
  assert.equal(traceOf(3, 0.9), '...');
  assert.equal(traceOf(2, 0.1), '.ct.ct');
  bytes = 0;
  assert.equal(traceOf(2, 0.1), '..t');
});
