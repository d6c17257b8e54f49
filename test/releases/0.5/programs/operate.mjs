// Operating an application: the proxy, a health check, its version, `app` and `exec`.

import assert from 'node:assert/strict';
import { execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { promisify } from 'node:util';

import { address, eventually } from './lib/common.mjs';

const quorlite = async (line, ...more) =>
  (await promisify(execFile)('quorlite', [...line.split(' '), ...more])).stdout;
const app = async (order) =>
  JSON.parse(await quorlite(`app ${order} --json --url http://${address(0)}`));
const activeStatus = async () => (await fetch(`http://${address(4)}/active`)).status;

const line = [
  `run --id n1 --data node --http ${address(0)} --peer ${address(1)} --log-level error`,
  `--proxy ${address(2)}=${address(3)} --health http://${address(3)}/ --app-version 1.2`,
  `--active-listen ${address(4)} -- node lib/application.mjs ${address(3)}`,
];
const node = spawn('quorlite', line.join(' ').split(' '), { stdio: 'inherit' });
process.on('exit', () => node.kill('SIGKILL'));
const { state, node: active, nodes } = await eventually(() => app('status'));
assert.deepEqual([state, active, nodes[0].version], ['serving', 'n1', '1.2']);
assert.equal(await activeStatus(), 200);
assert.ok((await fetch(`http://${address(2)}/first`, { method: 'POST', body: 'text' })).ok);

assert.equal((await app('stop')).state, 'stopped');
assert.equal(await activeStatus(), 503);
const job = `new (require('node:sqlite').DatabaseSync)('data/wal.db')
  .prepare('SELECT name FROM item').get().name`;
assert.equal(await quorlite('exec --data node -- node -p', job), 'first\n');
assert.equal((await app('start')).state, 'serving');
assert.equal((await app('restart')).state, 'serving');
const [[[name]]] = await (await fetch(`http://${address(2)}/`)).json();
assert.equal(name, 'first');
node.kill('SIGTERM');
await once(node, 'exit');
