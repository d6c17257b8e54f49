import assert from 'node:assert/strict';
import { test } from 'node:test';

import { addressOf } from './rqlite.ts';

const NOTHING = { scheme: null, host: null, port: null };

test('addressOf() uses RQLITE_HOST only if no address flag is given', () => {
  const variable = 'https://db1:4005';
  assert.deepEqual(addressOf(NOTHING, undefined), { scheme: 'http', host: '127.0.0.1:4001' });
  assert.deepEqual(addressOf(NOTHING, variable), { scheme: 'https', host: 'db1:4005' });
  assert.deepEqual(addressOf({ ...NOTHING, port: 7 }, variable), {
    scheme: 'http',
    host: '127.0.0.1:7',
  });
  assert.equal(addressOf({ ...NOTHING, host: '::1' }, '').host, '[::1]:4001');
});

test('addressOf() accepts partial URLs, and rejects invalid ones without printing them', () => {
  const hosts = ['db1', 'http://[::1]', '//db1:5', 'db1:5'].map((variable) => {
    return addressOf(NOTHING, variable).host;
  });
  assert.deepEqual(hosts, ['db1:4001', '[::1]:4001', 'db1:5', 'db1:5']);
  for (const variable of ['ftp://db1', 'http://ann:s3cret@db1', 'http://db1/path']) {
    const message = 'Cannot use the variable RQLITE_HOST: it must be like http://host:port';
    assert.throws(() => addressOf(NOTHING, variable), { message });
  }
});
