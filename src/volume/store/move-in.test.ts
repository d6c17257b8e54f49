import assert from 'node:assert/strict';
import { test } from 'node:test';

import type { Clock } from '../../base/pure/clock.ts';
import { loggerOfWarnings } from '../../base/pure/logger.ts';
import { emptyRoot, ownedBy } from '../service/manage/creation.ts';
import { volumeLimits } from '../tables/limits.ts';
import type { SourceEntry } from '../tables/local-folder.ts';
import { MoveIn } from './move-in.ts';
import type { VolumeStore } from './store.ts';

test('MoveIn lets heartbeats pass while neither the source nor the store waits', async () => {
  let nowMs = 0;
  let turnStartMs = 0;
  const clock = {
    now: () => nowMs,
    defer(run: () => void): void {
      turnStartMs = nowMs;
      setImmediate(run);
    },
  } as Clock;
  const store = {
    limits: volumeLimits(),
    metadata: { change: () => null },
    clean: () => null,
    settled: () => null,
    durable: () => null,
    newToken: () => 'id',
    handle: () => null,
  } as unknown as VolumeStore;
  const root = emptyRoot(0);
  const directories = Array.from({ length: 100 }, (_, at) => ({ ...root, path: `d${at}` }));
  function* slowly(): Iterable<SourceEntry> {
    for (const entry of [root, ...directories]) {
      assert.ok(++nowMs - turnStartMs < 50, 'The event loop is blocked');
      yield entry;
    }
  }
  const source = {
    folder: {
      path: 'data',
      hostNames: null,
      accessOf: () => Promise.resolve(null),
      relativeOf: () => null,
    },
    entries: ownedBy(null, slowly()),
    fingerprint: null,
    driven: new Map<string, string>(),
    applications: [],
  };
  const logger = loggerOfWarnings((text) => assert.fail(text));
  await new MoveIn(store, source, { clock, logger }).run();
  assert.ok(nowMs > directories.length);
});
