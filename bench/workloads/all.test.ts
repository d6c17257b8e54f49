// Tier: long

import assert from 'node:assert/strict';
import { test } from 'node:test';

import { selectRows, WORKLOADS } from './all.ts';

test('selectRows() selects workloads by name prefix', () => {
  const { workloads, failover } = selectRows(['tx/1000', 'scan'], false);
  const names = workloads.map(({ name }) => name);
  assert.deepEqual(names, ['tx/1000/1', 'tx/1000/4', 'scan/4']);
  assert.equal(failover, false);
});

test('selectRows() selects named workloads even in a quick run', () => {
  assert.equal(selectRows(['insert/leader/16', 'failover'], true).workloads.length, 1);
});

test('selectRows() selects all workloads by default', () => {
  assert.equal(selectRows([], false).workloads.length, WORKLOADS.length);
  assert.ok(selectRows([], true).workloads.length < WORKLOADS.length);
});

test('selectRows() throws if a name matches no workload', () => {
  assert.throws(() => selectRows(['insert/lead'], false), /choose from insert\/leader\/1/);
});
