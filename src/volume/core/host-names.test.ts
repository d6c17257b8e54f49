import assert from 'node:assert/strict';
import { test } from 'node:test';

import { HostNameCheck } from './host-names.ts';

test("HostNameCheck reports the machine's name as whole words, unless --hostname gives it", () => {
  for (const [machine, given, name, target, expected] of [
    ['web-1.example.com', null, 'rabbit@WEB-1-plugins', null, true],
    ['web-1', null, 'SingletonLock', 'web-1-4711', true],
    ['web-1', null, 'rabbit@web-12', null, false],
    ['web-1', 'shop', 'rabbit@web-1', null, true],
    ['web-1', 'web', 'rabbit@web-1', null, true],
    ['web-1', 'web-1', 'rabbit@web-1', null, false],
    ['web', 'web-shop', 'rabbit@web-shop', null, false],
    ['localhost', null, 'rabbit@localhost', null, false],
    ['mail', null, '1767212000.M20P7.mail,S=310:2,', null, false],
    ['web-1', null, 'rabbit@0123456789ab', null, true],
    ['web-1', null, 'app.ba9876543210.js', null, false],
  ] as const)
    assert.equal(
      new HostNameCheck({ machine, given }, () => '0123456789ab').isInName(name, target),
      expected,
      name,
    );
});
