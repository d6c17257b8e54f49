import assert from 'node:assert/strict';
import { test } from 'node:test';

import { readBatch } from './batch.ts';
import { StoredTexts } from './stored-texts.ts';

test('readBatch() counts stored SQL against the size limit each time it is used', () => {
  const texts = new StoredTexts();
  texts.store(1, 'SELECT 1'.padEnd(262_144));
  const steps = Array.from({ length: 65 }, () => ({ stmt: { sql_id: 1, script: true } }));
  assert.throws(() => readBatch({ steps }, texts), { code: 'TOO_LARGE' });
  assert.equal(readBatch({ steps: steps.slice(2) }, texts).statements.length, 63);
});
