// Tier: long

import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { test } from 'node:test';

/**
 * A script that keeps objects alive across garbage collections, as pending requests do. It prints
 * the size of V8's young generation in MiB: after work without a turn of the event loop, when busy,
 * after V8 has shrunk it, and when busy again.
 */
const SCRIPT = `
  import { setImmediate } from 'node:timers/promises';
  import v8 from 'node:v8';
  import { limitNewSpace } from ${JSON.stringify(new URL('heap.ts', import.meta.url).href)};

  function size() {
    const spaces = v8.getHeapSpaceStatistics();
    return spaces.find((space) => space.space_name === 'new_space').space_size / 2 ** 20;
  }

  async function work(turnsAtOnce = 10) {
    const kept = [];
    for (let turn = 0; turn < 2_000; turn++) {
      kept.push(Array.from({ length: 1000 }, (_, at) => [at]));
      if (kept.length > 100) kept.shift();
      if (turn % turnsAtOnce === 0) await setImmediate();
    }
    return size();
  }

  if (process.argv[1] === 'limited') limitNewSpace();
  const unbroken = await work(Infinity);
  const busy = await work();
  gc({ type: 'major', execution: 'sync', flavor: 'last-resort' });
  console.log(JSON.stringify({ unbroken, busy, shrunk: size(), busyAgain: await work() }));
`;

/**
 * A script whose first requests outlive a few collections, and whose later ones end at once. It
 * prints by how many MiB the later ones enlarge the old generation.
 */
const BURST_SCRIPT = `
  import v8 from 'node:v8';
  import { disablePretenuring } from ${JSON.stringify(new URL('heap.ts', import.meta.url).href)};

  function oldMebibytes() {
    const spaces = v8.getHeapSpaceStatistics();
    return spaces.find((space) => space.space_name === 'old_space').space_used_size / 2 ** 20;
  }

  let pending = [];
  function receive(count) {
    for (let id = 0; id < count; id++) pending.push({ id, statements: [id] });
  }

  if (process.argv[1] === 'disabled') disablePretenuring();
  receive(500_000);
  pending = [];
  gc({ type: 'minor' });
  const before = oldMebibytes();
  for (let turn = 0; turn < 1000; turn++) {
    receive(100);
    pending = [];
  }
  console.log(oldMebibytes() - before);
`;

function outputOf(script: string, argument: string, flags: readonly string[] = []): unknown {
  const args = [...flags, '--expose-gc', '--input-type=module', '--eval', script, argument];
  const { stdout, stderr } = spawnSync(process.execPath, args, { encoding: 'utf8' });
  assert.equal(stderr, '');
  return JSON.parse(stdout);
}

function mebibytes(limited: string): Record<'unbroken' | 'busy' | 'shrunk' | 'busyAgain', number> {
  return outputOf(SCRIPT, limited) as ReturnType<typeof mebibytes>;
}

test('limitNewSpace() keeps the young generation small, and lets it regain its size', () => {
  assert(mebibytes('unlimited').busy > 32);
  const { unbroken, busy, shrunk, busyAgain } = mebibytes('limited');
  assert(unbroken <= 16, `${unbroken} MiB`);
  assert(busy >= 2 && busy <= 16, `${busy} MiB`);
  assert(shrunk < 8, `${shrunk} MiB`);
  assert(busyAgain >= 8 && busyAgain <= 16, `${busyAgain} MiB`);
});

test('disablePretenuring() keeps the requests after a burst out of the old generation', () => {
  // V8 decides only at the largest size of the young generation. Threads would vary the timing.
  const flags = ['--max-semi-space-size=1', '--initial-old-space-size=500', '--single-threaded'];
  const byDefault = Number(outputOf(BURST_SCRIPT, 'default', flags));
  assert(byDefault > 6, `${byDefault} MiB`);
  const disabled = Number(outputOf(BURST_SCRIPT, 'disabled', flags));
  assert(disabled < 3, `${disabled} MiB`);
});
