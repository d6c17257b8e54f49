import assert from 'node:assert/strict';
import { test } from 'node:test';

import { checkGuest } from './guest.ts';
import { makeRepository } from './repository.ts';

test('checkGuest() reports global time and classes in the library, and raw threads', () => {
  const text = [
    "import { setImmediate as nextTurn } from 'node:timers/promises';",
    'setTimeout(() => run(), 1);',
    'const clock = Date.now;',
    'process.nextTick(run);',
    'cause instanceof Error;',
    'new Worker(file);',
    'socket.setTimeout(1); new Date(0); new WorkerPool(); class A { setTimeout(ms: number) {} }',
  ].join('\n');
  const files = { 'src/cli/a.ts': text, 'src/sdk/a.test.ts': text, 'src/sdk/a.ts': text };
  assert.deepEqual(
    checkGuest(makeRepository(files)).map(({ file, line }) => `${file}:${line}`),
    ['src/cli/a.ts:6', ...[1, 2, 3, 4, 5, 6].map((line) => `src/sdk/a.ts:${line}`)],
  );
});
