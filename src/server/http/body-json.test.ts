import assert from 'node:assert/strict';
import { test } from 'node:test';

import { parseObject, parseRemove, parseStepdown } from './body-json.ts';

test('parseRemove() and parseStepdown() reject large documents', () => {
  const idOf = (bytes: number): Buffer => Buffer.from(`{"id":"n1"${' '.repeat(bytes - 11)}}`);
  assert.equal(parseRemove(idOf(4096)), 'n1');
  assert.equal(parseRemove(idOf(4097)), null);
  assert.match(parseStepdown(idOf(4097), 'application/json').error ?? '', /^invalid JSON/);
});

test('parseObject() takes the longest patterns that the settings allow', () => {
  const list = Array.from({ length: 100 }, () => 'é'.repeat(255));
  const volume = { exclude: list, cache: list, acceptLocal: list };
  const database = { sinks: { audit: { url: 'file:audit', match: '\\'.repeat(65_536) } } };
  for (const settings of [volume, database])
    assert.deepEqual(parseObject(Buffer.from(JSON.stringify(settings))), settings);
});

test('parseObject() names the limit that a body exceeds', () => {
  const message = /it has 11 bytes, and the limit is 10/;
  assert.throws(() => parseObject(Buffer.from('{"a":"bcd"}'), 10), { code: 'too-large', message });
});
