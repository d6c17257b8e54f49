import assert from 'node:assert/strict';
import { test } from 'node:test';

import type { ApplicationReport, HostReport } from '../../base/pure/application-report.ts';
import type { ApplicationOrders } from '../../cluster/catalog/records.ts';
import { nextOrders, progressOf } from './next-orders.ts';

const ORDERS: ApplicationOrders = { revision: 1, isStopped: false, target: null, version: null };

test('nextOrders() lets a move to the active node replace an unfinished move away from it', () => {
  const move = { kind: 'move', node: 'n1', allowsOlder: false } as const;
  const report = reportWith('n1');
  assert.equal(nextOrders(ORDERS, report, move), ORDERS);
  const next = nextOrders({ ...ORDERS, target: 'n2' }, report, move);
  assert.deepEqual(next, { ...ORDERS, revision: 2, target: 'n1' });
});

test('progressOf() does not count a copy whose node has lost the term', () => {
  const orders = { ...ORDERS, target: 'n1' };
  const kinds = ['n1', 'n2', null].map(
    (active) => progressOf(orders, { before: reportWith('n1'), after: reportWith(active) }).kind,
  );
  assert.deepEqual(kinds, ['done', 'pending', 'pending']);
});

/** In this report, n1 says that it serves, n2 does not answer, and the catalog names `active`. */
function reportWith(active: string | null): ApplicationReport {
  const host = { id: 'n1', state: 'serving', revision: 1, version: null, obstacle: null };
  return {
    state: 'serving',
    node: active,
    version: null,
    databases: { count: 0, names: [] },
    nodes: [host as HostReport],
    unreachable: ['n2'],
  };
}
