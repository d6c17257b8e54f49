import assert from 'node:assert/strict';
import { test } from 'node:test';

import { tierOf } from './tiers.ts';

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
