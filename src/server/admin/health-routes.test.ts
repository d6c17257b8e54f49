import assert from 'node:assert/strict';
import { test } from 'node:test';

import { FULL_ACCESS } from '../../cluster/users/access.ts';
import { RecordedAnswer } from '../http/answer-port.suite.ts';
import { FakeDatabase } from '../http/fake-database.suite.ts';
import { parseParameters } from '../http/parameters.ts';
import { Answers } from '../http/response.ts';
import { RequestMeasures } from '../metrics/requests.ts';
import { healthRoutes } from './health-routes.ts';

test('/readyz fails before users are loaded and while the node is stopping', async () => {
  const answers = new Answers({
    allowOrigin: null,
    asksUsers: () => false,
    unreadBytesMax: 0,
    measures: new RequestMeasures(),
  });
  const users = { arePending: true };
  const route = healthRoutes(answers, users, { lacking: () => Promise.resolve(0) })['/readyz*'];
  const { parameters } = parseParameters('');
  assert(parameters !== undefined && route?.methods['GET'] !== undefined);
  const ask = async (): Promise<RecordedAnswer> => {
    const response = new RecordedAnswer();
    await route.methods['GET']?.({
      method: 'GET',
      target: { path: '/readyz', query: '' },
      sender: { host: 'a', origin: null, site: null, authorization: null },
      access: FULL_ACCESS,
      admitAgain: () => Promise.resolve(FULL_ACCESS),
      contentType: '',
      level: '',
      key: null,
      namespace: '',
      lastEventId: '',
      trace: null,
      since: 0,
      name: 'main',
      acceptEncoding: '',
      body: {
        read: () => assert.fail('a health check must not read the request body'),
        pieces: () => assert.fail('a health check must not read the request body'),
      },
      response,
      parameters,
      database: new FakeDatabase(),
    });
    return response;
  };
  assert.match((await ask()).body, /store not ready: users are not loaded yet$/);
  users.arePending = false;
  assert.equal((await ask()).status, 200);
  answers.closeAfterAnswers();
  const { status, body } = await ask();
  assert.deepEqual([status, body], [503, '[+]node ok\n[+]node stopping']);
});
