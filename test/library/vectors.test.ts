// Tier: long

/** Tests a vector index together with the other features of a cluster. */

import assert from 'node:assert/strict';
import { join } from 'node:path';
import { DatabaseSync } from 'node:sqlite';
import { after, before, test } from 'node:test';

import type { Quorlite } from '../../src/index.ts';
import { until } from '../cluster/nodes.ts';
import { LibraryCluster } from './nodes.ts';

const SEARCH = "SELECT id FROM vector_top_k('near', '[1,0]', 2)";
const NEAREST = [{ id: 44 }, { id: 88 }];

let cluster: LibraryCluster;
let db: Quorlite;

before(async () => {
  cluster = await LibraryCluster.start(2);
  db = cluster.node(0);
  await db.databases.configure('main', { changes: true });
  await db.batch([
    'CREATE TABLE note (id INTEGER PRIMARY KEY, e F32_BLOB(2))',
    "CREATE INDEX near ON note (libsql_vector_idx(e, 'prefilter=1bit', 'oversample=50'))",
    `INSERT INTO note SELECT value, vector(json_array(cos(value), sin(value)))
      FROM generate_series(1, 100)`,
  ]);
});

after(() => cluster[Symbol.asyncDispose]());

test('every node, a fork, a backup and a dump have the index', async () => {
  const folder = await cluster.folder();
  await db.databases.fork('main', 'fork');
  for (const format of ['binary', 'sql'] as const) {
    await db.backup(join(folder, format), { format });
    await db.databases.load(format, join(folder, format));
  }
  for (const name of ['main', 'fork', 'binary', 'sql']) {
    const copy = cluster.node(1).database(name);
    assert.deepEqual(await copy.query(SEARCH), NEAREST);
    await assert.rejects(copy.execute("INSERT INTO note (e) VALUES ('[1]')"), /dimensions/);
  }
  using plain = new DatabaseSync(join(folder, 'binary'));
  assert.equal(plain.prepare('SELECT count(*) AS n FROM note').get()?.['n'], 100);
  assert.throws(() => plain.exec('DELETE FROM note WHERE id = 1'), /libsql_vector_idx/);
  plain.exec('DROP INDEX near; DELETE FROM note WHERE id = 1; VACUUM');
});

test('a live search sees a new row, and a change stream has its vector', async () => {
  const stop = new AbortController();
  const seen: unknown[] = [];
  const live = db.live(SEARCH, [], ({ added }) => void seen.push(added), { signal: stop.signal });
  assert.deepEqual(await until('the first result', () => seen[0] ?? null), NEAREST);
  await db.execute("INSERT INTO note VALUES (500, vector('[1,0]'))");
  assert.deepEqual(await until('the new row', () => seen[1] ?? null), [{ id: 500 }]);
  stop.abort();
  await live;
  for await (const { changes } of db.changes({ since: '0', tables: ['note'] })) {
    const row = changes.find(({ after }) => after?.['id'] === 500)?.after;
    if (row === undefined) continue;
    assert.deepEqual(row, { id: 500, e: new Uint8Array(Float32Array.of(1, 0).buffer) });
    break;
  }
});
