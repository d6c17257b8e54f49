import assert from 'node:assert/strict';
import { test } from 'node:test';

import { countText } from './output.ts';

test('countText() groups digits as the English locale does', () => {
  for (const count of [0, 999, 1000, -100, -123_456, 12_345_678, Number.MAX_SAFE_INTEGER])
    assert.equal(countText(count), count.toLocaleString('en-US'));
});
