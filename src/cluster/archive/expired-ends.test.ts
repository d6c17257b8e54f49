import assert from 'node:assert/strict';
import { test } from 'node:test';

import { expiredEndsReport } from './expired-ends.ts';
import type { Archived } from './manifest.ts';

const HOUR_MS = 3_600_000;
const NOW_MS = 100 * HOUR_MS;

function gapsOf(before: Archived['ending'], after: Partial<Archived>): number {
  let gaps = 0;
  const clock = { isExpired: (stampMs: number, ageMs: number) => stampMs < NOW_MS - ageMs };
  const shared = { parts: { node: { clock }, logger: {} } as never, onGap: () => gaps++ };
  const archived = { name: 'shop', settings: {}, ending: 'lost', ...after } as Archived;
  const manifest = { databases: { key: { ...archived, ending: before } } };
  expiredEndsReport(shared, manifest, { key: archived })();
  return gaps;
}

test('expiredEndsReport() counts an expired database once, and no erased one', () => {
  const endedMs = NOW_MS - 2 * HOUR_MS;
  assert.equal(gapsOf(null, { endedMs }), 1);
  assert.equal(gapsOf('lost', { endedMs }), 0);
  assert.equal(gapsOf(null, { endedMs, ending: null }), 0);
  assert.equal(gapsOf(null, { endedMs: NOW_MS - 1000 }), 0);
  assert.equal(gapsOf(null, { endedMs, settings: { historyMs: 3 * HOUR_MS } }), 0);
});
