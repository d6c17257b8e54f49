import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { test } from 'node:test';

import type { NodeLogs } from '../../cluster/local/node-logs.ts';
import { askOthers } from './others.ts';

const ACCESS = {
  url: null,
  ca: null,
  cert: null,
  key: null,
  insecure: false,
  token: 'secret',
  user: null,
};
const LOGS = JSON.stringify({ id: 'b', incarnation: 'b', cluster: 'c' });

/** The node `a` asks the node `b`, which has no TLS and gives this answer. */
async function ask(status: number, body: string, ownScheme = '') {
  const logins: (string | undefined)[] = [];
  await using server = createServer(({ headers }, response) => {
    logins.push(headers.authorization);
    response.writeHead(status, { connection: 'close', 'content-length': body.length }).end(body);
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const address = `127.0.0.1:${(server.address() as AddressInfo).port}`;
  const members = [
    { id: 'a', incarnation: 'a', clientAddress: ownScheme + address },
    { id: 'b', incarnation: 'b', clientAddress: address },
  ];
  const own = { id: 'a', cluster: 'c', config: { members } } as unknown as NodeLogs;
  const others = await askOthers(own, ACCESS);
  return { kinds: others.map(({ kind }) => kind), logins };
}

for (const [who, status, body, kind] of [
  ['a member that tells its logs', 200, LOGS, 'survivor'],
  ['a node that wants a login', 401, '', 'unknown'],
  ['a node that wants more rights', 403, '', 'unknown'],
  ['an older release', 404, '', 'unknown'],
  ['another program', 200, '<html>', 'silent'],
] as const)
  test(`askOthers() reports ${who} as ${kind}`, async () => {
    assert.deepEqual(await ask(status, body), { kinds: [kind], logins: ['Bearer secret'] });
  });

test('askOthers() sends no login in plain text if its own node has TLS', async () => {
  assert.deepEqual((await ask(401, '', 'https://')).logins, [undefined]);
});
