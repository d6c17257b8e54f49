// The command line and HTTP: imports, loads, history, the archive, and version 1 of Hrana.

import assert from 'node:assert/strict';
import { execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, writeFileSync } from 'node:fs';
import { resolve } from 'node:path';
import { DatabaseSync } from 'node:sqlite';
import { pathToFileURL } from 'node:url';
import { promisify } from 'node:util';
import { gzipSync } from 'node:zlib';

import { address, eventually } from './lib/common.mjs';

const url = `http://${address(0)}`;
const archive = pathToFileURL(resolve('archive')).href;
process.env.QUORLITE_ARCHIVE_KEY = 'k'.repeat(32);
const quorlite = async (line) => (await promisify(execFile)('quorlite', line.split(' '))).stdout;
const serve = async (line) => {
  const args = `serve --http ${address(0)} --peer ${address(1)} --log-level error ${line}`;
  const node = spawn('quorlite', args.split(' '), { stdio: ['ignore', 'ignore', 'inherit'] });
  process.on('exit', () => node.kill('SIGKILL'));
  await eventually(async () => assert.ok((await fetch(`${url}/readyz`)).ok));
  return async () => {
    node.kill('SIGTERM');
    assert.deepEqual(await once(node, 'exit'), [0, null]);
  };
};
const rows = async (name, sql) => {
  const body = JSON.stringify({ stmt: { sql } });
  const response = await fetch(`${url}/dev/${name}/v1/execute`, { method: 'POST', body });
  return (await response.json()).result.rows.map((row) => row.map(({ value }) => value));
};
const PRICES = [
  ['007', 'tea', 2.5],
  ['012', 'coffee', 1200],
];

mkdirSync('archive');
const stop = await serve(
  `--data old --archive ${archive} --archive-retention 48h --history-size 1GiB --memory 2GiB`,
);
writeFileSync('prices.csv', 'code;name;price\n007;tea;2,50\n012;coffee;1.200,00\n');
await quorlite(`import prices.csv price --url ${url}`);
assert.deepEqual(await rows('main', 'SELECT * FROM price'), PRICES);
await quorlite(`database set main --history 72h --foreign-keys on --url ${url}`);

await rows('main', 'DROP TABLE price');
const listed = await quorlite(`database history main --schema --limit 1 --url ${url}`);
const before = Number(/^ *(\d+) .*DROP TABLE price/m.exec(listed)[1]) - 1;
await quorlite(`database fork main before --at ${before} --url ${url}`);
await quorlite(`database drop before --yes --url ${url}`);
assert.match(await quorlite(`database list --dropped --url ${url}`), /before/);
await quorlite(`database restore before --url ${url}`);
assert.match(await quorlite(`database restore main --at ${before} --url ${url}`), /--at \d+/);
for (const name of ['main', 'before'])
  assert.deepEqual(await rows(name, 'SELECT * FROM price'), PRICES);

const old = new DatabaseSync('old.db');
old.exec("CREATE VIRTUAL TABLE search USING fts4(text); INSERT INTO search VALUES ('green tea')");
old.close();
await quorlite(`load old.db --convert-fts --db before --url ${url}`);
assert.deepEqual(await rows('before', "SELECT text FROM search('tea')"), [['green tea']]);
writeFileSync('last.sql.gz', gzipSync('CREATE TABLE last AS SELECT 42 AS n;'));
await quorlite(`load last.sql.gz --url ${url}`);

let attempts = 0;
await eventually(async () => {
  await quorlite(`restore ${++attempts}.db --from ${archive}`);
  const file = new DatabaseSync(`${attempts}.db`);
  assert.equal(file.prepare('SELECT n FROM last').get().n, 42);
  file.close();
});
await stop();
assert.match(await quorlite(`archive list ${archive}`), /^main$/m);
assert.match(await quorlite(`archive verify ${archive}`), /^main: ok$/m);
const stopNew = await serve(`--data new --restore-from ${archive}`);
assert.deepEqual(await rows('main', 'SELECT * FROM price'), PRICES);
await stopNew();
