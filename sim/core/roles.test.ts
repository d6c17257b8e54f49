// Tier: long

/** Simulator scenarios for clusters with a witness, a node that votes but stores no data. */
import assert from 'node:assert/strict';
import { test } from 'node:test';

import { expectFinds, expectHolds, seeds } from './expect.suite.ts';
import { planOf } from './handwritten.ts';

test('with a witness, no write is lost when one data node lags and the other fails', () => {
  const setup = { groups: 2, witness: true, thinkMs: 20, trailingBytes: 8000 } as const;
  // A witness wins about one election for each seed, and in a third of the seeds none.
  const plans = seeds(9, (seed) =>
    planOf(seed, setup, (at) => {
      const [behind, lost] = at % 2000 === 0 ? [0, 1] : [1, 0];
      return [
        { kind: 'isolate', at, node: behind, way: 'both', forMs: 150 },
        { kind: 'crash', at: at + 140, node: lost, how: 'machine', downMs: 600, midSync: false },
      ];
    }),
  );
  const { witnessTransfers } = expectHolds(plans);
  assert.ok(
    witnessTransfers >= 3,
    `a witness transferred leadership only ${witnessTransfers} times`,
  );
  expectFinds('witness-leads', plans);
});
