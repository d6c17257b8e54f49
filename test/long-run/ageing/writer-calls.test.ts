import assert from 'node:assert/strict';
import fs from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';

import { CONTROL_PLAN, keptRecordsOf } from './plan.ts';
import { WriterCalls } from './writer-calls.ts';

for (const kind of ['wal', 'rollback', 'databases', 'files', 'log'] as const) {
  test(`findLost() finds purged, missing and wrong records of the kind ${kind}`, () => {
    using folder = fs.mkdtempDisposableSync(join(tmpdir(), 'quorlite-ageing-'));
    const { path } = folder;
    const plan = { ...CONTROL_PLAN, kind, everyMs: 100_000, baseMib: 0 };
    assert.equal(keptRecordsOf(plan), 3);
    const calls = new WriterCalls();
    calls.open(path, plan);
    // A write is repeated if its outcome was unknown.
    for (const number of [1, 2, 3, 4, 5, 6, 6, 7]) calls.write(path, number);
    assert.deepEqual(calls.findLost(path, { first: 1, last: 2 }), [1, 2]);
    assert.deepEqual(calls.findLost(path, { first: 4, last: 8 }), [8]);
    calls.close(path);
    calls.open(path, { ...plan, name: 'another' });
    assert.deepEqual(calls.findLost(path, { first: 6, last: 7 }), [6, 7]);
    calls.close(path);
  });
}
