// Tier: long

import assert from 'node:assert/strict';
import { copyFileSync, readFileSync } from 'node:fs';
import { DatabaseSync } from 'node:sqlite';
import { test } from 'node:test';

import { until } from '../nodes.ts';
import { Machines } from './machines.ts';

const names = ({ db }) => db.prepare('SELECT name FROM t').pluck().all();

/** Leaves the row in the WAL, as a killed application does. */
function makeFile(path: string, name: string): void {
  using database = new DatabaseSync(`${path}.open`);
  database.exec('PRAGMA page_size = 1024; PRAGMA journal_mode = WAL; CREATE TABLE t(name)');
  database.exec(`INSERT INTO t VALUES ('${name}')`);
  for (const ending of ['', '-wal']) copyFileSync(`${path}.open${ending}`, path + ending);
}

test('a file is loaded once from the machine that has it, and set aside whole', async () => {
  await using machines = await Machines.make(3);
  machines.startAll();
  const active = await machines.active();
  const owner = (active + 1) % 3;
  const file = machines.path(owner, 'app.db');
  makeFile(file, 'moved in');
  const bytes = (path) => ['', '-wal'].map((ending) => readFileSync(path + ending));
  const before = bytes(file);
  // The copy has seen no file, so it starts again before it can act on that.
  await assert.rejects(machines.call(active, names), /fetch failed/);
  const next = await machines.active();
  assert.equal(await machines.call(next, ({ state }) => state.hadFile), true);
  assert.deepEqual(await machines.call(next, names), ['moved in']);
  await machines.call(next, ({ db }) => void db.exec("INSERT INTO t VALUES ('later')"));

  await machines.kill(owner);
  const create = ({ Database }, path) => void new Database(path).exec('CREATE TABLE t(a)');
  await machines.call(await machines.active(), create, 'tenant.db');
  machines.start(owner);
  const third = 3 - owner - active;
  await until('the owner', async () =>
    (await fetch(`${machines.url(owner)}/readyz`).catch(() => null))?.ok ? true : null,
  );
  await machines.kill(third);
  assert.deepEqual(await machines.call(await machines.active(), names), ['moved in', 'later']);
  assert.deepEqual(bytes(`${file}.before-quorlite`), before);

  makeFile(machines.path(third, 'app.db'), 'written elsewhere');
  machines.start(third);
  const [stray] = await until('the report', async () => {
    const response = await fetch(`${machines.url(third)}/status`).catch(() => null);
    return (response?.ok && (await response.json()).unprotected_files) || null;
  });
  assert.match(`${stray.path}: ${stray.reason}`, /^app.db: .* this file was not loaded/);
});

test('different files are refused and named, and no database is made', async () => {
  await using machines = await Machines.make(3);
  makeFile(machines.path(0, 'app.db'), 'one');
  makeFile(machines.path(2, 'app.db'), 'another');
  machines.startAll();
  const active = await machines.active();
  await assert.rejects(machines.call(active, names), {
    code: 'SQLITE_CANTOPEN',
    message: /different files: app.db on node m0 .*, app.db on node m2 /,
  });
  await using client = machines.client();
  assert.deepEqual(
    (await client.databases.list()).map(({ name }) => name),
    ['main'],
  );
});
