// Tier: long

import assert from 'node:assert/strict';
import { once } from 'node:events';
import { mkdir, mkdtemp, readdir, readFile, rm, writeFile } from 'node:fs/promises';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, before, test } from 'node:test';
import { pathToFileURL } from 'node:url';

import { recordingLogger } from '../../src/base/pure/logger.suite.ts';
import { WatchedProblems } from '../../src/base/pure/problems/list.suite.ts';
import { runAndListen } from '../../src/cli/run.suite.ts';
import { open, type OpenOptions, type Quorlite } from '../../src/index.ts';
import { until } from '../cluster/nodes.ts';

let root: string;
let folder: string;

before(async () => {
  root = await mkdtemp(join(tmpdir(), 'quorlite-archive-'));
  folder = join(root, 'backups');
  await mkdir(folder);
});

after(() => rm(root, { recursive: true, force: true }));

/** Writes a backup configuration that points to the test's backup folder, and returns its path. */
async function configure(name: string, fields: object): Promise<string> {
  const file = join(root, `${name}.json`);
  const sub = { dir: folder, name };
  await writeFile(file, JSON.stringify({ version: 1, type: 'file', sub, ...fields }));
  return file;
}

async function countOf(db: Quorlite): Promise<unknown> {
  return (await db.query`SELECT count(*) AS n FROM city`)[0]?.['n'];
}

/** Waits until a backup contains all writes made through `db`. */
async function stored(db: Quorlite, name: string): Promise<void> {
  await until('a backup', async () => {
    const record = await readFile(join(folder, `${name}.newest.json`), 'utf8').catch(() => '{}');
    const { index = 0 } = JSON.parse(record) as { readonly index?: number };
    return index >= db.index ? true : null;
  });
}

test('a new database is restored from a timestamped backup', async () => {
  const autoBackup = await configure('a', { interval: '50ms', timestamp: true });
  {
    await using db = await open({ directory: join(root, 'first'), autoBackup });
    await db.execute`CREATE TABLE city (name TEXT)`;
    await stored(db, 'a');
    await db.execute`INSERT INTO city VALUES ('Oslo')`;
    await stored(db, 'a');
  }
  const files = await readdir(folder);
  assert.ok(
    files.every((file) => /^(\d{14}_a|a\.newest\.json)$/.test(file)),
    files.join(),
  );
  const autoRestore = await configure('a', { timeout: '10s' });
  for (const cities of [1, 2]) {
    // On the second open the directory has data, so nothing is restored.
    await using db = await open({ directory: join(root, 'second'), autoRestore });
    assert.equal(await countOf(db), cities);
    await db.execute`INSERT INTO city VALUES ('Bergen')`;
  }
});

test('a database closed during its restore does not start empty next time', async () => {
  const asked = Promise.withResolvers<void>();
  const server = createServer(() => asked.resolve());
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const { port } = server.address() as AddressInfo;
  const sub = {
    access_key_id: 'a',
    secret_access_key: 'b',
    endpoint: `http://127.0.0.1:${port}`,
    bucket: 'b',
    path: 'a',
    force_path_style: true,
  };
  const options = { continue_on_failure: true };
  const silent = await configure('silent', { type: 's3', sub, ...options });
  const directory = join(root, 'fourth');
  const closing = new AbortController();
  const opening = open({ directory, autoRestore: silent, signal: closing.signal });
  await asked.promise;
  closing.abort();
  await assert.rejects(opening, { name: 'AbortError' });
  server.closeAllConnections();
  server.close();
  await using db = await open({ directory, autoRestore: await configure('a', options) });
  assert.equal(await countOf(db), 1);
});

test('a missing backup fails open(), unless continue_on_failure is set', async () => {
  const needed = await configure('none', {});
  const directory = join(root, 'third');
  await assert.rejects(open({ directory, autoRestore: needed }), {
    code: 'configuration',
    message: `Cannot restore none from ${folder}: there is no such backup`,
  });
  const optional = await configure('none', { continue_on_failure: true });
  const problems = new WatchedProblems();
  await using db = await open({ directory, autoRestore: optional, logger: problems.logger });
  assert.match(problems.of('initial-data-missing'), /started empty.*no such backup/);
  await db.execute`CREATE TABLE city (name TEXT)`;
  assert.equal(await countOf(db), 0);
});

/** Adds a city to the cluster in `data`, and returns the log's line about its backup as `name`. */
async function backUp(
  name: string,
  data: string,
  more: Partial<OpenOptions> = {},
): Promise<string> {
  const lines: string[] = [];
  const autoBackup = await configure(`${name}-plan`, {
    interval: '50ms',
    sub: { dir: folder, name },
  });
  const logger = recordingLogger(lines);
  await using db = await open({ directory: join(root, data), autoBackup, logger, ...more });
  await db.execute`CREATE TABLE IF NOT EXISTS city (name TEXT)`;
  await db.execute`INSERT INTO city VALUES ('Oslo')`;
  const isResult = (line: string): boolean =>
    line.includes('is not replaced') || line.includes(`"object":"${name}","index":${db.index}`);
  return await until('the result of a backup', () => lines.find(isResult) ?? null);
}

test('a cluster that has started empty does not replace the backup that it lacks', async () => {
  assert.match(await backUp('late', 'late-1'), /Stored a backup/);
  const before = await readFile(join(folder, 'late'));
  const sub = { dir: join(root, 'unmounted'), name: 'late' };
  const autoRestore = await configure('late', { sub, continue_on_failure: true });
  assert.match(await backUp('late', 'late-2', { autoRestore }), /backup of another cluster/);
  assert.deepEqual(await readFile(join(folder, 'late')), before);
});

test('a file that a restore has refused is not replaced', async () => {
  await writeFile(join(folder, 'notes'), 'no SQL');
  const autoRestore = await configure('notes', { continue_on_failure: true });
  assert.match(await backUp('notes', 'notes-1', { autoRestore }), /no backup of this cluster/);
  assert.equal(await readFile(join(folder, 'notes'), 'utf8'), 'no SQL');
});

test('a restored or recovered cluster continues the backups, and a trial does not', async () => {
  assert.match(await backUp('line', 'line-1'), /Stored a backup/);
  const autoRestore = await configure('line', {});
  await (await open({ directory: join(root, 'line-2'), autoRestore })).close();
  assert.match(await backUp('line', 'line-2'), /Stored a backup/);
  assert.match(await backUp('line', 'line-1'), /backup of another cluster/);

  // rqlite writes no record.
  await rm(join(folder, 'line.newest.json'));
  assert.match(await backUp('line', 'line-3', { autoRestore }), /Stored a backup/);

  const { code, stderr } = await runAndListen(['recover', '--data', join(root, 'line-3'), '--yes']);
  assert.equal(code, 0, stderr);
  await mkdir(join(root, 'archive'));
  const archive = pathToFileURL(join(root, 'archive')).href;
  assert.match(await backUp('line', 'line-3', { archive }), /Stored a backup/);

  // A trial has no archive, or one of its own.
  const before = await readFile(join(folder, 'line'));
  const restore = { restoreFrom: archive };
  await mkdir(join(root, 'other'));
  const other = { ...restore, archive: pathToFileURL(join(root, 'other')).href };
  assert.match(await backUp('line', 'trial-1', restore), /backup of another cluster/);
  assert.match(await backUp('line', 'trial-2', other), /backup of another cluster/);
  assert.deepEqual(await readFile(join(folder, 'line')), before);

  assert.match(await backUp('line', 'line-4', { ...restore, archive }), /Stored a backup/);
});
