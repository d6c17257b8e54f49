import assert from 'node:assert/strict';
import { test } from 'node:test';

import { QuorliteError } from '../../base/pure/errors.ts';
import { ManualClock } from '../../base/pure/manual-clock.ts';
import { SystemClock } from '../../base/system/system.ts';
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

test('keep() restarts the idle limit of a transaction, but not its total limit', (t) => {
  const clock = new ManualClock();
  const abandon = t.mock.fn();
  const open = new OpenTransactions<null>({ ...NODE, kind: 'write', clock, abandon });
  const held = open.begin(null);
  const pause = (): unknown => {
    const token = open.keep(held);
    clock.advance(NODE.limits.idleMs - 1);
    return open.take(token);
  };
  assert.equal(pause(), held);
  assert.equal(pause(), held);
  const error = pause();
  assert(error instanceof QuorliteError);
  assert.match(error.message, /reached its limit of 250 ms/);
  assert.equal(abandon.mock.callCount(), 1);
});
