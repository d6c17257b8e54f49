import assert from 'node:assert/strict';
import type { ChildProcess } from 'node:child_process';
import { EventEmitter } from 'node:events';
import { test } from 'node:test';

import { memoryBytes, setMemoryBytes } from './memory.ts';
import { countMount, scratchBytesFor } from './mount-memory.ts';

const MIB = 1_048_576;

test('scratchBytesFor() keeps any number of mounts within an eighth of the budget', (context) => {
  // Other test files share this process.
  const before = memoryBytes();
  context.after(() => setMemoryBytes(before));
  setMemoryBytes(256 * MIB);
  const children = Array.from({ length: 100 }, (_, pid) =>
    Object.assign(new EventEmitter(), { pid }),
  );
  let total = 0;
  for (const child of children) {
    const bytes = 2 * scratchBytesFor(2);
    countMount(child as ChildProcess, bytes);
    total += bytes;
  }
  assert.ok(total > 31 * MIB && total <= 32 * MIB);
  for (const child of children) child.emit('exit');
  assert.equal(scratchBytesFor(1), 8 * MIB);
});
