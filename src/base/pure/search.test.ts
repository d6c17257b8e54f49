import assert from 'node:assert/strict';
import { test } from 'node:test';

import { lastWhere } from './search.ts';

test('lastWhere() returns the highest matching number, or the lower bound', () => {
  for (let limit = -2; limit < 9; limit++) {
    const found = lastWhere(1, 6, (at) => at <= limit);
    assert.equal(found, Math.min(Math.max(limit, 1), 6));
  }
});
