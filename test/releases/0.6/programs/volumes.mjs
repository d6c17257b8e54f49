// Managing attached volumes, and reading their files, by the command line and over HTTP.

import assert from 'node:assert/strict';
import { execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, writeFileSync } from 'node:fs';
import { promisify } from 'node:util';

import { address, eventually } from './lib/common.mjs';

const url = `http://${address(0)}`;
const volume = async (line) =>
  (await promisify(execFile)('quorlite', `volume ${line} --url ${url}`.split(' '))).stdout;
const get = async (path) => (await fetch(url + path)).json();

const line = `serve --id n1 --data node --http ${address(0)} --peer ${address(1)} --log-level error`;
const node = spawn('quorlite', line.split(' '), { stdio: 'inherit' });
process.on('exit', () => node.kill('SIGKILL'));
await eventually(async () => assert.ok((await fetch(`${url}/readyz`)).ok));

const large = 'large'.repeat(40_000);
mkdirSync('files/uploads', { recursive: true });
writeFileSync('files/uploads/large', large);
writeFileSync('files/uploads/small', 'small', { mode: 0o600 });
await volume('create shop --from files --owner 1000:1001 --exclude cache');
await volume('set shop --max-size 1GiB');
const [shop] = JSON.parse(await volume('status --json')).volumes;
assert.partialDeepStrictEqual(shop, {
  volume: 'shop',
  state: 'free',
  holder: null,
  maxBytes: 2 ** 30,
  owner: { uid: 1000, gid: 1001 },
  exclude: ['cache'],
});

const small = { path: 'uploads/small', kind: 'file', bytes: 5, mode: 0o600, uid: 1000, gid: 1001 };
assert.partialDeepStrictEqual(JSON.parse(await volume('ls uploads/small --json')), small);
const first = await get('/volumes/shop/files?path=uploads&limit=1');
assert.equal(first.files[0].path, 'uploads/large');
const second = await get(`/volumes/shop/files?path=uploads&after=${first.next}`);
assert.partialDeepStrictEqual(second, { files: [small], next: null });
assert.equal((await get('/volumes/shop/files?path=uploads&prefix=s')).files.length, 1);
assert.equal(await (await fetch(`${url}/volumes/shop/file?path=uploads/small`)).text(), 'small');
const at = new Date().toISOString();
assert.equal(await volume(`diff --at ${at} --json`), '');
assert.deepEqual((await get(`/volumes/shop/diff?at=${at}`)).changes, []);

await volume(`fork shop trial --at ${at}`);
const [, undo] = /quorlite volume (undrop .*)/.exec(await volume('drop trial'));
assert.match(await volume('list --dropped'), /^trial /m);
await volume(`${undo} --as again`);
assert.equal(await volume('cat uploads/large --volume again'), large);
node.kill('SIGTERM');
await once(node, 'exit');
