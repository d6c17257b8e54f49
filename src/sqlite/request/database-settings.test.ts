import assert from 'node:assert/strict';
import { test } from 'node:test';

import { checkSettings, DEFAULT_SETTINGS } from './database-settings.ts';

test('checkSettings() accepts partial settings, and 0 for numeric ones', () => {
  assert.deepEqual(checkSettings({ maxBytes: 65_536 }), { maxBytes: 65_536 });
  const names = Object.keys(DEFAULT_SETTINGS).filter(
    (name) => !/^(?:changes|shardLeader|sinks|protocol|chain)$/.test(name),
  );
  const none = Object.fromEntries(names.map((name) => [name, 0]));
  for (const given of [{}, none, { changes: true }, DEFAULT_SETTINGS])
    assert.deepEqual(checkSettings(given), given);
});

test('checkSettings() explains why a setting is invalid', () => {
  const wrong: readonly (readonly [unknown, RegExp])[] = [
    [null, /expected a JSON object with any of these fields: maxBytes, /],
    [[], /expected a JSON object/],
    ['maxBytes', /expected a JSON object/],
    [{ size: 1 }, /unknown setting "size"; use maxBytes, /],
    [JSON.parse('{"__proto__": 1}'), /unknown setting "__proto__"/],
    [{ maxBytes: '1000000' }, /maxBytes must be 0 or an integer from 65536 to /],
    [{ maxBytes: null }, /maxBytes must be 0/],
    [{ statementTimeoutMs: -1 }, /statementTimeoutMs must be 0 or an integer from 10 /],
    [{ vacuumIntervalMs: 1e99 }, /vacuumIntervalMs must be 0/],
    [{ changes: 1 }, /"changes" setting must be true or false/],
  ];
  for (const [given, message] of wrong)
    assert.throws(() => checkSettings(given), { code: 'invalid-request', message });
});
