import assert from 'node:assert/strict';
import { test } from 'node:test';

import { DATABASES_MAX, Endpoints } from './endpoints.ts';

/** Returns endpoints at which b has served x, and then c has served y. */
function taught(): Endpoints {
  const endpoints = new Endpoints(['a:1', 'c:1'], { scheme: 'http', credentials: {} });
  endpoints.learn(['http://b:1']);
  endpoints.prefer('b:1', 0, 'x');
  endpoints.prefer('c:1', 0, 'y');
  return endpoints;
}

test('pick() returns the node that served a database, or else the current one', () => {
  const endpoints = taught();
  const hosts = ['x', 'y', 'z', undefined].map((name) => endpoints.pick(0, name).url.host);
  assert.deepEqual(hosts, ['b:1', 'c:1', 'c:1', 'c:1']);
});

test('pick() forgets a node that is down, refuses, has left, or is beyond the limit', () => {
  const events: readonly ((endpoints: Endpoints, url: URL) => void)[] = [
    (endpoints, url) => endpoints.markDown(url, 0),
    (endpoints, url) => endpoints.rotate(url, 'x'),
    (endpoints) => endpoints.learn([]),
    (endpoints) => {
      for (let at = 1; at < DATABASES_MAX; at++) endpoints.prefer('c:1', 0, `t${at}`);
    },
  ];
  for (const event of events) {
    const endpoints = taught();
    event(endpoints, endpoints.pick(0, 'x').url);
    assert.equal(endpoints.pick(60_000, 'x').url.host, 'c:1');
  }
});
