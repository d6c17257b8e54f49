import assert from 'node:assert/strict';
import { test } from 'node:test';

import { SYSTEM_CLOCK } from '../../base/system/system.ts';
import { stopping } from '../../database/requests/outcome-errors.ts';
import { DatabaseReplaced, persist, type TenureParts } from './group.ts';

test('persist() rejects with the reason for closing, not with a passing failure', async () => {
  const closed = new AbortController();
  const parts = {
    agent: { isStopped: false },
    clock: SYSTEM_CLOCK,
    signal: closed.signal,
    tenure: { isOver: () => false },
  } as unknown as TenureParts;
  const reading = persist(parts, () => Promise.reject(stopping()));
  closed.abort(new DatabaseReplaced());
  await assert.rejects(reading, DatabaseReplaced);
});
