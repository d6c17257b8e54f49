// Tier: long

import assert from 'node:assert/strict';
import { test } from 'node:test';

import { checkStories } from '../search/checks.suite.ts';

test('a volume has one past, across gaps and with the databases that a restore keeps', async () => {
  assert.match(
    await checkStories('volume/gaps,volume/kept,volume/browse'),
    /export refused.*volume undo done/s,
  );
});
