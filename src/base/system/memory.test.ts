import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { test } from 'node:test';

import { setMemoryBytes } from './memory.ts';

const MIB = 1_048_576;

/** Returns the limit on a result, in a new process whose container has `bytes`. */
function resultLimitIn(bytes: number, setUp = ''): number {
  const script = `process.constrainedMemory = () => ${bytes};
    const memory = await import(${JSON.stringify(import.meta.resolve('./memory.ts'))});
    ${setUp};
    process.stdout.write(String(memory.memoryShare('result')));`;
  const args = ['--input-type=module', '--eval', script];
  return Number(spawnSync(process.execPath, args, { encoding: 'utf8' }).stdout);
}

test("memoryShare() follows the container's limit, unless a budget was set", () => {
  assert.equal(resultLimitIn(256 * MIB), 8 * MIB);
  assert.equal(resultLimitIn(256 * MIB, 'memory.setMemoryBytes(2 ** 36)'), 64 * MIB);
});

test('setMemoryBytes() refuses a budget in which no node runs', () => {
  for (const bytes of [256, Number.NaN])
    assert.throws(() => setMemoryBytes(bytes), { code: 'configuration' });
});
