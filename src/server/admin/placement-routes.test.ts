import assert from 'node:assert/strict';
import { test } from 'node:test';

import { FakeDatabase, databasesOf } from '../http/fake-database.suite.ts';
import { Answers } from '../http/response.ts';
import { RequestMeasures } from '../metrics/requests.ts';
import { placementRoutes } from './placement-routes.ts';

test('placementRoutes() changes nothing with GET, or with only the permission status', () => {
  const measures = new RequestMeasures();
  const answers = new Answers({
    allowOrigin: null,
    asksUsers: () => true,
    unreadBytesMax: 0,
    measures,
  });
  const routes = placementRoutes(databasesOf(new FakeDatabase()).placement, answers);
  assert.deepEqual(
    Object.entries(routes).map(([path, { methods, permissions }]) =>
      [...Object.keys(methods), path, ...permissions].join(' '),
    ),
    [
      'GET /placement status',
      'POST /placement/drain remove',
      'POST /placement/rebalance databases',
    ],
  );
});
