import assert from 'node:assert/strict';
import { test } from 'node:test';

import { decodeError, encodeError, isOutcomeUnknown, isWorthRetry } from './error-table.ts';
import { QuorliteError } from './errors.ts';

test('isWorthRetry() accepts only the ways that the caller names', () => {
  const error = new QuorliteError('no-data', 'a witness');
  assert.equal(isWorthRetry(error, 'soon'), false);
  assert.equal(isWorthRetry(error, 'soon', 'elsewhere'), true);
  assert.equal(isWorthRetry(new Error('a bug'), 'soon', 'elsewhere', 'later'), false);
});

test('isOutcomeUnknown() tells a lost write from a refused or a repeated one', () => {
  const codes = ['unknown-outcome', 'superseded', 'already-done'] as const;
  const unknown = codes.map((code) => isOutcomeUnknown(new QuorliteError(code, '')));
  assert.deepEqual(unknown, [true, false, false]);
});

test('decodeError() restores an error, and keeps a text without a known code whole', () => {
  const sent = decodeError(encodeError(new QuorliteError('moved', 'a: b')), 'disk');
  assert.deepEqual([sent.code, sent.message], ['moved', 'a: b']);
  const foreign = decodeError('constructor: b', 'disk');
  assert.deepEqual([foreign.code, foreign.message], ['disk', 'constructor: b']);
});
