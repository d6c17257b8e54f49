// Tier: long

/**
 * A stress test which checks that readers see a consistent database while a writer changes its
 * pages. It runs for a few seconds. To set the duration and seed:
 *
 *     HAMMER_SECONDS=3600 HAMMER_SEED=7 npm test -- src/sqlite/pages/hammer.test.ts
 */
import assert from 'node:assert/strict';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { setImmediate } from 'node:timers/promises';

import { Hammer, type HammerOptions } from './hammer.suite.ts';

const SECONDS = Number(process.env['HAMMER_SECONDS'] ?? 1);
const SEED = Number(process.env['HAMMER_SEED'] ?? 1);
const TIMEOUT = { timeout: (SECONDS + 300) * 1000 };

/** The test runs at least this many rounds, so that memory fills up even on a slow machine. */
const ROUNDS_MIN = 10;

const MIB = 2 ** 20;
const LARGE_LIMITS = {
  memoryBytes: 64 * MIB,
  spillBytesMax: 1024 * MIB,
  bodyBytesMax: Number.POSITIVE_INFINITY,
  cachePages: 1000,
  checks: [1, 1, 50],
  mayLoseSnapshot: false,
};

test(
  'PageVersions gives every reader a consistent snapshot, and every node the same pages',
  TIMEOUT,
  async () => {
    await hammer(LARGE_LIMITS);
  },
);

test('PageVersions stays consistent when memory is full', TIMEOUT, async () => {
  const { spilledBytes } = await hammer({
    ...LARGE_LIMITS,
    memoryBytes: MIB / 4,
    // Allow reads to fail. When memory runs out, the writer frees old page versions even if a slow
    // reader still needs them.
    mayLoseSnapshot: true,
    cachePages: 10,
    bodyBytesMax: 10_000,
  });
  assert.ok(spilledBytes > 0);
});

test(
  'PageVersions fails the oldest readers when memory and the temporary file are both full',
  TIMEOUT,
  async () => {
    await hammer({
      ...LARGE_LIMITS,
      memoryBytes: MIB / 4,
      spillBytesMax: MIB / 4,
      mayLoseSnapshot: true,
    });
  },
);

async function hammer(options: Omit<HammerOptions, 'directory' | 'seed'>) {
  const directory = mkdtempSync(join(tmpdir(), 'quorlite-hammer-'));
  const hammer = new Hammer({ ...options, directory, seed: SEED });
  try {
    const endMs = performance.now() + SECONDS * 1000;
    for (let round = 0; round < ROUNDS_MIN || performance.now() < endMs; round++) {
      for (let turn = 0; turn < 20; turn++) hammer.turn();
      await setImmediate();
    }
    const report = await hammer.finish();
    if (process.env['HAMMER_SECONDS'] !== undefined) {
      const readers = report.readers.map(({ hashes, ...rest }) => ({
        ...rest,
        hashes: hashes.size,
      }));
      process.stderr.write(`${JSON.stringify({ ...report, readers })}\n`);
    }
    assert.deepEqual(report.wrong, []);
    return report;
  } finally {
    await hammer.stop();
    rmSync(directory, { recursive: true });
  }
}
