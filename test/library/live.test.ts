// Tier: long

import assert from 'node:assert/strict';
import { test } from 'node:test';

import type { LiveChange, Quorlite } from '../../src/index.ts';
import { connect } from '../../src/sdk/remote/index.ts';
import { until } from '../cluster/nodes.ts';
import { LibraryCluster } from './nodes.ts';

interface Following {
  readonly next: () => Promise<LiveChange>;
  readonly ended: Promise<void>;
  readonly end: () => void;
}

/** Subscribes to a live query and collects its updates. */
function follow(db: Quorlite, sql: string, key?: readonly string[]): Following {
  const ending = new AbortController();
  const seen: LiveChange[] = [];
  const options = key === undefined ? {} : { key };
  const ended = db.live(sql, [], (change) => void seen.push(change), {
    signal: ending.signal,
    ...options,
  });
  const next = (): Promise<LiveChange> => until(`a change of ${sql}`, () => seen.shift() ?? null);
  const end = (): void => {
    ending.abort();
  };
  return { next, ended, end };
}

test('live() reports changes to a result, in-process and over HTTP', async () => {
  await using cluster = await LibraryCluster.start(1);
  const db = cluster.node(0);
  await db.databases.configure('main', { changes: true });
  await db.batch([
    'CREATE TABLE city (id INTEGER PRIMARY KEY, name TEXT)',
    'CREATE TABLE other (a)',
    // These tables must not hide the SQLite functions of the same names, which live queries use.
    ...['bytecode', 'tables_used', 'pragma_table_list'].map((name) => `CREATE TABLE ${name} (a)`),
    'CREATE VIEW short AS SELECT name FROM city WHERE length(name) < 5',
    "INSERT INTO city VALUES (1, 'Oslo')",
  ]);
  const url = `http://${cluster.urls[0]}`;
  await using remote = connect({ nodes: [url] });
  for (const each of [db, remote]) {
    const cities = follow(each, 'SELECT id, name FROM city ORDER BY name');
    const short = follow(each, 'SELECT name FROM short');
    const first = { added: [{ id: 1, name: 'Oslo' }], changed: [], removed: [] };
    assert.deepEqual(await cities.next(), first);
    assert.deepEqual((await short.next()).added, [{ name: 'Oslo' }]);
    await db.execute('INSERT INTO other VALUES (1)');
    await db.batch(["INSERT INTO city VALUES (2, 'Bergen')", "UPDATE city SET name = 'Moss'"]);
    assert.deepEqual(await cities.next(), {
      added: [{ id: 2, name: 'Moss' }],
      changed: [{ id: 1, name: 'Moss' }],
      removed: [],
    });
    assert.deepEqual((await short.next()).removed, [{ name: 'Oslo' }]);
    await db.execute('ALTER TABLE city ADD COLUMN country');
    await db.batch(['DELETE FROM city WHERE id = 2', "UPDATE city SET name = 'Oslo'"]);
    const last = await cities.next();
    assert.deepEqual(last.removed, [{ id: 2, name: 'Moss' }]);
    cities.end();
    await cities.ended;
    short.end();
    await db.execute('ALTER TABLE city DROP COLUMN country');
  }
  await assert.rejects(follow(db, 'SELECT nope FROM city').ended, { message: /no such column/ });
  await db.execute('CREATE VIRTUAL TABLE docs USING fts5(text)');
  await assert.rejects(follow(db, 'SELECT * FROM docs').ended, { message: /virtual tables/ });
  await db.batch([
    'CREATE VIEW found AS SELECT * FROM docs',
    'CREATE TABLE counted (id INTEGER PRIMARY KEY AUTOINCREMENT)',
  ]);
  for (const from of ['found', 'docs_content', 'sqlite_sequence', 'other; SELECT * FROM city'])
    await assert.rejects(follow(db, `SELECT * FROM ${from}`).ended, { message: /live query/ });
  const named = follow(db, "SELECT value AS docs FROM json_each('[1]');");
  assert.deepEqual((await named.next()).added, [{ docs: 1 }]);
  named.end();
  await assert.rejects(follow(db, 'SELECT id FROM city', ['x']).ended, { message: /columns: x/ });
  const events = await fetch(`${url}/db/changes?q=SELECT+name+FROM+city`);
  const reader = (events.body as ReadableStream<Uint8Array>).getReader();
  const { value } = await reader.read();
  assert.equal(
    Buffer.from(value ?? []).toString('utf8'),
    'data: {"added":[{"name":"Oslo"}],"changed":[],"removed":[]}\n\n',
  );
  await reader.cancel();
});
