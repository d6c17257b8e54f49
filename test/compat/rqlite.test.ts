// Tier: long

/** Tests the features that are specific to the rqlite-js client. The client is unmodified. */
import assert from 'node:assert/strict';
import { readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { buffer, text } from 'node:stream/consumers';
import { after, before, test } from 'node:test';
import { isDeepStrictEqual } from 'node:util';

import { until } from '../cluster/nodes.ts';
import { LibraryCluster } from '../library/nodes.ts';
import { importClient, PACKAGES, skip } from './clients.ts';

type Sql = string | readonly (string | readonly unknown[])[];

interface Results {
  toArray(): readonly unknown[];
  hasError(): boolean;
}

/** The part of the rqlite-js API that these tests use. */
interface DataClient {
  execute(sql: Sql, options?: object): Promise<Results>;
  query(sql: Sql, options?: object): Promise<Results>;
  post(path: string, sql: Sql, options?: object): Promise<{ readonly body: unknown }>;
}

interface BackupClient {
  backup(format?: string): Promise<NodeJS.ReadableStream>;
  load(data: string | Buffer, format?: string): Promise<NodeJS.ReadableStream>;
}

interface Package {
  readonly DataApiClient: new (hosts: string | readonly string[], options?: object) => DataClient;
  readonly BackupApiClient: new (hosts: string) => BackupClient;
}

/** An address at which no server listens. */
const NOWHERE = 'http://127.0.0.1:9';

let cluster: LibraryCluster;
let rqlite: Package;
let urls: readonly string[];

before(async () => {
  if (skip !== false) return;
  rqlite = (await importClient('rqlite')) as Package;
  cluster = await LibraryCluster.start(3);
  urls = cluster.urls.map((url) => `http://${url}`);
});
after(() => cluster?.[Symbol.asyncDispose]());

test('rqlite-js reads at every consistency level, and binds parameters', { skip }, async () => {
  const db = new rqlite.DataApiClient(urls);
  await db.execute('CREATE TABLE city (id INTEGER PRIMARY KEY, name TEXT)');
  const written = await db.execute([
    ['INSERT INTO city (name) VALUES (?)', "L'Aquila"],
    ['INSERT INTO city (id, name) VALUES (:id, :name)', { id: 7, name: null }],
  ]);
  assert.equal(written.hasError(), false);
  const rows = [
    { id: 1, name: "L'Aquila" },
    { id: 7, name: null },
  ];
  for (const level of [undefined, 'weak', 'linearizable', 'strong'])
    assert.deepEqual((await db.query('SELECT * FROM city', { level })).toArray(), rows, level);
  // The client sends each query to the next node. Poll, because a follower may not have the rows
  // yet.
  for (const _ of urls)
    await until('the rows', async () => {
      const found = (await db.query('SELECT * FROM city', { level: 'none' })).toArray();
      return isDeepStrictEqual(found, rows) ? true : null;
    });
  const several = await db.query([['SELECT name FROM city WHERE id = ?', 1], 'SELECT missing']);
  const [first, second] = several.toArray();
  assert.deepEqual(first, { name: "L'Aquila" });
  assert.deepEqual(second, { error: 'no such column: missing' });
});

test('rqlite-js follows a redirect, and fails over to the next node', { skip }, async () => {
  await cluster.node(0).execute`CREATE TABLE visit (day TEXT)`;
  for (const url of urls) {
    const db = new rqlite.DataApiClient([NOWHERE, url]);
    assert.equal((await db.execute("INSERT INTO visit VALUES ('today')")).hasError(), false);
    const one = new rqlite.DataApiClient(url);
    await one.post('/db/execute?redirect', ["INSERT INTO visit VALUES ('today')"]);
  }
  const [row] = await cluster.node(0).query<{ count: number }>`SELECT count(*) count FROM visit`;
  assert.equal(row?.count, 6);
});

test('rqlite-js loads backups and SQL', { skip }, async () => {
  const follower = urls[((await cluster.leader()) + 1) % 3] ?? '';
  const backups = new rqlite.BackupApiClient(follower);
  await cluster.node(0).execute`CREATE TABLE saved AS SELECT 7 AS x`;
  const file = await buffer(await backups.backup());
  assert.match(await text(await backups.backup('sql')), /INSERT INTO "?saved"? VALUES\(7\);/);
  const load = async (...given: readonly [string | Buffer, string?]): Promise<unknown> =>
    JSON.parse(await text(await backups.load(...given)));
  assert.deepEqual(await load('DROP TABLE saved;'), { results: [{}] });
  const error = 'no such table: saved';
  assert.deepEqual(await load('DELETE FROM saved; SELECT 1;'), { results: [{ error, line: 1 }] });
  assert.deepEqual(await load(file, 'dump'), { results: [] });
  assert.deepEqual(await cluster.node(0).query`SELECT x FROM saved`, [{ x: 7 }]);
});

test(
  'the examples in the rqlite-js README run, including the one with authentication',
  { skip },
  async () => {
    const readme = readFileSync(path.join(PACKAGES, 'rqlite-js/README.md'), 'utf8');
    const programs = [...readme.matchAll(/```javascript\n(.*?)```/gs)]
      .map(([, code = '']) => code.replaceAll(/^import .*$/gm, ''))
      .filter((code) => code.includes('await'));
    assert.equal(programs.length, 5);
    const db = cluster.node(0);
    // The README's examples use this table without creating it.
    await db.execute`CREATE TABLE bar (id INTEGER PRIMARY KEY, name TEXT)`;
    const written: string[] = [];
    const failures: unknown[] = [];
    const console = {
      log: (value: unknown) => written.push(String(value)),
      error: (...values: readonly unknown[]) => failures.push(values),
    };
    for (const [at, code] of programs.entries()) {
      if (code.includes('authentication:')) {
        const fields = { password: 'rqlitePassword', perms: ['all'] } as const;
        await db.users.add('rqliteUsername', fields);
        const stranger = new rqlite.DataApiClient(urls).query('SELECT 1');
        await assert.rejects(stranger, /status code 401/);
      }
      const file = path.join(cluster.root, `readme-${at}.mjs`);
      const local = code.replaceAll('http://localhost:4001', urls[0] ?? '');
      writeFileSync(file, `export async function run({ DataApiClient, console }) {\n${local}\n}\n`);
      const { run } = (await import(file)) as { run(names: object): Promise<void> };
      await run({ DataApiClient: rqlite.DataApiClient, console });
    }
    assert.deepEqual(failures, []);
    for (const name of ['fiona', 'justin']) assert(written.includes(name), written.join('\n'));
  },
);
