import assert from 'node:assert/strict';
import { test } from 'node:test';

import { describeProblem } from '../../base/pure/problems/problem.ts';
import { furtherLoss } from './losses.ts';

test('further losses of a kind are alike, and so name no file', () => {
  const [first, second] = ['a.db', 'b.db'].map((name) => {
    const place = { file: { volume: 'shop', path: name }, path: `/data/${name}` };
    const loss = describeProblem({ kind: 'database-corrected', ...place });
    return furtherLoss({ ...loss, since: '2027-01-01T00:00:00.000Z' });
  });
  assert.deepEqual(first, second);
});
