import assert from 'node:assert/strict';
import fs from 'node:fs';
import { test } from 'node:test';

import { fakeProc, MARK } from './fake-proc.suite.ts';
import { findStaleReaders } from './stale-readers.ts';

test('findStaleReaders() examines the highest ids until its processor time is used', async (t) => {
  const names = Array.from({ length: 200 }, (_, at) => `reader${at}`);
  fakeProc(t, Object.fromEntries(names.map((name) => [name, {}])));
  const { mock } = t.mock.method(fs.promises, 'readdir', () => Promise.resolve(['3']));
  t.mock.method(fs.promises, 'readlink', () => Promise.resolve('/srv/data/file'));
  t.mock.method(process, 'cpuUsage', () => ({ user: mock.callCount() * 10_000, system: 0 }));
  const found = (await findStaleReaders(MARK)).map(({ name }) => name);
  assert.deepEqual(found, names.slice(-50));
});
