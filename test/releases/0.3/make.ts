// Writes the missing files of data/ with the real release 0.3:
//
//   node test/releases/0.3/make.ts
//
// The expected content of a moment is what the database had then, not what a restore has given.

import assert from 'node:assert/strict';
import * as fs from 'node:fs';

import { makeData } from '../data.ts';
import type { Site } from '../site.ts';
import { cluster } from './make-cluster.ts';
import { archived, create, momentsOf } from './make-steps.ts';
import { syncLibsql, syncTurso } from './replicas.ts';
import * as setup from './setup.ts';

const { VOTERS, commit, contentsOf, onFile, startAlone } = setup;

/** What the tests expect of a cluster that has taken an archive over. */
export interface Successor {
  readonly endMs: number;
  /** The databases at a time of the first cluster. */
  readonly earlier: { readonly time: string; readonly contents: setup.Contents };
  readonly contents: setup.Contents;
  readonly inHistory: setup.Moments;
  readonly inArchive: setup.Moments;
}

/** What the tests expect of a node that was killed during operations. */
export interface Interrupted {
  readonly endMs: number;
  /** The databases when the operations are finished. */
  readonly contents: setup.Contents;
  readonly inHistory: setup.Moments;
}

/** What the tests expect of the sidecars. */
export interface Sidecars {
  /** What `quorlite sidecar-conflicts --json` has printed for each file. */
  readonly conflicts: readonly (readonly object[])[];
  /** The keys that the applications have generated, by the name of the row. */
  readonly keys: Readonly<Record<string, number>>;
}

await makeData('0.3', { cluster, successor, interrupted, sidecar });

/**
 * An archive without a key. The node `second` was restored from it, has taken it over, and has
 * stopped cleanly. The restore of `half` has failed after some databases.
 */
async function successor(site: Site): Promise<Successor> {
  const archive = setup.archiveOf(site);
  fs.mkdirSync(site.path('archive'));
  const first = startAlone(site, 1, 'first', '--archive', archive);
  await site.ready(1);
  await create(site, 'main');
  const created = await create(site, 'shop');
  await archived(site);
  const earlier = { contents: await contentsOf(site), time: await setup.timeBetween(site) };
  const changed = await commit(site, 'shop', 'shop in the first cluster');
  await archived(site);
  await setup.stop(first);
  fs.rmSync(site.path('first'), { recursive: true });

  const second = startAlone(site, 1, 'second', '--archive', archive, '--restore-from', archive);
  await site.ready(1);
  const restored = await commit(site, 'shop', 'shop in the second cluster');
  await archived(site);
  const bases = (): string[] => fs.globSync('archive/base/*', { cwd: site.directory });
  const before = bases();
  await create(site, 'late');
  // Only a database that does not begin empty is sure to have a copy.
  await site.json(1, 'POST /databases/late/fork?to=copied');
  await syncTurso(site, 1);
  await syncLibsql(site, 1);
  await commit(site, 'main', 'main after the syncs');
  await commit(site, 'shop', 'shop at the end');
  await archived(site);
  const contents = await contentsOf(site);
  await setup.stop(second);

  const hidden = bases().filter((base) => !before.includes(base));
  for (const base of hidden) fs.renameSync(site.path(base), site.path(`${base}.hidden`));
  const { code, stderr } = await startAlone(site, 1, 'half', '--restore-from', archive).ended();
  assert.notEqual(code, 0);
  assert.match(stderr, /Restored a database.*The cluster lacks databases/s);
  for (const base of hidden) fs.renameSync(site.path(`${base}.hidden`), site.path(base));

  const inHistory = momentsOf('shop', restored);
  const inFirst = [created, changed].map(({ time, content }) => ['shop', time, content] as const);
  const inArchive = [...inHistory, ...inFirst];
  return { endMs: site.nowMs(), earlier, contents, inHistory, inArchive };
}

/** One node, killed when a rename, a drop and a restore are decided but not finished. */
async function interrupted(site: Site): Promise<Interrupted> {
  startAlone(site, 1, 'n1');
  await site.ready(1);
  const main = await create(site, 'main');
  const renaming = await create(site, 'renaming');
  const dropping = await create(site, 'dropping');
  const restoring = await create(site, 'restoring');
  const mistake = await commit(site, 'restoring', 'the mistake');
  const names = ['renaming', 'dropping', 'restoring'];
  const transactions = Promise.allSettled(names.map((name) => holdTransaction(site, name)));
  await setup.timeBetween(site);
  const operations = Promise.allSettled([
    site.fetch(1, 'POST /databases/renaming/rename?to=renamed'),
    site.fetch(1, 'DELETE /databases/dropping'),
    site.fetch(1, `POST /databases/restoring/restore?at=${restoring.index}`),
  ]);
  // A restore without a moment changes nothing, but first waits for decided operations.
  const isDecided = (name: string): Promise<void> =>
    site.eventually(() =>
      assert.rejects(site.json(1, `POST /databases/${name}/restore`), /already being/),
    );
  await Promise.all(names.map(isDecided));
  await site.kill();
  await transactions;
  assert.ok((await operations).every(({ status }) => status === 'rejected'));
  return {
    endMs: site.nowMs(),
    contents: { main: main.content, renamed: renaming.content, restoring: restoring.content },
    inHistory: [
      ...momentsOf('renamed', renaming),
      ...momentsOf('dropping', dropping),
      ...momentsOf('restoring', mistake),
    ],
  };
}

/** Keeps a transaction open, for which operations wait, until the node is gone. */
async function holdTransaction(site: Site, name: string): Promise<never> {
  let baton: string | null = null;
  for (let sql = 'BEGIN; DELETE FROM item'; ; sql = 'SELECT 1') {
    const body: object = { baton, requests: [{ type: 'sequence', sql }] };
    ({ baton } = await site.json<{ baton: string }>(1, `POST /dev/${name}/v3/pipeline`, body));
    await setup.timeBetween(site);
  }
}

/** Three killed sidecars with saved conflicts, whose applications have continued to write. */
async function sidecar(site: Site): Promise<Sidecars> {
  const on = (n: number, ...sql: string[]): setup.Rows => onFile(site.path(`app${n}.db`), ...sql);
  const everywhere = (sql: string, rows: setup.Rows): Promise<void> =>
    site.eventually(() => {
      for (const n of VOTERS) assert.deepEqual(on(n, sql), rows);
    });
  const keys: Record<string, number> = {};
  const insert = (n: number, name: string): void => {
    const sql = `INSERT INTO city (name, people, area) VALUES ('${name}', 1, 1) RETURNING id`;
    keys[name] = Number(on(n, sql)[0]?.[0]);
  };
  const start = async (): Promise<void> => {
    for (const n of VOTERS) setup.startSidecar(site, n);
    await site.eventually(async () => {
      for (const n of VOTERS)
        assert.equal(await site.json(n, 'GET /status?key=sidecar.state'), 'replicating');
    });
  };
  on(
    1,
    'PRAGMA journal_mode = WAL',
    'CREATE TABLE city (id INTEGER PRIMARY KEY AUTOINCREMENT, name UNIQUE, people, area, mayor)',
    'CREATE TABLE road (from_id, to_id)',
  );
  await start();
  for (const [at, name] of ['Oslo', 'Moss', 'Alta', 'Hamar'].entries()) {
    await everywhere('SELECT count(*) FROM city', [[at]]);
    insert((at % 3) + 1, name);
  }
  on(1, "UPDATE city SET mayor = 'Ann' WHERE name = 'Oslo'", 'INSERT INTO road VALUES (1, 2)');
  await everywhere('SELECT count(*), max(mayor) FROM city, road', [[4, 'Ann']]);
  on(1, "DELETE FROM city WHERE name = 'Hamar'", 'ALTER TABLE city DROP mayor');
  await everywhere("SELECT count(*) FROM city, pragma_table_info('city')", [[3 * 4]]);
  await site.kill();

  on(1, "UPDATE city SET people = 10 WHERE name = 'Moss'");
  await setup.timeBetween(site);
  on(2, "UPDATE city SET people = 20 WHERE name = 'Moss'");
  await start();
  await everywhere("SELECT people FROM city WHERE name = 'Moss'", [[20]]);
  for (const n of VOTERS) {
    await site.eventually(async () =>
      assert.equal(await site.json(n, 'GET /status?key=sidecar.pending_rows'), 0),
    );
  }
  await site.kill();

  on(2, "UPDATE city SET people = 700 WHERE name = 'Oslo'", 'INSERT INTO road VALUES (2, 3)');
  on(3, "UPDATE city SET area = 454 WHERE name = 'Oslo'", "DELETE FROM city WHERE name = 'Alta'");
  on(1, "UPDATE city SET people = 5 WHERE name = 'Alta'");
  for (const n of VOTERS) insert(n, `Town ${n}`);
  const conflicts = [];
  for (const n of VOTERS) conflicts.push(await setup.conflictsOf(site, n));
  return { conflicts, keys };
}
