import assert from 'node:assert/strict';
import { test } from 'node:test';

import { ManualClock } from '../../base/pure/manual-clock.ts';
import { Closing, type ClosingOptions } from './closing.ts';

test('set() does not wait for a leader on a node that has stopped or was removed', async () => {
  for (const state of [
    { isClosed: true, core: { refusal: 'not-leader' } },
    { isClosed: false, core: { refusal: 'removed' } },
  ]) {
    const whenLeaderChanges = (): never => assert.fail('no leader will contact this node');
    const replica = { ...state, leadership: { leader: null }, whenLeaderChanges };
    const options = { replica, rpc: { handle: () => {} }, clock: new ManualClock() };
    const closing = new Closing(options as unknown as ClosingOptions);
    await assert.rejects(closing.set('close', 3, 90_000), { code: 'no-leader' });
  }
});
