// Tier: long

import assert from 'node:assert/strict';
import { test } from 'node:test';

import { simulate } from './find-bug.ts';

test('the last copy of a past outlasts each mishap, or its loss is reported', async () => {
  const output = await simulate(['--past', '--from', '61040', '--seeds', '14']);
  assert.match(output, /^14 seeds /);
  assert.equal(output.match(/pasts judged after: /g)?.length, 14);
});
