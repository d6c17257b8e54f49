// The command line, HTTP and gRPC: a node that is configured in all three ways, and its tools.

import assert from 'node:assert/strict';
import { execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { connect } from 'node:http2';
import { buffer } from 'node:stream/consumers';
import { promisify } from 'node:util';

import { address, eventually } from './lib/common.mjs';

const url = `http://${address(0)}`;
const quorlite = async (line, input) => {
  const running = promisify(execFile)('quorlite', line.split(' '));
  running.child.stdin.end(input);
  return (await running).stdout;
};
const post = async (path, body, more = {}) => {
  const headers = { 'content-type': 'application/json', ...more };
  const options = { method: 'POST', headers, body: JSON.stringify(body) };
  return (await fetch(url + path, options)).json();
};

writeFileSync('node.toml', `id = "first"\npeer = "${address(1)}"\n`);
const env = { ...process.env, QUORLITE_HTTP: address(0) };
const args = ['serve', '--config', 'node.toml', '--data', 'data', '--grpc', address(2)];
const node = spawn('quorlite', args, { env, stdio: ['ignore', 'ignore', 'inherit'] });
process.on('exit', () => node.kill('SIGKILL'));
await eventually(async () => assert.ok((await fetch(`${url}/readyz`)).ok));
assert.deepEqual(Object.keys(await (await fetch(`${url}/nodes`)).json()), ['first']);

await quorlite(`database create shop --url ${url}`);
await quorlite(
  `load --db shop --url ${url}`,
  'CREATE TABLE city (id INTEGER PRIMARY KEY, name TEXT);',
);
for (const _ of ['request', 'retry']) {
  const insert = [['INSERT INTO city (name) VALUES (:name)', { name: 'Oslo' }]];
  const { results } = await post('/db/execute?db=shop', insert, { 'Idempotency-Key': 'once' });
  assert.deepEqual(results, [{ last_insert_id: 1, rows_affected: 1 }]);
}
await post('/db/execute?db=shop&transaction', ['DELETE FROM city', 'no statement']);
await post('/db/execute?db=shop&queue&wait', ["INSERT INTO city VALUES (2, 'Moss')"]);
await quorlite(`backup shop.db --db shop --url ${url}`);
await quorlite(`load shop.db --url ${url}`);
const printed = await quorlite(`shell ${url}`, '.mode csv\n.headers off\nSELECT * FROM city;\n');
assert.deepEqual(printed.trim().split(/\r?\n/), ['1,Oslo', '2,Moss']);
await quorlite(`verify ${url} --full`);

const requests = [{ type: 'execute', stmt: { sql: 'SELECT name FROM city' } }, { type: 'close' }];
const { results } = await post('/dev/shop/v3/pipeline', { requests });
assert.deepEqual(results[0].response.result.rows[0], [{ type: 'text', value: 'Oslo' }]);

// A gRPC message with the field `statement` (1), which has the field `sql` (1).
const field = (bytes) => Buffer.concat([Buffer.of(0x0a, bytes.length), bytes]);
const message = field(field(Buffer.from('SELECT name FROM city')));
const session = connect(`http://${address(2)}`);
const call = session.request({
  ':method': 'POST',
  ':path': '/quorlite.v1.Sql/Query',
  'content-type': 'application/grpc',
  'quorlite-database': 'shop',
});
call.end(Buffer.concat([Buffer.of(0, 0, 0, 0, message.length), message]));
assert.match(String(await buffer(call)), /Oslo.*Moss/s);
session.close();

await quorlite(`user add root --allow all --url ${url}`, 'correct-horse\n');
assert.equal((await fetch(`${url}/status`)).status, 401);
assert.match(await quorlite(`database list --url ${url} --user root:correct-horse`), /main.*shop/s);

node.kill('SIGTERM');
assert.deepEqual(await once(node, 'exit'), [0, null]);
