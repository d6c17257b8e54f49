import assert from 'node:assert/strict';
import { test } from 'node:test';

import {
  LIBSQL_SESSION,
  mergeSession,
  parseSession,
  type SessionState,
  sessionText,
  takeSession,
  withSession,
} from './session-state.ts';

const counters = { lastInsertRowid: -2n, changes: 3, totalChanges: 300 };
const STATE: SessionState = {
  isLibsql: true,
  foreignKeys: false,
  keepsChildRows: false,
  recursiveTriggers: true,
  switches: ['defer_foreign_keys'],
  counters,
};

test('a state has fixed bytes, alone and in front of results', () => {
  const hex = '4dfeffffffffffffff03ac02';
  assert.equal(sessionText(STATE), hex);
  assert.deepEqual(parseSession(sessionText(STATE)), STATE);
  assert.equal(parseSession('4dfe'), null);
  const body = withSession(Uint8Array.of(1, 2), { before: LIBSQL_SESSION, after: STATE });
  assert.equal(Buffer.from(body).toString('hex'), `ff0c${hex}0102`);
  const taken = takeSession(body);
  assert.deepEqual([[...taken.body], taken.session], [[1, 2], STATE]);
});

test('withSession() adds nothing to empty results, or for an unchanged state', () => {
  assert.equal(withSession(new Uint8Array(), { before: LIBSQL_SESSION, after: STATE }).length, 0);
  assert.equal(withSession(Uint8Array.of(1), { before: STATE, after: { ...STATE } }).length, 1);
});

test('mergeSession() keeps a PRAGMA that an overlapping request has set', () => {
  const now = { ...LIBSQL_SESSION, foreignKeys: false };
  const write = { before: LIBSQL_SESSION, after: { ...LIBSQL_SESSION, counters } };
  assert.deepEqual(mergeSession(now, write), { ...now, counters });
});
