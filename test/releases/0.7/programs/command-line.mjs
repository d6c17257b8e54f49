// The settings of volumes, their names as arguments, one restore of two, and the shipped files.

import assert from 'node:assert/strict';
import { execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, writeFileSync } from 'node:fs';
import { promisify } from 'node:util';

import { address, eventually } from './lib/common.mjs';

const url = `http://${address(0)}`;
const quorlite = async (line) => (await promisify(execFile)('quorlite', line.split(' '))).stdout;
const volume = (line) => quorlite(`volume ${line} --url ${url}`);

assert.match(await quorlite('completion bash'), /complete .*quorlite/);
assert.match(await quorlite('help pocketbase.yaml'), /storageClassName: quorlite/);

const own = `--id n1 --data node --http ${address(0)} --peer ${address(1)}`;
const line = `serve ${own} --log-level error --scrub-rate 1MiB --scrub-pause 5m`;
const node = spawn('quorlite', line.split(' '), { stdio: 'inherit' });
process.on('exit', () => node.kill('SIGKILL'));
await eventually(async () => assert.ok((await fetch(`${url}/readyz`)).ok));

mkdirSync('files');
writeFileSync('files/note', 'hello');
await volume('create shop --from files --cache thumbnails');
await volume('set shop --accept-local logs --app-version 2.1.0');
await volume('fork shop trial --app-version 1.0.0');
await volume(`restore shop trial --at ${new Date().toISOString()}`);
assert.equal(await volume('cat trial note'), 'hello');
assert.partialDeepStrictEqual((await (await fetch(`${url}/volumes`)).json()).volumes, [
  { volume: 'shop', cache: ['thumbnails'], acceptLocal: ['logs'], appVersion: '2.1.0' },
  { volume: 'trial', cache: ['thumbnails'], appVersion: '1.0.0' },
]);

const headers = { 'content-type': 'application/json' };
await fetch(`${url}/db/execute`, { method: 'POST', headers, body: '["CREATE TABLE t (x)"]' });
assert.match(await (await fetch(`${url}/dump`)).text(), /CREATE TABLE/);
node.kill('SIGTERM');
await once(node, 'exit');
