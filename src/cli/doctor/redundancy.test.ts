import assert from 'node:assert/strict';
import { test } from 'node:test';

import type { RedundancyReport } from '../../base/pure/redundancy.ts';
import type { Observation } from './observe.ts';
import { bestInformed } from './redundancy.ts';

/** A running node that gives no report, as one of release 0.6. */
function withoutReport(id: string, connected: number): Observation {
  return { status: { store: { node_id: id } }, connected } as Observation;
}

test('bestInformed() does not let a node that is cut off speak for those that are not', () => {
  const states = Object.entries({ n1: 'silent', n2: 'silent', n3: 'up' });
  const nodes = states.map(([id, state]) => ({ id, state }));
  const report = { state: 'unavailable', nodes, groups: [] } as unknown as RedundancyReport;
  const asked = { kind: 'seen', report } as const;
  assert.deepEqual(bestInformed(asked, [withoutReport('n1', 1), withoutReport('n2', 1)]), {
    kind: 'unseen',
    reason: 'the only report is from a node that is cut off from n1, n2',
  });
  assert.deepEqual(bestInformed(asked, [withoutReport('n1', 0)]), asked);
  assert.deepEqual(bestInformed(asked, []), asked);
});
