import assert from 'node:assert/strict';
import { test } from 'node:test';

import { packBody } from '../../database/state/entry.ts';
import { FIRST_STATE, Sequence } from '../../database/state/sequence.ts';
import type { Entry } from '../../replication/raft/entry.ts';
import { lastWriteMsOf } from './node-logs.ts';

const FIELDS = { holds: false, settings: 0, replies: [], rows: null, newHeader: null };

test('lastWriteMsOf() ignores a transaction of which the log has only the beginning', () => {
  const sequence = new Sequence(FIRST_STATE);
  const log = [
    { begins: true, ends: true, clockMs: 10 },
    { begins: true, ends: false, clockMs: 20 },
    { begins: false, ends: false, clockMs: 30 },
    { begins: false, ends: true, clockMs: 40 },
  ].map((fields, at): Entry => {
    const data = sequence.make(packBody(Uint8Array.of(at)), { ...FIELDS, ...fields });
    return { index: at + 1, term: 1, kind: 'normal', data };
  });
  assert.equal(lastWriteMsOf(null, log), 40);
  assert.equal(lastWriteMsOf(null, log.slice(0, 3)), 10);
  assert.equal(lastWriteMsOf(null, log.slice(1, 3)), 0);
});
