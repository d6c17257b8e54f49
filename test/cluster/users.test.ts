// Tier: long

import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempDisposableSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { type IncomingMessage, request as httpRequest } from 'node:http';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { promisify } from 'node:util';

import { WebSocket } from 'ws';

import { heal } from '../../src/cli/demo/killer.ts';
import { type LocalCluster, makeLocalCluster } from '../../src/cli/local-cluster.ts';
import { connect } from '../../src/sdk/remote/index.ts';
import { ELECTION_ARGS, until } from './nodes.ts';
import { MAIN, Program, runProgram } from './program.ts';
import { missingTmux, Terminal } from './terminal.ts';

/** Sends a request to a node. `as` holds the credentials: `NAME:PASSWORD`, a token, or null. */
type Ask = (
  as: string | null,
  request: string,
  body?: unknown,
) => Promise<{ readonly status: number; readonly text: string }>;

/** Calls `run` with a new, empty node. */
async function withNode(
  run: (ask: Ask, base: string) => Promise<void>,
  ...flags: string[]
): Promise<void> {
  const directory = mkdtempSync(join(tmpdir(), 'quorlite-users-'));
  const free = '127.0.0.1:0';
  const args = ['serve', '--data', directory, '--http', free, '--peer', free, ...flags];
  try {
    await using program = new Program([...args, '--transaction-idle', '50s']);
    const [, base = ''] = await program.prints(/serves (http:\/\/\S+)/);
    await run(async (as, request, body) => {
      const [method = '', path = ''] = request.split(' ');
      const basic = `Basic ${Buffer.from(as ?? '').toString('base64')}`;
      const authorization = as?.includes(':') === true ? basic : `Bearer ${as}`;
      const response = await fetch(base + path, {
        method,
        headers: {
          'content-type': 'application/json',
          ...(as === null ? {} : { authorization }),
        },
        ...(body === undefined ? {} : { body: JSON.stringify(body) }),
      });
      return { status: response.status, text: await response.text() };
    }, base);
  } finally {
    rmSync(directory, { recursive: true, force: true });
  }
}

test('user add announces no first user to a cluster that has a file of users', async () => {
  using folder = mkdtempDisposableSync(join(tmpdir(), 'quorlite-auth-'));
  const file = join(folder.path, 'users.json');
  writeFileSync(file, '[{"username":"admin","password":"x","perms":["all"]}]');
  const add = async (_ask: Ask, base: string): Promise<void> => {
    const words = ['user', 'add', 'ann', '--password=none', '--user=admin:x', `--url=${base}`];
    assert.equal((await runProgram(words)).stdout, 'ann cannot log in\n  nothing is allowed\n');
  };
  await withNode(add, `--auth=${file}`, '--cluster-secret=the secret of this test');
});

test('authentication is required as soon as the first user is created', async () => {
  await withNode(async (ask) => {
    const setUp = [
      'CREATE TABLE city(name)',
      'CREATE TABLE secret(word)',
      "INSERT INTO secret VALUES ('xyzzy')",
      "INSERT INTO city VALUES ('Oslo')",
    ];
    assert.equal((await ask(null, 'POST /db/execute', setUp)).status, 200);
    const alone = await ask(null, 'PUT /users/ann', { password: 'a', perms: ['query'] });
    assert.match(alone.text, /no administrator would remain: first add a user/);
    const root = { password: 'r', perms: ['all'] };
    assert.equal((await ask(null, 'PUT /users/root', root)).status, 200);
    for (const request of ['GET /status', 'GET /users', 'GET /db/query?q=SELECT+1'])
      assert.equal((await ask(null, request)).status, 401, request);
    const reader = { password: 'a', databases: { main: { tables: { city: ['query'] } } } };
    const made = await ask('root:r', 'PUT /users/ann', reader);
    assert.deepEqual(JSON.parse(made.text), {
      username: 'ann',
      perms: [],
      databases: { main: { perms: [], tables: { city: ['query'] } } },
      hasPassword: true,
      tokens: [],
    });
    const { token } = JSON.parse((await ask('root:r', 'POST /users/ann/tokens/app')).text) as {
      token: string;
    };
    for (const as of ['ann:a', token]) await readsOneTable(ask, as);
    await ask('root:r', 'DELETE /users/ann/tokens/app');
    assert.equal((await ask(token, 'GET /db/query?q=SELECT+1')).status, 401);
    const last = await ask('root:r', 'DELETE /users/root');
    assert.match(last.text, /no administrator would remain/);
    assert.equal((await ask('root:r', 'DELETE /users/ann')).status, 200);
    assert.equal((await ask('ann:a', 'GET /db/query?q=SELECT+1')).status, 401);
  });
});

test('a write request does not reveal whether a forbidden table exists', async () => {
  await withNode(async (ask) => {
    await ask(null, 'POST /db/execute', ['CREATE TABLE city(name)', 'CREATE TABLE secret(word)']);
    await ask(null, 'PUT /users/root', { password: 'r', perms: ['all'] });
    const tables = { city: ['query', 'execute'] };
    await ask('root:r', 'PUT /users/ann', { password: 'a', databases: { main: { tables } } });
    const saidOf = async (table: string): Promise<string> => {
      const sql = `SELECT 1 FROM ${table}`;
      const { text } = await ask('ann:a', 'POST /db/request?raft_index&error_codes', [sql]);
      return text.replace(/"raft_index":\d+/, '"raft_index":N');
    };
    assert.match(await saidOf('secret'), /no such table, column or function/);
    assert.equal(await saidOf('secret'), await saidOf('nope'));
    assert.equal(await saidOf('city'), '{"results":[{"columns":["1"],"types":[""]}]}');
  });
});

test('a user who may not list databases cannot learn their names', async () => {
  await withNode(async (ask, base) => {
    await ask(null, 'PUT /databases/payroll');
    await ask(null, 'PUT /users/root', { password: 'r', perms: ['all'] });
    await ask('root:r', 'PUT /users/ann', { password: 'a', databases: { old: ['query'] } });
    for (const path of ['/', '/healthz', '/v2', '/version'])
      assert.equal((await ask(null, `GET ${path}?db=nope`)).status, 200, path);
    const old = await ask('ann:a', 'GET /db/query?q=SELECT+1&db=old');
    assert.equal(old.text, 'there is no database "old"\n');
    const all = await ask('root:r', 'GET /db/query?q=SELECT+1&db=old');
    assert.equal(all.text, 'there is no database "old"; existing databases: main, payroll\n');
    const [unknown, known] = [await openStream(base, 'nope'), await openStream(base, 'payroll')];
    assert.equal(unknown, known.replace('payroll', 'nope'));
    assert.match(unknown, /UNAUTHORIZED/);
    assert.match(await openStream(base, 'old', 'ann:a'), /^Unexpected server response: 404$/);
  });
});

test("a restricted user's transactions are limited, and end when rights are revoked", async () => {
  await withNode(async (ask) => {
    await ask(null, 'POST /db/execute', ['CREATE TABLE city(name)', 'CREATE TABLE draft(word)']);
    await ask(null, 'PUT /users/root', { password: 'r', perms: ['all'] });
    const reader = (table: string): object => ({
      password: 'a',
      databases: { main: { tables: { [table]: ['query'] } } },
    });
    await ask('root:r', 'PUT /users/ann', reader('city'));
    const said: Awaited<ReturnType<typeof runAs>>[] = [];
    const count = 'SELECT count(*) FROM city';
    while (said.at(-1)?.baton !== null && said.length < 65)
      said.push(await runAs(ask, 'ann:a', null, 'BEGIN READONLY', count));
    assert.match(said.at(-1)?.text ?? '', /Cannot start a read transaction/);
    assert.equal((await ask('root:r', 'GET /db/backup')).status, 200);
    const { baton } = await runAs(ask, 'root:r', null, 'BEGIN READONLY', count);
    await ask('root:r', 'POST /users/ann', reader('draft'));
    const old = await runAs(ask, 'ann:a', said[0]?.baton ?? null, 'SELECT * FROM draft');
    assert.match(old.text, /Cannot continue the transaction: .* permissions/);
    assert.doesNotMatch((await runAs(ask, 'root:r', baton, count, 'COMMIT')).text, /"error"/);
  });
});

test('a read-only user cannot write by tampering with a Hrana baton', async () => {
  await withNode(async (ask) => {
    await ask(null, 'POST /db/execute', ['CREATE TABLE city (name TEXT)']);
    await ask(null, 'PUT /users/root', { password: 'r', perms: ['all'] });
    await ask('root:r', 'PUT /users/ann', { password: 'a', perms: ['query'] });
    const begun = await runAs(ask, 'ann:a', null, 'BEGIN', 'SELECT * FROM city');
    const said = Buffer.from(begun.baton ?? '', 'base64url').toString();
    // The first letter of a transaction's name says that it only reads.
    const changed = said.replace('"name":"r', '"name":"w');
    assert.notEqual(changed, said);
    const baton = Buffer.from(changed).toString('base64url');
    const insert = "INSERT INTO city VALUES ('Oslo')";
    const written = await runAs(ask, 'ann:a', baton, insert, 'COMMIT');
    assert.match(written.text, /SQLITE_READONLY/);
    const { text } = await ask('root:r', 'GET /db/query?q=SELECT+count(*)+FROM+city');
    assert.match(text, /"values":\[\[0\]\]/);
  });
});

/**
 * Sends statements over Hrana, libSQL's protocol. `baton` is the session token from the previous
 * response, or null to start a new session.
 */
async function runAs(
  ask: Ask,
  as: string,
  baton: string | null,
  ...texts: readonly string[]
): Promise<{ readonly text: string; readonly baton: string | null }> {
  const requests = texts.map((sql) => ({ type: 'execute', stmt: { sql } }));
  const { text, status } = await ask(as, 'POST /v2/pipeline', { baton, requests });
  return {
    text,
    baton: status === 200 ? (JSON.parse(text) as { baton: string | null }).baton : null,
  };
}

/** Opens a stream over WebSocket. Returns the server's response or the connection error. */
async function openStream(base: string, database: string, as?: string): Promise<string> {
  const options = as === undefined ? {} : { auth: as };
  const socket = new WebSocket(`${base}/?db=${database}`.replace('http', 'ws'), 'hrana3', options);
  try {
    await once(socket, 'open');
    const request = { type: 'open_stream', stream_id: 1 };
    socket.send(JSON.stringify({ type: 'request', request_id: 1, request }));
    const [said] = (await once(socket, 'message')) as [Buffer];
    return said.toString();
  } catch (error) {
    return (error as Error).message;
  } finally {
    socket.terminate();
  }
}

async function readsOneTable(ask: Ask, as: string): Promise<void> {
  const said: string[] = [];
  const get = async (request: string, body?: unknown): Promise<string> => {
    const { status, text } = await ask(as, request, body);
    said.push(text);
    return `${status} ${text}`;
  };
  const pipeline = (sql: string): object => ({
    requests: [{ type: 'execute', stmt: { sql } }, { type: 'close' }],
  });
  assert.match(await get('GET /db/query?q=SELECT+name+FROM+city'), /^200 .*Oslo/);
  assert.match(await get('POST /v2/pipeline', pipeline('SELECT name FROM city')), /^200 .*Oslo/);
  for (const sql of ['SELECT * FROM secret', 'SELECT sql FROM sqlite_schema', 'DELETE FROM city']) {
    assert.match(await get('POST /db/query', [sql]), /^200 .*"error":/, sql);
    assert.match(await get('POST /db/query?level=strong', [sql]), /^200 .*"error":/, sql);
    assert.match(await get('POST /v2/pipeline', pipeline(sql)), /^200 .*"error":/, sql);
  }
  const refused = [
    'POST /db/execute',
    'POST /db/request',
    'POST /db/execute?queue',
    'GET /db/backup',
    'GET /dump',
    'GET /dump?tables=city',
    'GET /db/changes',
    'POST /db/load',
    'GET /status',
    'GET /nodes',
    'GET /users',
    'PUT /users/ann',
    'GET /databases',
    'PUT /databases/mine',
    'GET /db/query?q=SELECT+1&db=other',
    'GET /dev/other/db/query?q=SELECT+1',
  ];
  for (const request of refused) {
    const body = request.startsWith('GET') ? undefined : ['SELECT * FROM secret'];
    assert.match(await get(request, body), /^401 /, request);
  }
  assert.doesNotMatch(said.join(), /xyzzy|secret/);
}

/** Starts a new, empty cluster. */
async function startCluster(nodes: number, more: readonly string[] = []): Promise<LocalCluster> {
  const events = { onLine: () => undefined, onExit: () => undefined };
  const args = ['--log-level', 'error', ...more];
  const cluster = await makeLocalCluster({ nodes, directory: null, args, events });
  await heal(cluster.nodes, new AbortController().signal);
  return cluster;
}

test('restarted nodes reject unauthorized clients, with or without a quorum', async () => {
  await using cluster = await startCluster(3);
  const [first = ''] = cluster.urls;
  // Use only the first node, so that it has stored the new user by the time it is killed.
  await using anonymous = connect({ nodes: [first], discover: false });
  await anonymous.batch(['CREATE TABLE secret (word TEXT)', "INSERT INTO secret VALUES ('xyzzy')"]);
  assert.equal((await fetch(`${first}/readyz?sync`)).status, 200);
  // A node restarted without its peers can serve only what is in its database file. Take a
  // snapshot, which writes the new row to that file.
  await fetch(`${first}/snapshot`, { method: 'POST' });
  await anonymous.users.add('root', { password: 'r', perms: ['all'] });
  const read = '/db/query?level=none&q=SELECT+word+FROM+secret';
  const catalog = join(cluster.directory, 'n1', 'databases', '0', 'main.db');
  for (const how of ['alone', 'together', 'without its catalog'] as const) {
    await Promise.all(cluster.nodes.map((node) => node.kill()));
    if (how === 'without its catalog') rmSync(catalog);
    for (const node of how === 'alone' ? cluster.nodes.slice(0, 1) : cluster.nodes) node.start();
    const requests = [read, '/databases', '/users', '/db/query?q=SELECT+1&db=nope'];
    const answers = await Promise.all(requests.map((request) => askUntilReady(first + request)));
    assert.deepEqual(
      answers.map(({ status }) => status),
      [401, 401, 401, 401],
      how,
    );
    const headers = { authorization: `Basic ${Buffer.from('root:r').toString('base64')}` };
    assert.match(await (await fetch(first + read, { headers })).text(), /xyzzy/);
  }
});

test('a request to a node that has not joined yet gets no rights in the cluster', async () => {
  const secret = ['--cluster-secret', 'correct-horse-battery-staple'];
  await using cluster = await startCluster(1, secret);
  const [first = ''] = cluster.urls;
  await using anonymous = connect({ nodes: [first] });
  await anonymous.users.add('root', { password: 'r', perms: ['all'] });
  const [node] = cluster.nodes;
  assert.ok(node !== undefined);
  await node.kill();
  const where = ['--data', join(cluster.directory, 'late'), '--join', node.spec.peer];
  const free = ['--http', '127.0.0.1:0', '--peer', '127.0.0.1:0'];
  await using late = new Program(['serve', ...where, ...free, ...secret]);
  const [, base = ''] = await late.prints(/serves (http:\/\/\S+)/);
  const request = httpRequest(`${base}/users/eve`, { method: 'PUT' });
  const answered = once(request, 'response') as Promise<[IncomingMessage]>;
  // Ignore write errors: the server may respond before it has read the whole body.
  request.on('error', () => undefined);
  request.write('{"password":"e",');
  assert.equal((await fetch(`${base}/status`)).status, 200);
  node.start();
  assert.equal((await askUntilReady(`${base}/users`)).status, 401);
  request.end('"perms":["all"]}');
  const [response] = await answered;
  assert.equal(response.resume().statusCode, 503);
  await using root = connect({ nodes: [first], user: 'root', password: 'r' });
  assert.deepEqual(
    (await root.users.list()).map(({ username }) => username),
    ['root'],
  );
});

/** Polls `url` until the node has finished starting, and returns the response. */
async function askUntilReady(url: string): Promise<Response> {
  return await until('a node that is ready', async () => {
    const response = await fetch(url).catch(() => null);
    const text = (await response?.clone().text()) ?? 'store not ready';
    return text.includes('store not ready') ? null : response;
  });
}

test('quorlite user: the examples in users.md take effect on all nodes', async () => {
  await using cluster = await startCluster(3, ELECTION_ARGS);
  const [first = '', second = '', third = ''] = cluster.urls;
  await using anonymous = connect({ nodes: [first] });
  await anonymous.databases.create('shop');
  await anonymous.database('shop').execute`CREATE TABLE article (name TEXT)`;
  await anonymous.batch(['CREATE TABLE city (name TEXT)', 'CREATE TABLE secret (word TEXT)']);
  const page = readFileSync('docs/guide/users.md', 'utf8');
  const [, changes = '', listing = ''] = /```sh\n(echo .*?)```.*?```sh\n(.*?)```/s.exec(page) ?? [];
  const program = `'${process.execPath}' '${MAIN}' "$@" --url ${first}`;
  const script = `set -e; quorlite() { ${program}; }\n${changes}${listing}`;
  const { stdout } = await promisify(execFile)('sh', ['-c', script]);
  const [, token = '', list = ''] = /^(\S{43})\n(.*)/ms.exec(stdout) ?? [];
  assert.equal(
    list,
    'ann logs in with a password\n' +
      '  database shop: query, execute\n' +
      '  table city of main: query\n' +
      '  table country of main: query\n' +
      'app logs in with token server-1\n' +
      '  database shop: query, execute\n' +
      'root logs in with a password\n' +
      '  everywhere: all\n',
  );
  assert.match(stdout, /^root .*\n.*: all\nThis is the first user: from now on, all clients must/);
  // Wait until every node knows the new users. Listing the users forces a node to catch up.
  for (const url of cluster.urls) {
    await using root = connect({
      nodes: [url],
      discover: false,
      user: 'root',
      password: 'correct-horse',
    });
    await root.users.list();
  }
  await assert.rejects(anonymous.query`SELECT 1`, { code: 'unauthorized' });
  await using ann = connect({ nodes: [second], user: 'ann', password: 'correct-horse' });
  await using app = connect({ nodes: [third], token });
  for (const db of [ann, app])
    await db.database('shop').execute`INSERT INTO article VALUES ('lamp')`;
  assert.deepEqual(await ann.query`SELECT name FROM city`, []);
  await assert.rejects(ann.query`SELECT word FROM secret`, { code: 'sql' });
  await assert.rejects(app.query`SELECT name FROM city`, { code: 'unauthorized' });
});

test('quorlite user: invalid changes are rejected and have no effect', async () => {
  await using cluster = await startCluster(1);
  const user = async (line: string, stdin = ''): Promise<string> => {
    const ended = await runProgram(
      ['user', ...line.split(' '), '--url', cluster.urls[0] ?? ''],
      stdin,
    );
    return `${ended.code} ${ended.stderr}${ended.stdout}`;
  };
  assert.match(await user('add ann --allow query', 'a\n'), /^1 .*no administrator would remain/);
  assert.match(await user('add root --allow all'), /^1 .*: standard input is empty/);
  assert.match(await user('add root --allow all', 'r:t\r\n'), /^0 root logs in with a password\n/);
  assert.match(await user('list'), /^1 .*needs the users permission/);
  assert.match(
    await user('list --user root'),
    /^1 .*password of root without a terminal: .*--user/,
  );
  const root = '--user root:r:t';
  assert.match(await user(`add root ${root}`, 'other'), /^1 .*the user root already exists/);
  assert.match(await user(`set root --allow none ${root}`), /^1 .*no administrator would remain/);
  assert.match(await user(`remove app ${root}`), /^1 .*stores no user named app/);
});

const missing = await missingTmux();
/** Without tmux the tests are skipped, except in CI, where they fail. */
const skip = missing ?? false;

test('quorlite user: passwords typed in a terminal are not echoed', { skip }, async () => {
  await using cluster = await startCluster(1);
  const [url = ''] = cluster.urls;
  const add = async (password: string, repeated: string): Promise<string> => {
    const args = ['user', 'add', 'root', '--allow', 'all', '--url', url];
    await using terminal = await Terminal.start(args);
    await terminal.shows('New password of root:');
    await terminal.type(password, 'Enter');
    await terminal.shows('Once more:');
    await terminal.type(repeated, 'Enter');
    await terminal.ended();
    return await terminal.screen();
  };
  assert.match(await add('s3cret', 's3cred'), /: the passwords do not match$/m);
  const screen = await add('s3cret', 's3cret');
  assert.doesNotMatch(screen, /s3cret/);
  assert.match(screen, /^Once more:\nroot logs in with a password\n/m);
  await using terminal = await Terminal.start(['user', 'list', '--url', url, '--user', 'root']);
  await terminal.shows('Password of root:');
  await terminal.type('s3cret', 'Enter');
  assert.equal(await terminal.ended(), 0);
  assert.match(await terminal.screen(), /^root logs in with a password\n/m);
});
