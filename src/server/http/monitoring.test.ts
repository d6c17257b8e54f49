import assert from 'node:assert/strict';
import { test } from 'node:test';

import { parseUser } from '../../cluster/users/user.ts';
import { Users } from '../../cluster/users/users.ts';
import { get, setUp } from './server.suite.ts';

test('/metrics counts requests by route and outcome, and errors by code', async () => {
  await using setup = await setUp();
  await get(setup, '/db/query?q=SELECT+1');
  await get(setup, '/db/query');
  await get(setup, '/db/query?q=SELECT+1&db=nothing');
  await get(setup, '/secret');
  const { text } = await get(setup, '/metrics');
  const lines = text
    .split('\n')
    .filter((line) => /_errors_total{|_duration_seconds_count/.test(line));
  assert.deepEqual(lines.filter((line) => line.startsWith('quorlite_http')).sort(), [
    'quorlite_http_errors_total{status="404",code=""} 1',
    'quorlite_http_errors_total{status="404",code="unknown-database"} 1',
    'quorlite_http_request_duration_seconds_count{route="/db/query",outcome="ok"} 2',
  ]);
  assert.match(text, /^quorlite_http_connections [1-9]/m);
  assert.match(text, /^quorlite_build_info{version="0\.1\.0",node="v\d/m);
});

test('/debug/vars uses the names of rqlite and can return a single section', async () => {
  await using setup = await setUp();
  await fetch(`http://${setup.server.address}/snapshot`, { method: 'POST' });
  const { text } = await get(setup, '/debug/vars');
  const document = JSON.parse(text) as Record<string, Record<string, number>>;
  assert.deepEqual(Object.keys(document), [
    'cmdline',
    'memstats',
    'http',
    'cluster',
    'store',
    'uploader',
  ]);
  assert.equal(document['http']?.['user_snapshots'], 1);
  assert.deepEqual(await get(setup, '/debug/vars?key=uploader.num_uploads_ok'), {
    status: 200,
    text: '0',
  });
});

test('/debug/pprof takes one profile at a time and stops it on disconnect', async () => {
  await using setup = await setUp();
  const profile = await get(setup, '/debug/pprof/profile?seconds=0.05');
  assert('samples' in (JSON.parse(profile.text) as object));
  for (const seconds of ['0', '61', 'x'])
    assert.equal((await get(setup, `/debug/pprof/profile?seconds=${seconds}`)).status, 400);
  const client = await setup.connect();
  client.write('GET /debug/pprof/profile?seconds=60 HTTP/1.1\r\nHost: a\r\n\r\n');
  await setup.arrived();
  assert.equal((await get(setup, '/debug/pprof/heap')).status, 503);
  await client[Symbol.asyncDispose]();
  // Wait until profiling is available again. Poll with a CPU profile, as heap snapshots are slow.
  const next = '/debug/pprof/profile?seconds=0.05';
  while ((await get(setup, next)).status === 503);
});

test('a heap snapshot requires more than the status permission', async () => {
  const users = new Users([parseUser({ username: '*', perms: ['status'] })]);
  await using setup = await setUp({}, { users });
  assert.equal((await get(setup, '/debug/pprof/')).status, 200);
  assert.equal((await get(setup, '/debug/pprof/heap')).status, 401);
});
