import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { test } from 'node:test';

/** Returns the size of the page cache in a new process with that budget, both in MiB. */
function cacheMibWith(budgetMib: number, setUp = ''): number {
  const memory = import.meta.resolve('../base/system/memory.ts');
  const script = `
    import { setMemoryBytes } from ${JSON.stringify(memory)};
    import { THREADED_SQL } from ${JSON.stringify(import.meta.resolve('./open.ts'))};
    setMemoryBytes(${budgetMib} * 2 ** 20);
    ${setUp};
    process.stdout.write(String(THREADED_SQL.pageCache?.addFile('').pages.byteLength ?? 0));`;
  const args = ['--input-type=module', '--eval', script];
  return Number(execFileSync(process.execPath, args, { encoding: 'utf8' })) / 2 ** 20;
}

test('the page cache follows the memory budget, and takes nothing of a small one', () => {
  assert.equal(cacheMibWith(512), 0);
  assert.equal(cacheMibWith(1024), 64);
});

test('a process works without a page cache if it cannot reserve the memory', () => {
  const refuse = 'globalThis.SharedArrayBuffer = function () { throw new RangeError(); }';
  assert.equal(cacheMibWith(1024, refuse), 0);
});
