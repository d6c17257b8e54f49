import assert from 'node:assert/strict';
import { test } from 'node:test';

import { listTests, tierOf } from './tiers.ts';

test('tierOf() returns the stated tier, and quick without one', () => {
  assert.equal(tierOf('test/a.test.ts', '// Tier: long\r\n\r\ntest();'), 'long');
  assert.equal(tierOf('test/services/a.test.ts', '// Tier: service\n'), 'service');
  assert.equal(tierOf('src/a.test.ts', 'test("// Tier: long");'), 'quick');
});

test('tierOf() lets only the files of test/services stay out of CI', () => {
  assert.throws(() => tierOf('test/a.test.ts', '// Tier: nightly'), /"nightly".*Tier: long/);
  assert.throws(() => tierOf('test/a.test.ts', '// Tier: service'), /"service".*Tier: long/);
  assert.throws(() => tierOf('test/services/a.test.ts', ''), /Tier: service/);
});

test('npm test exercises each project that quorlite draws on, a failover and a volume', () => {
  const paths = {
    rqlite: 'test/cluster/http.test.ts',
    dqlite: 'test/library/transactions.test.ts',
    'ReSqlite, with a killed leader': 'test/cluster/resqlite.test.ts',
    Marmot: 'test/sidecar/marmot.test.ts',
    'go-craq': 'test/craq/commands.test.ts',
    'a mounted volume, with a failover': 'test/volume/dev.test.ts',
    'a simulated volume': 'sim/volume/core.test.ts',
  };
  for (const [subject, path] of Object.entries(paths))
    assert.deepEqual(listTests(path), [{ path, tier: 'quick' }], subject);
});
