import assert from 'node:assert/strict';
import { test } from 'node:test';

import { SystemClock } from '../host/system.ts';
import { OpenTransactions } from './open-transactions.ts';
import { NODE } from './parts.suite.ts';

test('an idle transaction does not keep the process running', () => {
  const clock = new SystemClock();
  const open = new OpenTransactions<null>({ ...NODE, kind: 'write', clock, abandon: () => {} });
  const before = process.getActiveResourcesInfo();
  const token = open.keep(open.begin(null));
  const after = process.getActiveResourcesInfo();
  open.abandon(token);
  assert.deepEqual(after, before);
});
