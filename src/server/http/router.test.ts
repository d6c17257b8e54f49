import assert from 'node:assert/strict';
import { hash } from 'node:crypto';
import { test } from 'node:test';

import { parseUser } from '../../cluster/users/user.ts';
import { Users } from '../../cluster/users/users.ts';
import type { Call } from './fake-database.suite.ts';
import { post, setUp } from './server.suite.ts';

const tokens = [{ name: 'a', hash: hash('sha256', 't') }];

/**
 * Sends a request's headers as a user who has all permissions. Then applies `change` to that user's
 * account, and sends the request's body.
 */
async function sendLate(
  target: string,
  body: string,
  change: object,
): Promise<{ answer: string; calls: readonly Call[] }> {
  const ann = { username: 'ann', perms: ['all'], tokens };
  const users = new Users([]);
  users.follow([parseUser(ann)]);
  await using setup = await setUp({}, { users });
  const client = await setup.connect();
  const request = post(body, 'Authorization: Bearer t\r\nExpect: 100-continue\r\n', target);
  client.write(request.slice(0, -body.length));
  assert.match(await client.answer(), /^HTTP\/1.1 100/);
  users.follow([parseUser({ ...ann, ...change })]);
  client.write(body);
  return { answer: await client.answer(), calls: setup.database.calls };
}

for (const [target, body] of [
  ['/users/ann', '{"perms":["all"]}'],
  ['/db/execute', '["DELETE FROM t"]'],
  ['/db/load', 'DELETE FROM a_table;'],
] as const) {
  test(`Router rejects ${target} if access is revoked before the body arrives`, async () => {
    for (const change of [{ tokens: [] }, { perms: [] }]) {
      const { answer, calls } = await sendLate(target, body, change);
      assert.match(answer, /^HTTP\/1.1 401/);
      assert.deepEqual(calls, []);
    }
  });
}

test('Router applies the rights on tables that a user has when the body arrives', async () => {
  const change = { perms: [], databases: { main: { tables: { log: ['execute'] } } } };
  const [call] = (await sendLate('/db/execute', '["DELETE FROM t"]', change)).calls;
  assert.ok(call?.kind === 'execute');
  assert.deepEqual(call.request.work.rights, { reads: ['log'], writes: ['log'] });
});
