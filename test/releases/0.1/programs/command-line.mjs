// Configures a node with flags, variables and a file, and uses it with the shell and over HTTP.

import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { writeFileSync } from 'node:fs';

import { address, eventually, serve } from './lib/common.mjs';

const url = `http://${address(0)}`;
writeFileSync(
  'node.toml',
  `id = "from-file"
data = "data"
peer = "${address(1)}"
peer-advertise = "${address(1)}"
cluster-secret = "secret"
heartbeat = "50ms"
read-workers = 1
compact-bytes = "64MiB"
trailing-bytes = "1MiB"
max-body = "1MiB"
`,
);
await using node = serve(['--config', 'node.toml', '--log-format', 'json', '--sync-delay', '0'], {
  QUORLITE_HTTP: address(0),
  QUORLITE_ELECTION_TIMEOUT: '3s',
});
const ask = async (path, body) => {
  const headers = { 'Content-Type': 'application/json' };
  const post = body && { method: 'POST', headers, body: JSON.stringify(body) };
  const response = await fetch(url + path, post);
  assert.equal(response.status, 200, path);
  return response;
};
const json = async (...given) => (await ask(...given)).json();
await eventually(() => ask('/readyz'));
for (const path of ['/', '/healthz']) await ask(path);

await json('/db/execute', ['CREATE TABLE city (id INTEGER PRIMARY KEY, name TEXT)']);
assert.deepEqual(
  await json('/db/execute?transaction', [['INSERT INTO city (name) VALUES (?)', 'Oslo']]),
  {
    results: [{ last_insert_id: 1, rows_affected: 1 }],
  },
);
assert.deepEqual(await json('/db/query?level=strong&q=SELECT+name+FROM+city'), {
  results: [{ columns: ['name'], types: ['text'], values: [['Oslo']] }],
});
assert.deepEqual(await json('/db/request?associative', ['SELECT name FROM city']), {
  results: [{ types: { name: 'text' }, rows: [{ name: 'Oslo' }] }],
});
assert.equal((await json('/leader')).api_addr, url);
assert.deepEqual(Object.keys(await json('/nodes')), ['from-file']);
assert.equal((await json('/status')).store.raft.state, 'Leader');

writeFileSync('more.sql', "INSERT INTO city (name) VALUES ('Bergen');\n");
const input = `.level strong
.level
.timer off
.read more.sql
.mode csv
SELECT * FROM city;
.tables
.schema city
.leader
.quit
`;
const run = (args, options) => execFileSync('quorlite', args, { encoding: 'utf8', ...options });
assert.equal(
  run(['shell', url], { input }),
  `level strong
level strong
id,name
1,Oslo
2,Bergen
city
CREATE TABLE city (id INTEGER PRIMARY KEY, name TEXT);
from-file ${url}
`,
);
const command = [
  '--command',
  'SELECT count(*) AS n FROM city',
  '--level',
  'none',
  '--mode',
  'json',
];
assert.equal(run(['shell', url, ...command]), '[{"n":2}]\n');
assert.match(run(['verify', url, '--timeout', '60s']), /All nodes hold the same/);
assert.deepEqual(await node.stop('SIGTERM'), [0, null]);
