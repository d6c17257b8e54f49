// Tier: long

/**
 * Tests that reader threads get the right page versions while another thread changes the pages.
 * SQLite is not involved. The environment variable `HAMMER_SECONDS` sets each test's duration.
 */
import assert from 'node:assert/strict';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { setImmediate } from 'node:timers/promises';
import { Worker } from 'node:worker_threads';

import { below, Sfc32 } from '../../base/pure/prng.ts';
import { PAGE_BYTES } from './base-file.ts';
import { FIRST_VERSION, RaceBodies, type RaceReport, type RaceTask, judge } from './race.suite.ts';
import { TestFile, checkpointSteps } from './test-file.suite.ts';
import { PageVersions } from './versions.ts';

const SECONDS = Number(process.env['HAMMER_SECONDS'] ?? 1);
const SEED = Number(process.env['HAMMER_SEED'] ?? 1);
const TIMEOUT = { timeout: (SECONDS + 60) * 1000 };

test('PageReader gets the right page versions when all fit in memory', TIMEOUT, async () => {
  const reports = await race({
    memoryPages: 4096,
    spillPagesMax: 2 ** 18,
    reads: [1, 10, 100_000],
  });
  assert.ok(reports.every(({ late }) => late === 0));
});

test('PageReader gets the right page versions when they spill to disk', TIMEOUT, async () => {
  await race({ memoryPages: 64, spillPagesMax: 2 ** 18, reads: [1, 10, 100_000] });
});

test('PageReader gets the right version of each page or an error', TIMEOUT, async () => {
  await race({ memoryPages: 64, spillPagesMax: 100, reads: [1, 300, 100_000] });
});

interface RaceOptions {
  readonly memoryPages: number;
  readonly spillPagesMax: number;
  /** One element per reader: the number of pages that the reader reads in each transaction. */
  readonly reads: readonly number[];
}

async function race({ memoryPages, spillPagesMax, reads }: RaceOptions): Promise<RaceReport[]> {
  const directory = mkdtempSync(join(tmpdir(), 'quorlite-race-'));
  const file = TestFile.create(join(directory, 'main.db'));
  const versions = new PageVersions({
    base: file,
    committed: 0,
    spillPath: join(directory, 'spill'),
    memoryBytes: memoryPages * PAGE_BYTES,
    spillBytesMax: spillPagesMax * PAGE_BYTES,
  });
  const bodies = new RaceBodies();
  versions.apply(FIRST_VERSION, bodies.make(FIRST_VERSION, 0));
  versions.commit(FIRST_VERSION);
  const stop = new SharedArrayBuffer(4);
  const reports = reads.map((count) => start({ versions, file, stop, reads: count }));
  const change = changes(versions, file, bodies);
  try {
    const endMs = performance.now() + SECONDS * 1000;
    while (performance.now() < endMs) {
      for (let turn = 0; turn < 200; turn++) change();
      await setImmediate();
    }
  } finally {
    Atomics.store(new Int32Array(stop), 0, 1);
  }
  const done = await Promise.all(reports);
  if (process.env['HAMMER_SECONDS'] !== undefined) {
    process.stderr.write(`${versions.committed} versions ${JSON.stringify(done)}\n`);
  }
  assert.deepEqual(
    done.flatMap(({ wrong }) => wrong),
    [],
  );
  versions.close();
  file.close();
  rmSync(directory, { recursive: true });
  return done;
}

/** Returns a function that performs one random operation on `versions` per call. */
function changes(versions: PageVersions, file: TestFile, bodies: RaceBodies): () => void {
  const random = new Sfc32(SEED, 0);
  const words = new Int32Array(PAGE_BYTES / 4);
  let newest = FIRST_VERSION;
  let saved = 0;
  let attempt = 0;
  let steps: Generator<undefined, number> | null = null;
  return () => {
    const kind = below(random, 100);
    if (kind < 40) {
      versions.apply(++newest, bodies.make(newest, ++attempt));
    } else if (kind < 60) {
      versions.commit(versions.committed + below(random, newest - versions.committed + 1));
    } else if (kind < 63) {
      newest = versions.committed + below(random, newest - versions.committed + 1);
      versions.dropAfter(newest);
    } else if (kind < 66) {
      const page = 1 + below(random, versions.pageCount);
      versions.readPage(page, newest, new Uint8Array(words.buffer), 0);
      assert.equal(judge(words, page, newest), null);
    } else {
      steps ??= checkpointSteps(versions, file, saved);
      for (let pages = below(random, 20); pages >= 0; pages--) {
        const { done, value } = steps.next();
        if (done !== true) continue;
        saved = value;
        steps = null;
        return;
      }
    }
  };
}

function start({
  versions,
  file,
  stop,
  reads,
}: {
  readonly versions: PageVersions;
  readonly file: TestFile;
  readonly stop: SharedArrayBuffer;
  readonly reads: number;
}): Promise<RaceReport> {
  const number = versions.readers.add();
  const workerData: RaceTask = { share: versions.share, number, file: file.share, stop, reads };
  const { promise, resolve, reject } = Promise.withResolvers<RaceReport>();
  new Worker(new URL('./race.suite.ts', import.meta.url), { workerData })
    .once('message', resolve)
    .once('error', reject);
  return promise;
}
