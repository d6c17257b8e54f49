import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { test } from 'node:test';

/**
 * A script that keeps objects alive across garbage collections, as pending requests do. It then
 * prints the size of V8's young generation in MiB.
 */
const SCRIPT = `
  import { setImmediate } from 'node:timers/promises';
  import v8 from 'node:v8';
  import { limitNewSpace } from ${JSON.stringify(new URL('heap.ts', import.meta.url).href)};

  if (process.argv[1] === 'limited') limitNewSpace();
  const kept = [];
  for (let turn = 0; turn < 6_000; turn++) {
    kept.push(Array.from({ length: 1000 }, (_, at) => [at]));
    if (kept.length > 100) kept.shift();
    if (turn % 10 === 0) await setImmediate();
  }
  const spaces = v8.getHeapSpaceStatistics();
  console.log(spaces.find((space) => space.space_name === 'new_space').space_size / 2 ** 20);
`;

function mebibytes(limited: string): number {
  const args = ['--input-type=module', '--eval', SCRIPT, limited];
  const { stdout, stderr } = spawnSync(process.execPath, args, { encoding: 'utf8' });
  assert.equal(stderr, '');
  return Number(stdout);
}

test('limitNewSpace() keeps the young generation of the V8 heap small', () => {
  assert(mebibytes('unlimited') > 32);
  const limited = mebibytes('limited');
  assert(limited >= 2 && limited <= 32, `${limited} MiB`);
});
