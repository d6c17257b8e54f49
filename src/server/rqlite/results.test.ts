import assert from 'node:assert/strict';
import { test } from 'node:test';

import { errorsIn } from './results.ts';

test('errorsIn() finds errors among successful and skipped statements', () => {
  const errors = (text: string): readonly (string | null)[] => errorsIn(Buffer.from(text));
  assert.deepEqual(errors('{"rows_affected":1},{}'), []);
  assert.deepEqual(errors('{},{"error":"no such table: t"},null'), [
    null,
    'no such table: t',
    null,
  ]);
});
