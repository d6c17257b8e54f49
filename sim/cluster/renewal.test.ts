// Tier: long

import assert from 'node:assert/strict';
import { test } from 'node:test';

import { simulate } from './find-bug.ts';

test('the last copy of a past outlasts each mishap, or its loss is reported', async () => {
  const output = await simulate(['--past', '--from', '60400', '--seeds', '10']);
  assert.match(output, /^10 seeds /);
  assert.equal(output.match(/pasts judged after: /g)?.length, 10);
});
