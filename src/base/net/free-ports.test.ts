import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { test } from 'node:test';
import { promisify } from 'node:util';

import { findFreePorts, isPortFree } from './free-ports.ts';

test('findFreePorts() returns consecutive ports that can be bound', async () => {
  const [first = 0, ...rest] = await findFreePorts(3);
  assert.deepEqual(rest, [first + 1, first + 2]);
  assert.ok(await isPortFree(first));
});

test('findFreePorts() does not return a port that another process has reserved', async () => {
  const [reserved = 0] = await findFreePorts(1);
  const program = `import { findFreePorts } from '${import.meta.resolve('./free-ports.ts')}';
    await findFreePorts(1, { low: ${reserved}, high: ${reserved + 1} });`;
  await assert.rejects(
    promisify(execFile)(process.execPath, ['--input-type=module', '--eval', program]),
    /Cannot find 1 consecutive free ports/,
  );
});
