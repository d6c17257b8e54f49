import assert from 'node:assert/strict';
import { test } from 'node:test';

import { fullNames } from './look-up.ts';

const POD = `search shop.svc.cluster.local svc.cluster.local
nameserver 10.96.0.10
options ndots:5
`;

test('fullNames() tries the search domains of a Kubernetes pod first', () => {
  assert.deepEqual(fullNames('_db._tcp.quorlite', POD), [
    '_db._tcp.quorlite.shop.svc.cluster.local',
    '_db._tcp.quorlite.svc.cluster.local',
    '_db._tcp.quorlite',
  ]);
});

test('fullNames() tries a name with dots before the search domains by default', () => {
  assert.deepEqual(fullNames('a.b', 'domain c\n'), ['a.b', 'a.b.c']);
  assert.deepEqual(fullNames('a', 'search c .\n'), ['a.c', 'a']);
  assert.deepEqual(fullNames('a.b', ''), ['a.b']);
  assert.deepEqual(fullNames('a.b.', POD), ['a.b.']);
});
