// Tier: long

// A script that is loaded into a database in use: on its leader, and on a copy.

import assert from 'node:assert/strict';
import { readdirSync } from 'node:fs';
import { Readable } from 'node:stream';
import { after, test } from 'node:test';
import { gzipSync, zstdCompressSync } from 'node:zlib';

import { WaitingCaller } from '../../src/base/pure/caller.ts';
import { CatalogTable } from '../../src/cluster/catalog/table.ts';
import { Upload } from '../../src/database/load/upload.ts';
import { THREADED_SQL } from '../../src/database/open.ts';
import type { Database } from '../../src/database/requests/database.ts';
import { TestCluster } from './nodes.ts';
import { execute, requireEqual, rows, workOf } from './sql.ts';

const MS = 20_000;
const COPIED_BYTES = 100_000;

const sql = { ...THREADED_SQL, copiedScriptBytes: COPIED_BYTES };
// A script is exempt from the total time limit of a transaction.
const transactionLimits = { idleMs: MS, totalMs: 1 };
const cluster = await TestCluster.start(3, { ports: { sql }, transactionLimits });
after(() => cluster[Symbol.asyncDispose]());
const { databases } = cluster.node(0);
const other = cluster.node(1).databases;

async function make(name: string, settings: object = {}): Promise<Database> {
  await databases.create(name, MS, settings);
  const database = await other.find(name);
  await execute(database, ['CREATE TABLE t (x)']);
  return database;
}

/** Loads a script that is long enough to run on a copy. Returns whether it did. */
async function add(name: string, script: string, caller?: WaitingCaller): Promise<boolean> {
  const idOf = async () => (await databases.list(MS)).find((one) => one.name === name)?.id;
  const before = await idOf();
  const pieces = Readable.from([Buffer.from(script.padEnd(COPIED_BYTES))]);
  const { script: outcome } = await databases.add(name, pieces, { timeoutMs: MS, caller });
  if (outcome !== null && 'error' in outcome) throw new Error(outcome.error);
  return (await idOf()) !== before;
}

const values = async (database: Database): Promise<string> =>
  (await rows(database, 'SELECT x FROM t')).join();

test('a large script keeps the rows, the PRAGMAs and the replies of its database', async () => {
  const database = await make('kept', { foreignKeys: true });
  const key = { client: 'c', number: 1, received: 0, since: 0, digest: '' };
  const write = { work: workOf(['INSERT INTO t VALUES (1)']), timeoutMs: MS, forward: true, key };
  const first = await database.execute(write);
  assert.equal(await add('kept', 'PRAGMA foreign_keys=OFF; INSERT INTO t VALUES (2);'), true);
  assert.deepEqual((await database.execute(write)).body, first.body);
  await assert.rejects(add('kept', 'DELETE FROM t; SELECT nothing_;'), /no such column/);
  assert.equal(await values(database), '1,2');
  assert.deepEqual(await rows(database, 'PRAGMA foreign_keys'), [[1]]);
  await requireEqual(database);
});

test('a write is kept that arrives while a script runs on a copy', async (t) => {
  const database = await make('busy');
  const write = (statement: string) => execute(database, [statement]);
  async function publish(this: Upload, ...given: Parameters<Upload['publish']>) {
    await write('PRAGMA recursive_triggers = ON');
    return this.publish(...given);
  }
  t.mock.method(Upload.prototype, 'publish', publish, { times: 1 });
  assert.equal(await add('busy', 'INSERT INTO t VALUES (1);'), false);
  assert.deepEqual(await rows(database, 'PRAGMA recursive_triggers'), [[1]]);

  // This write is the last one before the seal.
  // oxlint-disable-next-line typescript/unbound-method -- it is called with `this`
  const { change } = CatalogTable.prototype;
  async function late(this: CatalogTable, ...given: Parameters<typeof change>) {
    if (given[0][0]?.[0].includes('sealed = 1') === true) await write('INSERT INTO t VALUES (2)');
    return change.apply(this, given);
  }
  t.mock.method(CatalogTable.prototype, 'change', late);
  assert.equal(await add('busy', 'INSERT INTO t VALUES (3);'), false);
  assert.equal(await values(database), '1,2,3');
});

test('a script reaches the change stream as one transaction, through any node', async () => {
  const database = await make('recorded', { changes: true });
  for (const at of [0, 1]) {
    await database.transferLeadership(`n${at + 1}`, MS);
    const { through } = await database.changes({ after: null, timeoutMs: 0 });
    const script = `INSERT INTO t VALUES ('${'x'.repeat(1_200_000)}'); DELETE FROM t;`;
    assert.equal(await add('recorded', script), false);
    const { records } = await database.changes({ after: through, timeoutMs: MS });
    assert.ok(records.length > 0);
    assert.equal(await values(database), '');
  }
});

test('a load that is cut off, cancelled or too large changes nothing', async () => {
  const database = await make('safe', { maxBytes: 200_000 });
  const load = (...pieces: Uint8Array[]) =>
    databases.add('safe', Readable.from(pieces), { timeoutMs: MS });
  const script = Buffer.from('INSERT INTO t VALUES (1);'.repeat(1000));
  await assert.rejects(load(gzipSync(script).subarray(0, -9)), /damaged or cut off/);
  await assert.rejects(load(Buffer.alloc(600, 1)), /neither is it SQL/);

  const header = Buffer.alloc(4096);
  header.write('SQLite format 3\0\x10');
  header.writeUInt32BE(2, 28);
  await assert.rejects(load(header), /truncated. It has 4096 bytes instead of 8192/);
  header.writeUInt32BE(2 ** 24 + 1, 28);
  await assert.rejects(load(zstdCompressSync(header)), { code: 'too-large' });
  await assert.rejects(databases.load('new', Readable.from([header])), /limit of 68719476736/);
  await assert.rejects(add('safe', 'INSERT INTO t VALUES (zeroblob(300000))'), /size limit/);

  const caller = new WaitingCaller();
  setTimeout(() => caller.leave(), 200);
  const endless = 'WITH RECURSIVE n AS (SELECT 1 UNION ALL SELECT 1 FROM n) SELECT max(1) FROM n';
  await assert.rejects(add('safe', `INSERT INTO t VALUES (1); ${endless};`, caller), /cancelled/);
  await execute(database, ['INSERT INTO t VALUES (2)']);
  assert.equal(await values(database), '2');
  const files = readdirSync(`${cluster.directory(0)}/snapshots`);
  assert.deepEqual(
    files.filter((name) => name.startsWith('upload')),
    [],
  );
});

test('the backup of a database that was never written loads', async () => {
  await databases.create('blank', MS, {});
  const blank = await other.find('blank');
  const target = await make('emptied');
  for (const compress of [false, true]) {
    const content = { format: 'binary', vacuum: false, compress, tables: [] } as const;
    const { pieces } = await blank.backup({ content, level: 'linearizable', timeoutMs: MS });
    await databases.load('emptied', pieces);
    assert.deepEqual(await rows(target, 'SELECT count(*) FROM sqlite_schema'), [[0]]);
  }
});
