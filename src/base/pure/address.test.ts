import assert from 'node:assert/strict';
import { test } from 'node:test';

import {
  clientUrl,
  formatAddress,
  isLoopback,
  isWildcard,
  parseAddress,
  secureClientAddress,
  withoutScheme,
} from './address.ts';

test('parseAddress() reverses formatAddress()', () => {
  for (const address of ['db1:4001', '10.0.0.1:0', '[::1]:65535']) {
    const parts = parseAddress(address);
    assert(parts !== null);
    assert.equal(formatAddress(parts), address);
  }
  for (const malformed of ['', 'db1', ':1', '::1:4001', 'a b:1', 'db1:65536', 'http://db1:4001'])
    assert.equal(parseAddress(malformed), null, malformed);
});

test('isLoopback() and isWildcard() classify addresses', () => {
  assert.deepEqual(
    ['127.0.0.1:1', '127.9.9.9:1', 'localhost:1', '[::1]:1', '10.0.0.1:1', '0.0.0.0:1', 'h:1'].map(
      isLoopback,
    ),
    [true, true, true, true, false, false, false],
  );
  assert.deepEqual(['0.0.0.0:1', '[::]:1', '127.0.0.1:1'].map(isWildcard), [true, true, false]);
});

test('clientUrl() uses the scheme of the client address', () => {
  const secure = secureClientAddress('db1:4001');
  assert.equal(clientUrl('db1:4001'), 'http://db1:4001');
  assert.equal(clientUrl(secure), 'https://db1:4001');
  assert.deepEqual([secure, 'db1:4001'].map(withoutScheme), ['db1:4001', 'db1:4001']);
});
