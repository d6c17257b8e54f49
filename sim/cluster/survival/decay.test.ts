// Tier: long

import assert from 'node:assert/strict';
import { test } from 'node:test';

import { checkStories } from '../search/checks.suite.ts';

test('a witness repairs its blobs, and reports damage to its entries and bases', async () => {
  const names = ['blobs', 'entries', 'base'].map((name) => `survival/decayed-${name}`);
  assert.match(await checkStories(names.join()), /alarms raised +2/);
});
