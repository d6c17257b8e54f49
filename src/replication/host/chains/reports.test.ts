import assert from 'node:assert/strict';
import { test } from 'node:test';

import { fromHex, toHex } from '../../../base/pure/bytes.ts';
import { decodeReports, encodeReports } from './reports.ts';

test('reports have a stable encoding; extra fields are skipped, missing ones rejected', () => {
  const set = { shouldLeave: true, hasBegun: true, isBlocked: true };
  const unset = { isRecovering: false, needsEpoch: false, isCaughtUp: false };
  const reports = new Map([[9, { epoch: 4, lastIndex: 7, lastEpoch: 3, ...set, ...unset }]]);
  assert.equal(toHex(encodeReports(reports)), '0105090407032a');
  assert.deepEqual(decodeReports(fromHex('010609040703aaff')), reports);
  for (const hex of ['', '02', '010509', '010409040703'])
    assert.equal(decodeReports(fromHex(hex)), null);
});
