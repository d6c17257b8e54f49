// `quorlite run` and a sidecar with a command: moving in, --file, --exclude and moving out.

import assert from 'node:assert/strict';
import { execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, mkdirSync } from 'node:fs';
import { DatabaseSync } from 'node:sqlite';
import { promisify } from 'node:util';

import { address, eventually } from './lib/common.mjs';

const url = `http://${address(0)}`;
const options = `--http ${address(0)} --peer ${address(1)} --log-level error`;
const quorlite = async (line, ...more) =>
  (await promisify(execFile)('quorlite', [...line.split(' '), ...more])).stdout;
const count = async (path) => {
  const files = '--file other/old.db=mapped';
  return Number(await quorlite(`run ${options} ${files} -- node lib/count.cjs ${path}`));
};
const startsIn = (path) => new DatabaseSync(path).prepare('SELECT * FROM start').all().length;

const old = new DatabaseSync('old.db');
old.exec('CREATE TABLE start (time); INSERT INTO start VALUES (1), (2)');
old.close();
mkdirSync('other');
assert.equal(await count('old.db'), 3);
assert.equal(await count('other/old.db'), 1);
assert.equal(await count('old.db'), 4);
assert.ok(existsSync('other/old.db'));

const node = spawn('quorlite', `serve ${options}`.split(' '), { stdio: 'inherit' });
process.on('exit', () => node.kill('SIGKILL'));
await eventually(async () => assert.ok((await fetch(`${url}/readyz`)).ok));
await quorlite(`backup --url ${url} --db old out.db`);
await quorlite(`backup --url ${url} --db mapped mapped.db`);
assert.deepEqual([startsIn('out.db'), startsIn('mapped.db')], [4, 1]);
assert.equal(await quorlite(`backup --url ${url} main.db`), '');
assert.match(await quorlite(`verify --url ${url}`), /^All nodes hold the same data\.$/m);
node.kill('SIGTERM');
assert.deepEqual(await once(node, 'exit'), [0, null]);

const create = (path) => `new (require('node:sqlite').DatabaseSync)('${path}', { timeout: 60000 })
  .exec('CREATE TABLE start (time); INSERT INTO start VALUES (1)')`;
await quorlite(`sidecar --db app.db --data sidecar ${options} -- node -e`, create('app.db'));
assert.equal(startsIn('app.db'), 1);
await quorlite(`run ${options} --exclude cache.db -- node -e`, create('cache.db'));
assert.equal(startsIn('cache.db'), 1);
