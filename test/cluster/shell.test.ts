// Tier: long

import assert from 'node:assert/strict';
import { statSync } from 'node:fs';
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, before, test } from 'node:test';
import { gzipSync } from 'node:zlib';

import { heal } from '../../src/cli/demo/killer.ts';
import { makeLocalCluster, type LocalCluster } from '../../src/cli/local-cluster.ts';
import { connect } from '../../src/sdk/remote/connect.ts';
import { ELECTION_ARGS } from './nodes.ts';
import { runProgram, type Ended } from './program.ts';

const NEVER = new AbortController().signal;

let cluster: LocalCluster;
let directory: string;

before(async () => {
  directory = await mkdtemp(join(tmpdir(), 'quorlite-shell-'));
  cluster = await makeLocalCluster({
    nodes: 3,
    directory: null,
    args: ['--log-level', 'error', ...ELECTION_ARGS],
    events: { onLine: () => undefined, onExit: () => undefined },
  });
  await heal(cluster.nodes, NEVER);
});

after(async () => {
  await cluster[Symbol.asyncDispose]();
  await rm(directory, { recursive: true, force: true });
});

async function shell(args: readonly string[], stdin = ''): Promise<Ended> {
  return runProgram(['shell', cluster.urls.join(','), ...args], stdin);
}

async function file(name: string, text: string): Promise<string> {
  const path = join(directory, name);
  await writeFile(path, text);
  return path;
}

async function rowsOf(sql: string): Promise<string> {
  const args = ['--level', 'linearizable', '--mode', 'csv', '--command', sql];
  const { stdout, stderr } = await shell(args);
  assert.equal(stderr, '');
  return stdout;
}

test('shell --file loads thousands of multi-line statements', async () => {
  const inserts = Array.from(
    { length: 5000 },
    (_, id) => `INSERT INTO big VALUES (${id},\n  'a;b -- ''${id}''\n;');\n`,
  );
  const script = `CREATE TABLE big (id INTEGER PRIMARY KEY, name TEXT);\n${inserts.join('')}`;
  const { code, stderr } = await shell(['--file', await file('big.sql', script)]);
  assert.match(stderr, /^5001 statements in \d+\.\d\d s\n$/);
  assert.equal(code, 0);
  assert.equal(
    await rowsOf('SELECT count(*), sum(id) FROM big'),
    'count(*),sum(id)\n5000,12497500\n',
  );
});

test('shell --file loads the output of the sqlite3 .dump command', async () => {
  const dump = [
    'PRAGMA foreign_keys=OFF;',
    'BEGIN TRANSACTION;',
    'CREATE TABLE dumped (id INTEGER PRIMARY KEY AUTOINCREMENT, name TEXT);',
    "INSERT INTO dumped VALUES (7, 'seven');",
    'CREATE INDEX dumped_name ON dumped (name);',
    'ANALYZE sqlite_schema;',
    "INSERT INTO sqlite_stat1 VALUES ('dumped','dumped_name','1 1');",
    'DELETE FROM sqlite_sequence;',
    "INSERT INTO sqlite_sequence VALUES ('dumped',7);",
    'COMMIT;',
  ];
  const { code, stderr } = await shell(['--file', await file('dump.sql', dump.join('\n'))]);
  assert.match(stderr, /statements in/);
  assert.equal(code, 0);
  assert.equal(await rowsOf('SELECT * FROM dumped'), 'id,name\n7,seven\n');
});

test('shell --file stops at the first error with everything before it applied', async () => {
  const script = [
    'CREATE TABLE broken (id);',
    'INSERT INTO broken VALUES (1);',
    '',
    'INSERT',
    '  INTO nowhere VALUES (2);',
    'INSERT INTO broken VALUES (3);',
  ].join('\n');
  const { code, stderr } = await shell(['--file', await file('broken.sql', script)]);
  assert.equal(code, 1);
  assert.match(stderr, /^quorlite: Cannot run .*broken\.sql:4: no such table: nowhere\n$/);
  assert.equal(await rowsOf('SELECT id FROM broken'), 'id\n1\n');
});

test('shell reads standard input, and hides internal tables', async () => {
  const script = 'CREATE TABLE shown (id);\n.tables\n.schema shown\n.leader\n';
  const { code, stdout, stderr } = await shell([], script);
  assert.equal(stderr, '');
  assert.equal(code, 0);
  assert.match(stdout, /^shown$/m);
  assert.match(stdout, /^CREATE TABLE shown \(id\);$/m);
  assert.match(stdout, /^n[123] http:\/\/127\.0\.0\.1:\d+$/m);
  assert.doesNotMatch(stdout, /__quorlite_/);
});

test('the shell tries a transaction that ends with ROLLBACK, and commits nothing', async () => {
  const count = 'SELECT count(*) FROM tried;';
  const path = await file('change.sql', 'DELETE FROM tried WHERE a = 1;');
  const script = `.bail off
CREATE TABLE tried (a UNIQUE); INSERT INTO tried VALUES (1), (2), (3);
BEGIN; DELETE FROM tried; ${count} ROLLBACK;
SAVEPOINT a; DELETE FROM tried WHERE a > 1; SAVEPOINT b; DELETE FROM tried; ROLLBACK TO b;
RELEASE b; ${count} ROLLBACK;
BEGIN;\n.read ${path}\n${count} ROLLBACK;
BEGIN; ${count} INSERT OR ROLLBACK INTO tried VALUES (1); DELETE FROM tried; ROLLBACK;
BEGIN; SELECT 4; ROLLBACK;
BEGIN DELETE FROM tried; COMMIT;
CREATE TEMP TABLE k AS SELECT 5 AS a; BEGIN; INSERT INTO tried SELECT a FROM k;
SELECT max(a) FROM tried; ROLLBACK;
BEGIN;\n.restore ${path}\nROLLBACK;`;
  const { stdout, stderr } = await shell(['--mode', 'list'], script);
  assert.equal(stdout, '0\n1\n2\n3\n4\n5\n');
  assert.match(stderr, /^Error: UNIQUE.*line 9 was.*near "DELETE".*end the transaction first\n$/s);
  assert.equal(await rowsOf('SELECT a FROM tried'), 'a\n1\n2\n3\n');
});

test('the shell marks the place of an error, in the text that the user wrote', async () => {
  const script = ".bail off\nSELECT 1; UPDATE;\n.bail on\nSELECT\n\t'漢', nope;";
  assert.deepEqual((await shell([], script)).stderr.split('\n'), [
    'Error: near ";": syntax error',
    '  UPDATE;',
    '        ^--- error here',
    'quorlite: Cannot run stdin:4: no such column: nope',
    "   '漢', nope;",
    '         ^--- error here, on line 5',
    '',
  ]);
  assert.match((await shell([], '.eqp on\nSELECT nope;')).stderr, /\n {2}SELECT nope;\n {9}\^/);
});

test('every node passes on the place of an error, to the clients that ask for it', async () => {
  const place = { offset: 10, line: 2, column: 1 };
  const sql = 'SELECT 1,\nnope';
  for (const url of cluster.urls) {
    await using db = connect({ nodes: [url], discover: false });
    await assert.rejects(db.query(sql), { message: 'no such column: nope', place });
    await assert.rejects(
      db.transaction((tx) => tx.execute(sql)),
      { place },
    );
    await assert.rejects(Array.fromAsync(db.stream(sql)), { place });
    const body = JSON.stringify({ requests: [{ type: 'execute', stmt: { sql } }] });
    const answer = await fetch(`${url}/v3/pipeline`, { method: 'POST', body });
    assert.match(await answer.text(), /"extended_code":"SQLITE_ERROR"\}/);
  }
});

test('the shell prints a whole REAL with a fraction in tables and JSON', async () => {
  const modes = ['table', 'box', 'column', 'markdown', 'line', 'json'];
  const script = modes.map((mode) => `.mode ${mode}\n.headers off\nSELECT 1e3 a, 1000 b;\n`);
  const { stdout } = await shell([], script.join(''));
  assert.deepEqual(
    stdout.match(/[\d.]+/g),
    modes.flatMap(() => ['1000.0', '1000']),
  );
});

test('shell fails over when the leader is killed', async () => {
  const { stdout: leader } = await shell(['--command', '.leader']);
  const node = cluster.nodes.find(({ spec }) => leader.startsWith(`${spec.id} `));
  assert.notEqual(node, undefined);
  await node?.kill();
  const { code, stderr } = await shell(['--command', 'CREATE TABLE after_death (id)']);
  assert.equal(stderr, '');
  assert.equal(code, 0);
  await heal(cluster.nodes, NEVER);
});

/** Runs a CLI command with `--url` set to the test cluster. */
async function command(args: readonly string[], stdin = ''): Promise<Ended> {
  return runProgram([...args, '--url', cluster.urls.join(',')], stdin);
}

test('quorlite database creates, lists, renames, forks and drops databases', async () => {
  const done = { code: 0, stdout: '', stderr: '' };
  assert.deepEqual(await command(['database', 'create', 'shop']), done);
  assert.deepEqual(await command(['database', 'rename', 'shop', 'store']), done);
  await shell(['--db', 'store', '--command', 'CREATE TABLE t (x)']);
  assert.deepEqual(await command(['database', 'fork', 'store', 'copy']), done);
  assert.equal((await shell(['--db', 'copy', '--command', '.tables'])).stdout, 't\n');
  assert.equal((await command(['database', 'list'])).stdout, 'copy\nmain\nstore\n');
  const { code, stderr } = await command(['database', 'drop', 'copy']);
  assert.equal(code, 1);
  assert.match(stderr, /^quorlite: Cannot drop copy: not confirmed; use --yes/);
  assert.deepEqual(await command(['database', 'drop', 'copy', '--yes']), done);
  assert.deepEqual(await command(['database', 'drop', 'store', '--yes']), done);
  assert.equal((await command(['database', 'list'])).stdout, 'main\n');
});

test('load accepts a backup or SQL, and --db selects the database', async () => {
  const sql = 'CREATE TABLE loaded AS SELECT 7 AS x;\n';
  const { stderr: unknown } = await command(['load', '--db', 'loaded'], sql);
  assert.match(
    unknown,
    /there is no database "loaded"; existing databases: main\. To create it, add --create\n$/,
  );
  assert.equal((await command(['load', '--db', 'loaded', '--create'], sql)).stderr, '');
  assert.match((await command(['load', '--db', 'loaded'], sql)).stderr, /--db NEW --create\n$/);
  const saved = join(directory, 'loaded.db');
  assert.equal((await command(['backup', '--db', 'loaded', saved])).code, 0);
  assert.equal(statSync(saved).mode & 0o777, 0o600);
  await shell(['--db', 'loaded', '--command', 'DROP TABLE loaded']);
  const { code, stderr } = await command(['load', '--db', 'loaded', saved]);
  assert.match(stderr, /^0\.\d MB in \d+\.\d\d s\n$/);
  assert.equal(code, 0);
  const select = ['--mode', 'csv', '--command', 'SELECT x FROM loaded'];
  assert.equal((await shell(['--db', 'loaded', ...select])).stdout, 'x\n7\n');
  assert.match((await shell(select)).stderr, /no such table: loaded/);
  const { stdout } = await runProgram(['verify', '--db', 'loaded', cluster.urls[0] ?? '']);
  assert.match(stdout, /All nodes hold the same data\.\n$/);
  await command(['database', 'drop', 'loaded', '--yes']);
});

test('load reports an error in a file and applies none of the file', async () => {
  const path = await file('wrong.sql', 'CREATE TABLE half (x);\nINSERT INTO nowhere VALUES (1);');
  const { code, stderr } = await command(['load', path]);
  assert.equal(code, 1);
  assert.match(stderr, /^quorlite: Cannot load the script: line 2: no such table: nowhere\n$/);
  assert.doesNotMatch((await shell(['--command', '.tables'])).stdout, /half/);
  const missing = await command(['load', join(directory, 'missing.db')]);
  assert.match(missing.stderr, /^quorlite: Cannot read .*missing\.db: ENOENT/);
});

test('load fails if the file or the standard input is empty', async () => {
  const path = await file('empty.db', '');
  const stderr = 'quorlite: Cannot load the script: the file is empty, or has no statements\n';
  assert.deepEqual(await command(['load', path]), { code: 1, stdout: '', stderr });
  assert.deepEqual(await command(['load']), { code: 1, stdout: '', stderr });
});

test('the shell switches databases and loads files into the current one', async () => {
  await command(['database', 'create', 'shop']);
  const path = await file('goods.sql', "CREATE TABLE goods AS SELECT 'tea' AS name;");
  const lines = ['.databases', '.use shop', `.restore ${path}`, 'SELECT name FROM goods;'];
  const { stdout, code } = await shell(['--mode', 'csv'], [...lines, '.use main', ''].join('\n'));
  assert.equal(stdout, 'main\nshop\nDatabase restored successfully.\nname\ntea\n');
  assert.equal(code, 0);
  const { stderr } = await shell([], '.use store\n');
  assert.match(stderr, /there is no database "store"; existing databases: main, shop\n$/);
  await command(['database', 'drop', 'shop', '--yes']);
});

test('verify reports that all nodes have the same data', async () => {
  const { code, stdout } = await runProgram(['verify', cluster.urls[0] ?? '']);
  assert.match(stdout, /All nodes hold the same data\.\n$/);
  assert.equal(code, 0);
});

test("quorlite rqlite reads lines like rqlite's shell, and continues after errors", async () => {
  const lines = [
    'CREATE TABLE moved (id INTEGER PRIMARY KEY, name TEXT)',
    "INSERT INTO moved (name) VALUES ('a'), ('b')",
    'SELECT * FROM nowhere',
    `.read ${await file('lines.sql', "INSERT INTO moved VALUES (7, 'c')\n-- no more\n")}`,
    '.remove',
    '.mode csv',
    'SELECT id, NULL FROM moved',
    '.schema',
  ];
  const { port } = new URL(cluster.urls[1] ?? '');
  const { code, stdout, stderr } = await runProgram(['rqlite', `-p=${port}`], lines.join('\n'));
  assert.deepEqual([code, stderr], [0, '']);
  const [greeting, hint, connected, ...answers] = stdout.split('\n');
  assert.match(`${greeting}${hint}`, /^Welcome to the rqlite CLI.*\.help/);
  assert.match(
    connected ?? '',
    new RegExp(`^Connected to http://127.0.0.1:${port} running version`),
  );
  assert.deepEqual(answers.slice(0, 9), [
    '0 row affected',
    '2 rows affected',
    'Error: no such table: nowhere',
    '1 row affected',
    'ERR! Cannot run .remove: specify a node id',
    'id,NULL',
    '1,NULL',
    '2,NULL',
    '7,NULL',
  ]);
  assert.ok(answers.includes('"CREATE TABLE moved (id INTEGER PRIMARY KEY, name TEXT)"'));
  const nobody = await runProgram(['rqlite', '-H', '127.0.0.1', '-p', '1'], '.tables');
  assert.equal(nobody.code, 1);
  assert.match(nobody.stdout, /^ERR! Unable to connect to rqlited at http:.* - is it running\? /);
});

test('long output is not truncated when the reader is slow', async () => {
  const { code, stdout } = await shell([
    '--mode',
    'list',
    '--command',
    'SELECT hex(zeroblob(4e6))',
  ]);
  assert.deepEqual([code, stdout.length], [0, 8_000_001]);
});

test('quorlite import reads files and pipes, and .import joins a transaction', async () => {
  const csv = 'Prices\n\nzip;price;id\n007;1,5;9007199254740993\n';
  const packed = join(directory, 'prices.csv.gz');
  await writeFile(packed, gzipSync(csv));
  const url = ['--url', cluster.urls.join(',')];
  const first = await runProgram(['import', packed, 'price', ...url], '');
  assert.match(first.stderr, /^Note: The header is on line 3/);
  assert.match(first.stdout, /"zip" TEXT, "price" REAL, "id" INTEGER\)\n1 row imported\n$/);
  const second = await runProgram(['import', '-', 'price', ...url], '{"zip":"a\\u0000","price":2}');
  assert.equal(second.code, 0, second.stderr);
  const script = `BEGIN;\n.import ${packed} price\nROLLBACK;\n.mode quote\nSELECT * FROM price;\n`;
  assert.equal(
    (await shell([], script)).stdout,
    "1 row imported\n'007',1.5,9007199254740993\nunistr('a\\u0000'),2.0,NULL\n",
  );
});

test('.import blames no line for a deferred foreign key', async () => {
  const { stderr } = await shell(
    [],
    `PRAGMA foreign_keys = ON;
CREATE TABLE tree (id INTEGER PRIMARY KEY, up REFERENCES tree DEFERRABLE INITIALLY DEFERRED);
.import ${await file('tree.csv', 'id,up\n1,9\n2,1\n')} tree\n`,
  );
  assert.match(stderr, /tree.csv: FOREIGN KEY constraint failed. Nothing was imported/);
});

test('a temporary table and query_only protect stored rows from later commands', async () => {
  await shell(['--command', 'CREATE TABLE guarded AS SELECT 1 AS a']);
  const remove = 'DELETE FROM guarded;';
  const csv = await file('guarded.csv', '2\n');
  const restore = `.restore ${await file('guarded.sql', remove)}`;
  const hide = 'CREATE TEMP TABLE guarded (a);\n.tables';
  for (const [script, error] of [
    [`${hide}\n${remove}\n.import ${csv} guarded`, /^$/],
    [`${hide}\n${restore}`, /does not see the temporary table "guarded"/],
    [`CREATE TEMP TRIGGER r DELETE ON guarded BEGIN SELECT 1; END;\n${restore}`, /trigger "r"/],
    [`PRAGMA query_only = ON;\n.import ${csv} guarded`, /query_only/],
    [`PRAGMA query_only = ON;\n${restore}`, /query_only/],
  ] as const)
    assert.match((await shell([], `${script}\n`)).stderr, error);
  assert.match(await rowsOf('SELECT sum(a) FROM guarded'), /^1\s*$/m);
});

test('a transaction that needs a load leaves its temporary objects to the session', async () => {
  await shell(['--command', 'CREATE TABLE shielded AS SELECT 1 AS a; ANALYZE']);
  const onlyInLoads = 'CREATE TABLE IF NOT EXISTS sqlite_stat1 (tbl, idx, stat)';
  const hide = 'CREATE TEMP TABLE shielded (a)';
  for (const sql of [
    hide,
    'CREATE TEMP TRIGGER r UPDATE ON shielded BEGIN SELECT RAISE(IGNORE); END',
    `${hide}; SAVEPOINT s; DROP TABLE shielded; ROLLBACK TO s`,
    'CREATE TEMP TABLE t (a); ALTER TABLE t RENAME TO shielded; DROP TABLE IF EXISTS t',
    `${hide}; DROP TABLE shielded`,
  ]) {
    const script = `BEGIN; ${onlyInLoads}; ${sql}; COMMIT; UPDATE shielded SET a = a + 1;\n`;
    assert.equal((await shell([], script)).stderr, '', sql);
  }
  assert.match(await rowsOf('SELECT a FROM shielded'), /^2\s*$/m);
});
