// The list of problems, a dismissal, the durability of a volume, `erase`, and the plan of `recover`.

import assert from 'node:assert/strict';
import { execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { promisify } from 'node:util';

import { address, eventually } from './lib/common.mjs';

const url = `http://${address(0)}`;
const quorlite = async (line) => (await promisify(execFile)('quorlite', line.split(' '))).stdout;
const get = async (path) => (await fetch(url + path)).json();
const post = async (path, body) => {
  const headers = { 'content-type': 'application/json' };
  const response = await fetch(url + path, { method: 'POST', headers, body: JSON.stringify(body) });
  assert.equal(response.status, 200, await response.text());
};

const own = `--id n1 --data node --http ${address(0)} --peer ${address(1)}`;
const line = `serve ${own} --log-level error --keep-free 1MiB`;
const node = spawn('quorlite', line.split(' '), { stdio: 'inherit' });
process.on('exit', () => node.kill('SIGKILL'));
await eventually(async () => assert.ok((await fetch(`${url}/readyz`)).ok));

const losses = async () => (await get('/problems')).problems.filter(({ id }) => id !== undefined);
await post('/db/execute', ['CREATE TABLE t (x)']);
await post('/db/execute?queue', ['INSERT INTO missing VALUES (1)']);
const [loss] = await eventually(async () => {
  const found = await losses();
  assert.partialDeepStrictEqual(found, [{ kind: 'queued-write-failed', seenBy: 'n1' }]);
  return found;
});
for (const field of ['level', 'check', 'subject', 'message', 'advice', 'since'])
  assert.equal(typeof loss[field], 'string', field);
await quorlite(`dismiss ${loss.id} --url ${url}`);
await eventually(async () => assert.deepEqual(await losses(), []));

await quorlite(`volume create shop --durability fsync --url ${url}`);
assert.partialDeepStrictEqual((await get('/volumes')).volumes, [
  { volume: 'shop', durability: 'fsync' },
]);
await post('/volumes/create', { volume: 'wiki' });
await post('/volumes/drop', { volume: 'wiki' });
await quorlite(`volume erase wiki --yes --url ${url}`);
await assert.rejects(post('/volumes/undrop', { volume: 'wiki' }));
node.kill('SIGTERM');
await once(node, 'exit');

const { plan } = JSON.parse(await quorlite('recover --data node --dry-run --json --prefer node'));
assert.partialDeepStrictEqual(plan, [{ kind: 'volume', name: 'shop', outcome: 'continues' }]);
