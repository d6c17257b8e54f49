// Tier: long
// Guards data: a backup could lack acknowledged writes.

import assert from 'node:assert/strict';
import { mkdtemp, readdir, readFile, rm, writeFile } from 'node:fs/promises';
import { createServer } from 'node:http';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { DatabaseSync } from 'node:sqlite';
import { after, before, test } from 'node:test';
import { gunzipSync } from 'node:zlib';

import { heal } from '../../src/cli/demo/killer.ts';
import { makeLocalCluster, type LocalCluster } from '../../src/cli/local-cluster.ts';
import { connect } from '../../src/sdk/remote/index.ts';
import { ELECTION_ARGS, until } from './nodes.ts';
import { Program, runProgram } from './program.ts';

const SCHEMA = [
  'CREATE TABLE city (id INTEGER PRIMARY KEY, name TEXT)',
  'CREATE VIRTUAL TABLE search USING fts5(name)',
  "INSERT INTO search VALUES ('a needle'), ('hay')",
  'CREATE TABLE filler AS WITH RECURSIVE n(x) AS (SELECT 1 UNION ALL SELECT x + 1 FROM n)' +
    ' SELECT x, randomblob(1000) bytes FROM n LIMIT 3000',
  'DELETE FROM filler WHERE x > 100',
];

let cluster: LocalCluster;
let directory: string;

before(async () => {
  directory = await mkdtemp(join(tmpdir(), 'quorlite-backup-'));
  cluster = await makeLocalCluster({
    nodes: 3,
    directory: null,
    args: ['--log-level', 'error', ...ELECTION_ARGS],
    events: { onLine: () => undefined, onExit: () => undefined },
  });
  await heal(cluster.nodes, new AbortController().signal);
  await using db = connect({ nodes: cluster.urls });
  await db.batch(SCHEMA);
});

after(async () => {
  await cluster[Symbol.asyncDispose]();
  await rm(directory, { recursive: true, force: true });
});

/** Opens a backup, which is either a SQLite file or a SQL dump. */
async function load(bytes: Buffer, format: string): Promise<DatabaseSync> {
  if (format === 'sql') {
    const database = new DatabaseSync(':memory:', { defensive: false });
    database.exec(bytes.toString());
    return database;
  }
  const file = join(directory, 'loaded.db');
  await writeFile(file, bytes);
  return new DatabaseSync(file);
}

/**
 * Closes an opened backup and returns four facts about it: the result of the integrity check, the
 * number of cities, the result of a full-text search, and the journal mode.
 */
function contentOf(database: DatabaseSync): unknown[] {
  const value = (sql: string): unknown => Object.values(database.prepare(sql).get() ?? {})[0];
  const content = [
    value('PRAGMA integrity_check'),
    value('SELECT count(*) FROM city'),
    value("SELECT name FROM search WHERE search MATCH 'needle'"),
    value('PRAGMA journal_mode'),
  ];
  database.close();
  return content;
}

const MODES = { binary: 'wal', delete: 'delete', sql: 'memory' };

test('every node backs up everything that was acknowledged, in every format', async () => {
  await using db = connect({ nodes: cluster.urls });
  let cities = 0;
  for (const url of cluster.urls) {
    for (const [format, mode] of Object.entries(MODES)) {
      await db.execute`INSERT INTO city (name) VALUES ('Oslo')`;
      const response = await fetch(`${url}/db/backup?fmt=${format}`);
      const bytes = Buffer.from(await response.arrayBuffer());
      const content = contentOf(await load(bytes, format));
      assert.deepEqual(content, ['ok', ++cities, 'a needle', mode], `${url} ${format}`);
    }
  }
});

test('the vacuum option shrinks a backup, and the compress option gzips it', async () => {
  const bytesOf = async (query: string): Promise<Buffer> => {
    const response = await fetch(`${cluster.urls[0]}/db/backup?${query}`);
    return Buffer.from(await response.arrayBuffer());
  };
  const [whole, small] = [await bytesOf(''), await bytesOf('vacuum&compress')];
  const vacuumed = gunzipSync(small);
  assert.ok(
    vacuumed.length < whole.length / 5,
    `the vacuumed backup still has ${vacuumed.length} of ${whole.length} bytes`,
  );
  const [check, , found, mode] = contentOf(await load(vacuumed, 'binary'));
  assert.deepEqual([check, found, mode], ['ok', 'a needle', 'wal']);
});

test('the compress option alone gzips a backup, in every format', async () => {
  for (const [format, mode] of Object.entries(MODES)) {
    const response = await fetch(`${cluster.urls[0]}/db/backup?fmt=${format}&compress`);
    const bytes = gunzipSync(await response.arrayBuffer());
    const [check, , ...rest] = contentOf(await load(bytes, format));
    assert.deepEqual([check, ...rest], ['ok', 'a needle', mode], format);
  }
});

test('quorlite backup writes a file, or to standard output', async () => {
  const file = join(directory, 'saved.db');
  const url = ['--url', cluster.urls.join(',')];
  for (let times = 0; times < 2; times++) {
    const saved = await runProgram(['backup', ...url, file]);
    assert.deepEqual(saved, {
      code: 0,
      stdout: '',
      stderr: `Saved the database main to ${file}\n`,
    });
  }
  assert.equal(contentOf(await load(await readFile(file), 'binary'))[0], 'ok');
  const { stdout } = await runProgram(['backup', ...url, '--format', 'sql', '--tables', 'search']);
  assert.match(stdout, /^PRAGMA foreign_keys=OFF;\n[^]*'a needle'[^]*COMMIT;\n$/);
  const refused = await runProgram(['backup', ...url, '--vacuum', '--format', 'sql', file]);
  assert.equal(refused.code, 1);
  assert.match(refused.stderr, /^quorlite: .*invalid vacuum/);
});

test('quorlite backup leaves no file when it is interrupted', async () => {
  // A fake node that never finishes its response.
  const server = createServer((_, response) => {
    response.writeHead(200).write('SQLite');
  });
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  const address = server.address();
  const port = typeof address === 'object' && address !== null ? address.port : 0;
  const folder = await mkdtemp(join(directory, 'interrupted-'));
  const args = ['backup', '--url', `http://127.0.0.1:${port}`, join(folder, 'never.db')];
  await using program = new Program(args);
  await until('the backup file to be created', async () =>
    (await readdir(folder)).length > 0 ? true : null,
  );
  program.signal('SIGTERM');
  const { code, stderr } = await program.ended();
  assert.deepEqual([code, await readdir(folder)], [1, []]);
  assert.match(stderr, /interrupted/);
  server.closeAllConnections();
  server.close();
});

test('the shell commands .backup and .dump save the database', async () => {
  const [file, sql] = [join(directory, 'shell.db'), join(directory, 'shell.sql')];
  const script = `.backup ${file}\n.once ${sql}\n.dump\n.dump\n`;
  const { code, stdout } = await runProgram(['shell', cluster.urls.join(',')], script);
  assert.equal(code, 0);
  assert.equal(contentOf(await load(await readFile(file), 'binary'))[0], 'ok');
  assert.equal(stdout, `backup file written successfully\n${await readFile(sql, 'utf8')}`);
});
