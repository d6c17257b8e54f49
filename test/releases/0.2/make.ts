// Writes the missing files of data/ with the real release 0.2:
//
//   node test/releases/0.2/make.ts

import assert from 'node:assert/strict';
import * as fs from 'node:fs';
import { join } from 'node:path';

import { makeData } from '../data.ts';
import { address, type Site } from '../site.ts';
import * as setup from './setup.ts';

const { VOTERS, WITNESS, REPLICA, PASSWORD, contentOf, onFile, write } = setup;

/** What the tests expect of the cluster. */
export interface Cluster {
  readonly databases: readonly Listed[];
  readonly contents: Readonly<Record<string, unknown>>;
  readonly users: unknown;
  readonly tokens: { readonly valid: string; readonly revoked: string };
  readonly history: readonly setup.Transaction[];
  /** The log index of a backup that was taken after the first two transactions of `history`. */
  readonly backupIndex: string;
  readonly undelivered: readonly string[];
  readonly replies: readonly { key: string; sql: string; reply: unknown }[];
}

/** A database in `GET /databases`. */
export interface Listed {
  readonly name: string;
  readonly id: number;
  readonly settings: { readonly sinks: Record<string, { position?: string }> };
  readonly chain?: { readonly order: readonly string[] };
}

await makeData('0.2', { cluster, interrupted, stopped, sidecar, craq, resqlite });

/** Three voters, a witness and a replica with every kind of state, killed after a write. */
async function cluster(site: Site): Promise<Cluster> {
  for (const n of [...VOTERS, WITNESS, REPLICA]) setup.startNode(site, n);
  await site.ready(...VOTERS, WITNESS, REPLICA);
  const tokens = await addUsers(site);
  await addDatabases(site);
  const contents: Record<string, unknown> = { asleep: await contentOf(site, 1, 'asleep') };
  const replies: Cluster['replies'][number][] = [];
  const writeOnce = async (key: string): Promise<void> => {
    const sql = `INSERT INTO item (value) VALUES ('${key}') RETURNING id, random() % 1000000`;
    const reply = await site.json(1, 'POST /db/request', [sql], { 'Idempotency-Key': key });
    replies.push({ key, sql, reply });
  };
  const sinkPosition = async (): Promise<string | undefined> =>
    (await list(site)).find(({ name }) => name === 'main')?.settings.sinks['hook']?.position;

  let delivered: readonly string[];
  {
    using receiver = await setup.receive(site);
    const sinks = { hook: { url: `http://${address(setup.RECEIVER)}/`, retryMaxMs: 500 } };
    await site.json(1, 'POST /databases/main/settings', { changes: true, sinks });
    await write(site, 'main', "UPDATE item SET value = 'changed' WHERE id = 10");
    await writeOnce('before-the-checkpoint');
    delivered = await site.eventually(async () => {
      const ids = [...receiver.ids];
      assert.deepEqual([ids.length, await sinkPosition()], [2, ids[1]]);
      return ids;
    });
  }
  // A change of users also saves the catalog, and so the position of the sink.
  await site.json(1, 'DELETE /users/app/tokens/revoked');
  const backup = await site.fetch(1, 'GET /db/backup');
  await backup.arrayBuffer();
  await write(site, 'main', 'DELETE FROM item WHERE id = 11', 'CREATE INDEX late ON item (parent)');
  await site.ready(...VOTERS, REPLICA);
  await sleeping(site, 4);
  for (const n of [...VOTERS, REPLICA]) {
    for (const name of ['main', 'chain'].slice(0, n === REPLICA ? 1 : 2))
      await site.json(n, `POST /snapshot?db=${name}`);
  }

  await writeOnce('after-the-checkpoint');
  const awake = ['main', 'chain', 'renamed', 'forked', 'loaded'];
  for (const name of awake) {
    await write(site, name, "INSERT INTO item (value) VALUES ('last')");
    contents[name] = await contentOf(site, 1, name);
  }
  const history = await setup.changesOf(site, 1, '0');
  const undelivered = history.map(({ id }) => id).filter((id) => !delivered.includes(id));
  assert.deepEqual([undelivered.length, await sinkPosition()], [3, delivered[1]]);
  const [databases, users] = [await list(site), await site.json(1, 'GET /users')];
  await sleeping(site, 1);
  await site.kill();

  for (const { name, id } of databases.filter((listed) => listed.name in contents)) {
    for (const n of VOTERS) {
      const sql = "SELECT count(*) > 200, total(value = 'last') FROM item";
      assert.deepEqual(inCheckpoint(site, `n${n}/databases/${id}`, sql), [[1, 0]], name);
    }
  }
  const backupIndex = backup.headers.get('x-quorlite-index') ?? '';
  return { databases, contents, users, tokens, history, backupIndex, undelivered, replies };
}

async function addUsers(site: Site): Promise<Cluster['tokens']> {
  await site.json(1, 'PUT /users/root', { password: PASSWORD, perms: ['all'] });
  Object.assign(site.headers, setup.login('root'));
  const databases = { main: { tables: { item: ['query'] } } };
  await site.json(1, 'PUT /users/ann', { password: PASSWORD, databases });
  await site.json(1, 'PUT /users/app', { databases: { renamed: ['query'] } });
  const add = async (name: string): Promise<string> =>
    (await site.json<{ token: string }>(1, `POST /users/app/tokens/${name}`)).token;
  return { valid: await add('valid'), revoked: await add('revoked') };
}

async function addDatabases(site: Site): Promise<void> {
  const chain = { protocol: 'chain', chain: { order: ['n2', 'n3', 'n1'] } };
  const limits = { maxBytes: 1_000_000, statementTimeoutMs: 45_000, optimizeIntervalMs: 0 };
  const all = { main: {}, asleep: {}, chain, draft: limits, loaded: {}, dropped: {} };
  for (const [name, settings] of Object.entries(all)) await fill(site, name, settings);
  await site.json(1, 'POST /db/execute', ['PRAGMA foreign_keys = ON']);
  await site.json(1, 'POST /databases/draft/rename?to=renamed');
  await site.json(1, 'POST /databases/renamed/fork?to=forked');
  await write(site, 'forked', 'DELETE FROM item WHERE id BETWEEN 20 AND 30');
  const body = await (await site.fetch(1, 'GET /db/backup?db=dropped')).arrayBuffer();
  assert.ok((await site.fetch(1, 'POST /databases/loaded/load', { body })).ok);
  await site.json(1, 'DELETE /databases/dropped');

  const { connect } = await site.import<setup.Client>('quorlite/client');
  const { openKeyValue } = await site.import<setup.Craq>('quorlite/craq');
  await using db = connect({ nodes: [site.url(1)], ...setup.CLIENT });
  const objects = await openKeyValue(db, 'objects', { chains: 2, chain: chain.chain });
  for (const key of 'abcdefa') await objects.append(key, key);
  await objects.delete('f');
}

/** Three voters, killed during a load, a rename, a fork and a drop. */
async function interrupted(site: Site): Promise<unknown> {
  const nodes = VOTERS.map((n) => setup.startNode(site, n));
  await site.ready(...VOTERS);
  const contents: Record<string, unknown> = {};
  for (const name of ['main', 'loading', 'renaming', 'forking', 'dropping']) {
    await fill(site, name);
    contents[name] = await contentOf(site, 1, name);
  }
  const file = await (await site.fetch(1, 'GET /db/backup')).arrayBuffer();
  const before = await list(site);
  // A new copy waits five seconds for a node that is down. A drop waits for an open transaction.
  nodes[2]?.signal('SIGKILL');
  for (const { name } of before) await site.eventually(() => contentOf(site, 1, name));
  const requests = ['BEGIN', 'DELETE FROM item'].map((sql) => ({ type: 'execute', stmt: { sql } }));
  await site.json(1, 'POST /dev/dropping/v3/pipeline', { requests });
  const operations = Promise.allSettled([
    site.fetch(1, 'POST /databases/loading/load', { body: file }),
    site.fetch(1, 'POST /databases/renaming/rename?to=renamed'),
    site.fetch(1, 'POST /databases/forking/fork?to=forked'),
    site.fetch(1, 'DELETE /databases/dropping'),
  ]);
  await site.eventually(() => {
    const copies = fs.globSync('n[12]/databases/*/main.db', { cwd: site.directory });
    const newest = Math.max(...before.map(({ id }) => id));
    assert.equal(copies.filter((path) => Number(path.split('/')[2]) > newest).length, 2 * 3);
  });
  for (const name of ['loading', 'renaming', 'dropping']) {
    const refusal = await (await site.fetch(1, `DELETE /databases/${name}`)).text();
    assert.match(refusal, /already being loaded, renamed or dropped/);
  }
  assert.deepEqual(await list(site), before);
  await site.kill();
  assert.ok((await operations).every(({ status }) => status === 'rejected'));
  return contents;
}

/** One node that stopped cleanly, and backups of its database. */
async function stopped(site: Site): Promise<unknown> {
  fs.mkdirSync(site.path('backups'));
  const sub = { dir: 'backups', name: 'db.sqlite.gz' };
  const target = { version: 1, type: 'file', sub };
  fs.writeFileSync(site.path('restore.json'), JSON.stringify(target));
  fs.writeFileSync(site.path('backup.json'), JSON.stringify({ ...target, interval: '1s' }));
  const line = `serve --data n1 --http ${address(1)} --peer ${address(6)}`;
  const node = site.start([...line.split(' '), '--auto-backup', 'backup.json']);
  await site.ready(1);
  await fill(site, 'main');
  // A dump with a virtual table is not kept, because this release cannot load it.
  const backups = { 'backup.db': '', 'backup.sql': '?fmt=sql&tables=item' };
  for (const [file, query] of Object.entries(backups)) {
    const response = await site.fetch(1, `GET /db/backup${query}`);
    fs.writeFileSync(site.path(file), await response.bytes());
  }
  await site.eventually(() => assert.equal(fs.readdirSync(site.path('backups')).length, 2));
  const content = await contentOf(site, 1, 'main');
  node.signal('SIGTERM');
  assert.equal((await node.ended()).code, 0);
  return content;
}

/** Three killed sidecars, whose applications have continued to write. */
async function sidecar(site: Site): Promise<unknown> {
  const on = (n: number, ...sql: string[]): setup.Rows => onFile(site.path(`app${n}.db`), ...sql);
  const converged = (): Promise<void> =>
    site.eventually(() => {
      for (const n of [2, 3]) assert.deepEqual(on(n, setup.CITIES), on(1, setup.CITIES));
    });
  on(1, 'PRAGMA journal_mode = WAL', 'CREATE TABLE city (name TEXT PRIMARY KEY, people INTEGER)');
  on(1, "INSERT INTO city VALUES ('Oslo', 1), ('Moss', 2), ('Alta', 3), ('Bodø', 4), ('Hamar', 5)");
  for (const n of VOTERS) setup.startSidecar(site, n);
  await site.eventually(async () => {
    for (const n of VOTERS)
      assert.equal(await site.json(n, 'GET /status?key=sidecar.state'), 'replicating');
  });
  await converged();
  on(1, "DELETE FROM city WHERE name = 'Hamar'", "ALTER TABLE city ADD country DEFAULT 'NO'");
  await converged();
  await site.kill();
  // Of the two updates of Oslo, the later one must win.
  on(2, "UPDATE city SET people = 20 WHERE name = 'Oslo'", "DELETE FROM city WHERE name = 'Moss'");
  on(1, "INSERT INTO city VALUES ('Umeå', 6, 'SE')");
  on(3, "UPDATE city SET people = 30 WHERE name = 'Oslo'");
  assert.equal(new Set(VOTERS.map((n) => JSON.stringify(on(n, setup.CITIES)))).size, 3);
  return ['Alta 3 NO', 'Bodø 4 NO', 'Oslo 30 NO', 'Umeå 6 SE'];
}

/** A killed chain with each kind of store. The memory store lacks the last write. */
async function craq(site: Site): Promise<unknown> {
  const ask = (line: string): Promise<string> => setup.askCraq(site, 1, line);
  for (const n of [0, ...VOTERS]) setup.startCraq(site, n);
  for (const n of VOTERS) await site.eventually(() => setup.askCraq(site, n, 'readall'));
  for (const line of [
    'increment n 7',
    'write b x',
    'delete b',
    'write a stored',
    'append a -value',
  ])
    await ask(line);
  // The memory store is saved once a minute.
  for (const n of VOTERS) await site.eventually(() => assert.ok(isStored(site, n, 'stored-value')));
  await ask('write z last-value');
  const objects = await ask('readall');
  await site.kill();
  assert.ok(!isStored(site, setup.STORES.indexOf('memory') + 1, 'last-value'));
  return objects;
}

/** Three killed nodes with a snapshot, and statements after it that depend on time and chance. */
async function resqlite(site: Site): Promise<unknown> {
  const insert = (note: string): string =>
    `INSERT INTO item VALUES (NULL, NULL, '${note}', random(), datetime('now', 'subsec'));\n`;
  const start = async (): Promise<ReturnType<Site['start']>[]> => {
    const nodes = VOTERS.map((n) => setup.startResqlite(site, n));
    await site.eventually(async () =>
      assert.match(await setup.askResqlite(site, 'SELECT 42;'), /42/),
    );
    return nodes;
  };
  const first = await start();
  const table = 'CREATE TABLE item (id INTEGER PRIMARY KEY, parent REFERENCES item, note, n, at);';
  await setup.askResqlite(site, `PRAGMA foreign_keys = ON;\n${table}\n${insert('stored-value')}`);
  for (const node of first) {
    node.signal('SIGTERM');
    await node.ended();
  }
  await start();
  await setup.askResqlite(site, insert('last-value'));
  const printed = await setup.askResqlite(site, 'SELECT * FROM item;');
  await site.kill();
  for (const n of VOTERS)
    assert.ok(isStored(site, n, 'stored-value') && !isStored(site, n, 'last-value'));
  return printed.match(/\d \| .*/g);
}

/** Creates a database with every type of value, some hundred rows, and a full-text index. */
async function fill(site: Site, name: string, settings: object = {}): Promise<void> {
  await site.json(1, `PUT /databases/${name}`, settings);
  await write(
    site,
    name,
    'CREATE TABLE item (id INTEGER PRIMARY KEY, value, parent REFERENCES item)',
    'CREATE VIRTUAL TABLE search USING fts5(value)',
    `CREATE TRIGGER indexed AFTER INSERT ON item WHEN typeof(new.value) = 'text'
     BEGIN INSERT INTO search (rowid, value) VALUES (new.id, new.value); END`,
    `INSERT INTO item (value) VALUES (NULL), (-9223372036854775808), (0.5), ('Bodø 🦆'), (x'00ff'),
     (printf('%.9000c', 'x'))`,
    `WITH RECURSIVE n(i) AS (SELECT 1 UNION SELECT i + 1 FROM n WHERE i < 300)
     INSERT INTO item (value, parent) SELECT 'row ' || i || ' of ${name}', 1 FROM n`,
    'PRAGMA user_version = 7',
  );
}

async function list(site: Site): Promise<readonly Listed[]> {
  return (await site.json<{ databases: Listed[] }>(1, 'GET /databases')).databases;
}

/** Waits until this many databases sleep on each voter. */
async function sleeping(site: Site, count: number): Promise<void> {
  for (const n of VOTERS) {
    await site.eventually(async () => {
      const metrics = await (await site.fetch(n, 'GET /metrics')).text();
      assert.equal(/^quorlite_databases\{state="asleep"\} (\d+)/m.exec(metrics)?.[1], `${count}`);
    });
  }
}

/** Queries a copy of the `main.db` in a directory, so that SQLite changes nothing in it. */
function inCheckpoint(site: Site, directory: string, sql: string): setup.Rows {
  using copy = fs.mkdtempDisposableSync(site.path('copy-'));
  fs.cpSync(site.path(directory), copy.path, { recursive: true });
  return onFile(join(copy.path, 'main.db'), sql);
}

/** Whether node `n` has the text in a file other than its journal. */
function isStored(site: Site, n: number, text: string): boolean {
  return fs
    .readdirSync(site.path(`n${n}`), { recursive: true, withFileTypes: true })
    .filter((file) => file.isFile() && !file.name.endsWith('.seg'))
    .some((file) => fs.readFileSync(join(file.parentPath, file.name)).includes(text));
}
