import assert from 'node:assert/strict';
import { test } from 'node:test';

import { DEFAULTS, sqlRequestOf } from './options.ts';

test('sqlRequestOf() runs a query of level auto at level weak', () => {
  assert.equal(sqlRequestOf([], { level: 'auto' }, { ...DEFAULTS, level: 'none' }).level, 'weak');
});
