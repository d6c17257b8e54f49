import assert from 'node:assert/strict';
import { test } from 'node:test';

import { parseParameters } from '../http/parameters.ts';
import { locationOn } from './data-routes.ts';

test('locationOn() preserves a database name given in the path or a header', () => {
  const locationOf = (name: string, query: string): string => {
    const { parameters } = parseParameters(query);
    assert.ok(parameters !== undefined);
    return locationOn('b:4001', { name, parameters, target: { path: '/db/query', query } });
  };
  assert.equal(locationOf('main', ''), 'http://b:4001/db/query');
  assert.equal(locationOf('main', 'redirect'), 'http://b:4001/db/query?redirect');
  assert.equal(locationOf('shop', 'db=shop&redirect'), 'http://b:4001/db/query?db=shop&redirect');
  assert.equal(locationOf('é', 'redirect'), 'http://b:4001/db/query?db=%C3%A9&redirect');
  assert.equal(locationOf('shop', ''), 'http://b:4001/db/query?db=shop');
});
