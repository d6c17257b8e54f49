// Tier: long
// Guards data: objects of the archive are lost or altered.

import assert from 'node:assert/strict';
import { cp, mkdir, mkdtemp, readdir, readFile, rm, truncate, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { DatabaseSync } from 'node:sqlite';
import { after, test } from 'node:test';
import { isDeepStrictEqual } from 'node:util';

/** Tests the archive in a directory: what it restores, and what it says about damage. */
import { WatchedProblems } from '../../src/base/pure/problems/list.suite.ts';
import { restore, verify } from '../../src/cli/archive/archive.ts';
import { list } from '../../src/cli/archive/list.ts';
import { chooseByName } from '../../src/cluster/archive/choose.ts';
import { openStore } from '../../src/cluster/archive/open-store.ts';
import { openArchive } from '../../src/cluster/archive/restore.ts';
import { LATEST } from '../../src/database/history/moment.ts';
import { open, type OpenOptions, type Quorlite } from '../../src/index.ts';
import { until } from '../cluster/nodes.ts';
import { poll, pollAnswer } from '../cluster/poll.ts';
import { runProgram } from '../cluster/program.ts';

const [KEY, NEW_KEY] = ['a'.repeat(32), 'b'.repeat(32)];
const root = await mkdtemp(join(tmpdir(), 'quorlite-archive-'));
after(() => rm(root, { recursive: true, force: true }));

const folder = (): Promise<string> => mkdtemp(join(root, 'folder-'));
const url = (path: string): string => `file://${path}`;

/** Starts a node with a new data directory, and collects the errors that it logs. */
async function start(options: Partial<OpenOptions>, errors: string[] = []): Promise<Quorlite> {
  const error = (_: string, fields?: object): void => void errors.push(JSON.stringify(fields));
  return open({ directory: await folder(), logger: { error }, ...options });
}

/** Writes, and waits until the archive has the write. */
async function write(
  db: Quorlite,
  name: string,
  sql: string,
  [path, ...keys]: string[],
): Promise<number> {
  const { index } = await db.database(name).execute(sql);
  const store = openStore(url(path ?? ''), new AbortController().signal);
  const access = { store, keys, url: url(path ?? '') };
  const has = async (): Promise<boolean> => {
    const { archived, span } = chooseByName(await openArchive(access), name, LATEST);
    const isOwn = archived.key.endsWith(
      `-${(await db.databases.list()).find((one) => one.name === name)?.id}`,
    );
    return isOwn && span.end.index === index;
  };
  await poll('the upload', async () => (await has().catch(() => false)) || null);
  return index;
}

/** Runs a command, and returns its exit code and its output. */
async function run(command: () => Promise<number>): Promise<string> {
  const [original, lines] = [process.stdout.write.bind(process.stdout), [] as string[]];
  // The test runner sends its own messages as bytes.
  process.stdout.write = (text: string | Uint8Array) =>
    typeof text === 'string' ? lines.push(text) > 0 : original(text);
  try {
    return `${await command()} ${lines.join('')}`;
  } finally {
    process.stdout.write = original;
  }
}

async function restored(path: string, { db = 'main', at = '', key = '' } = {}): Promise<unknown[]> {
  const file = join(await folder(), 'restored.db');
  await run(() => restore({ from: url(path), db, at: at || null, archiveKey: key || null }, file));
  using database = new DatabaseSync(file);
  assert.equal(database.prepare('PRAGMA integrity_check').get()?.['integrity_check'], 'ok');
  return database
    .prepare('SELECT a FROM t')
    .all()
    .map(({ a }) => a);
}

/** Waits until the branches of an archive have these rows, oldest first, and are all open. */
async function untilPasts(path: string, ...expected: number[][]): Promise<void> {
  const ask = async (): Promise<unknown[]> => {
    const output = await run(() => list({ archiveKey: null, json: true }, url(path)));
    const { branches = [] } = JSON.parse(output.slice(2)) as { branches?: { id: string }[] };
    const pasts: unknown[] = [];
    for (const { id } of branches) pasts.push(await restored(`${path}?branch=${id}`).catch(String));
    return pasts;
  };
  await pollAnswer('the branches', { ask, fits: (pasts) => isDeepStrictEqual(pasts, expected) });
  await assert.rejects(restored(path), /it has 2 branches, which are different pasts/);
}

test('an encrypted archive restores files and a cluster, and its key can change', async () => {
  const [path, directory] = [await folder(), await folder()];
  let first: number;
  {
    await using db = await start({ directory, archive: url(path), archiveKey: KEY });
    await db.users.add('root', { password: 'secret', perms: ['all'] });
    await db.databases.create('shop', { maxBytes: 1_000_000, foreignKeys: true });
    await db.databases.create('gone');
    await write(db, 'gone', 'CREATE TABLE t AS SELECT 9 a', [path, KEY]);
    await db.databases.drop('gone');
    first = await write(db, 'shop', "CREATE TABLE t AS SELECT 'confidential' a", [path, KEY]);
  }
  {
    await using db = await start({
      directory,
      archive: url(path),
      archiveKey: `${NEW_KEY},${KEY}`,
    });
    await write(db, 'shop', 'INSERT INTO t VALUES (2)', [path, NEW_KEY]);
    await write(db, 'main', 'CREATE TABLE t AS SELECT 3 a', [path, NEW_KEY]);
  }
  const key = NEW_KEY;
  assert.deepEqual(await restored(path, { db: 'shop', key }), ['confidential', 2]);
  assert.deepEqual(await restored(path, { db: 'shop', key, at: String(first) }), ['confidential']);
  assert.deepEqual(await restored(path, { db: 'gone', key }), [9]);
  await assert.rejects(restored(path, { key: KEY }), /the key is wrong/);
  await assert.rejects(restored(path), /it is encrypted/);
  await assert.rejects(restored(path, { key: 'short' }), /at least 32 characters/);
  await assert.rejects(restored(path, { key, db: 'none' }), /It has: main, shop, gone/);
  await assert.rejects(
    restored(path, { key, at: '2001-01-01T00:00:00Z' }),
    /archive has it from 2/,
  );
  await assert.rejects(restored(path, { key, at: '2999-01-01T00:00:00Z' }), /in the future/);
  await assert.rejects(restored(path, { key, at: '1000' }), /archive has it from .* \(index \d\)$/);
  await assert.rejects(start({ restoreFrom: url(path), archiveKey: KEY }), /the key is wrong/);
  assert.match(await run(() => verify({ archiveKey: key }, url(path))), /^0 main: ok[^]*1 users/);

  await using db = await start({ restoreFrom: url(path), archive: url(path), archiveKey: key });
  const settings = (await db.databases.list()).map((one) => `${one.name} ${one.settings.maxBytes}`);
  assert.deepEqual(settings, ['main 0', 'shop 1000000']);
  assert.deepEqual(await db.database('shop').query('PRAGMA foreign_keys'), [{ foreign_keys: 1 }]);
  assert.equal((await db.users.list())[0]?.hasPassword, true);
  await write(db, 'main', 'INSERT INTO t VALUES (4)', [path, key]);
  assert.deepEqual(await restored(path, { key }), [3, 4]);
});

test('a database that is created in a restored cluster refuses the ids of a lost one', async () => {
  const path = await folder();
  {
    await using db = await start({ archive: url(path) });
    await write(db, 'main', 'CREATE TABLE t AS SELECT 1 a', [path]);
  }
  const ids: string[] = [];
  // The archive knows nothing of the first of these clusters.
  for (let left = 2; left > 0; left--) {
    await using db = await start({ restoreFrom: url(path) });
    await db.databases.create('shop', { changes: true });
    const shop = db.database('shop');
    await shop.execute('CREATE TABLE t (a)');
    await shop.execute('INSERT INTO t VALUES (2)');
    for (const since of ids)
      await assert.rejects(shop.changes({ since }).next(), { reason: 'replaced' });
    for await (const { id } of shop.changes({ since: '0' })) {
      ids.push(String(id));
      break;
    }
  }
});

test('a missing, truncated or altered object never gives a wrong state', async () => {
  const path = await folder();
  {
    await using db = await start({ archive: url(path) });
    await db.execute('CREATE TABLE t AS SELECT 0 a');
    await db.databases.fork('main', 'copy');
    for (const a of [1, 2]) await write(db, 'copy', `INSERT INTO t VALUES (${a})`, [path]);
  }
  const names = (await readdir(path, { recursive: true }))
    .filter((name) => name.includes('/') && !name.startsWith('probe/'))
    .sort();
  const damages: Record<string, (file: string) => Promise<void>> = {
    missing: (file) => rm(file),
    truncated: async (file) => truncate(file, (await readFile(file)).length - 5),
    altered: async (file) => {
      const bytes = await readFile(file);
      await writeFile(file, bytes.with(30, (bytes[30] ?? 0) ^ 1));
    },
  };
  for (const name of names)
    for (const [kind, damage] of Object.entries(damages)) {
      // Nothing shows that the newest object has ever existed.
      if (kind === 'missing' && name === names.at(-1)) continue;
      const copy = await folder();
      await cp(path, copy, { recursive: true });
      await damage(join(copy, name));
      const verdict = await run(() => verify({ archiveKey: null }, url(copy))).catch(String);
      assert.match(verdict, /^1 [^]*FAILED|Cannot read the archive/, `${kind} ${name}`);
      const result = await restored(copy, { db: 'copy' }).then(String, String);
      assert.match(
        result,
        /^0,1,2$|can be restored|archive still has|no other copy|keys/,
        `${kind} ${name}`,
      );
    }
  assert(names.length >= 5);
});

test('a second cluster cannot write to an archive, and a restored one gets a branch', async () => {
  const [path, errors] = [await folder(), [] as string[]];
  const directory = await folder();
  await using db = await start({ archive: url(path) });
  await write(db, 'main', 'CREATE TABLE t AS SELECT 1 a', [path]);
  await (await start({ directory, restoreFrom: url(path) })).close();
  await write(db, 'main', 'INSERT INTO t VALUES (2)', [path]);
  {
    await using stranger = await start({ archive: url(path) }, errors);
    await stranger.execute('CREATE TABLE u (b)');
    const error = await until('an error', () => errors.pop() ?? null);
    assert.match(error, /belongs to the cluster.*--restore-from.*URL of its own/);
  }
  assert.deepEqual(await restored(path), [1, 2]);

  const problems = new WatchedProblems();
  await using other = await start({ directory, archive: url(path), logger: problems.logger });
  await other.execute('INSERT INTO t VALUES (-1)');
  await untilPasts(path, [1, 2], [1, -1]);
  const loss = await until('the loss', () => problems.of('archive-branch') || null);
  assert.match(loss, /^The branch root of the archive has writes to main /);
});

test('an idle owner opens its branch again after a restore, and both say so', async () => {
  const path = await folder();
  const [ofOwner, ofTrial] = [new WatchedProblems(), new WatchedProblems()];
  // With this retention, the writers check the archive every five seconds.
  const options = { archive: url(path), restoreFrom: url(path), archiveRetentionMs: 40_000 };
  await using db = await start({ ...options, logger: ofOwner.logger });
  await write(db, 'main', 'CREATE TABLE t AS SELECT 1 a', [path]);
  await using trial = await start({ ...options, logger: ofTrial.logger });
  await trial.execute('INSERT INTO t VALUES (-1)');
  for (const problems of [ofOwner, ofTrial])
    await until('the loss', () => problems.of('archive-branch') || null);
  await untilPasts(path, [1], [1, -1]);
  await write(db, 'main', 'INSERT INTO t VALUES (2)', [`${path}?branch=root`]);
  await untilPasts(path, [1, 2], [1, -1]);
});

test('a required restore refuses an empty archive, and works once it is there', async () => {
  const [path, directory] = [await folder(), await folder()];
  const options = { archive: url(path), restoreFrom: url(path) };
  const required = { ...options, directory, restoreRequired: true };
  await assert.rejects(start(required), /the archive has no content/);
  assert.deepEqual(await readdir(path), []);
  {
    await using db = await start(options);
    await write(db, 'main', 'CREATE TABLE t AS SELECT 1 a', [path]);
  }
  const cluster = join(await folder(), 'cluster');
  const init = (...words: string[]): Promise<{ stdout: string }> =>
    runProgram(['init', '--dir', cluster, ...words]);
  await init('a');
  const { stdout } = await init('--restore', 'b', '--archive', url(path));
  assert.match(stdout, /The archive has 1 database/);
  {
    await using db = await start(required);
    await db.execute('INSERT INTO t VALUES (2)');
  }
  // The node has begun its branch, and uploaded the row, before it has stopped.
  assert.deepEqual(await restored(path), [1, 2]);
});

test('a copy of a data directory cannot continue the archive of the original', async () => {
  const [path, directory, copy] = [await folder(), await folder(), await folder()];
  for (const sql of ['CREATE TABLE t AS SELECT 1 a', 'INSERT INTO t VALUES (2)']) {
    await cp(directory, copy, { recursive: true });
    await using db = await start({ directory, archive: url(path) });
    await write(db, 'main', sql, [path]);
  }
  {
    await using other = await start({ directory: copy, archive: url(path) });
    const refusal = { code: 'not-ready', message: /were rolled back, or are a copy/ };
    await assert.rejects(other.execute('INSERT INTO t VALUES (3)'), refusal);
  }
  const own = await folder();
  await using other = await start({ directory: copy, archive: url(own) });
  await write(other, 'main', 'INSERT INTO t VALUES (4)', [own]);
  assert.deepEqual(await restored(path), [1, 2]);
  assert.deepEqual(await restored(own), [1, 4]);
});

test('a cluster goes on in a branch if a copy begins to use its archive', async () => {
  const [path, directory, copy] = [await folder(), await folder(), await folder()];
  {
    await using db = await start({ directory, archive: url(path) });
    await write(db, 'main', 'CREATE TABLE t AS SELECT 1 a', [path]);
  }
  await cp(directory, copy, { recursive: true });
  const problems = new WatchedProblems();
  await using db = await start({ directory, archive: url(path), logger: problems.logger });
  // This waits for the comparison, and changes nothing that the archive has.
  await db.databases.configure('main', {});
  {
    await using other = await start({ directory: copy, archive: url(path) });
    // The original may notice the copy at once, and a reader must then choose.
    await write(other, 'main', 'INSERT INTO t VALUES (2)', [`${path}?branch=root`]);
  }
  await db.execute('INSERT INTO t VALUES (3)');
  const loss = await until('the loss', () => problems.of('archive-branch') || null);
  assert.match(loss, /^The branch root of the archive has writes to main /);
  await db.execute('INSERT INTO t VALUES (4)');
  await untilPasts(path, [1, 2], [1, 3, 4]);
});

test('entries that no node has kept leave a gap, which a restore names', async () => {
  const [path, directory] = [await folder(), await folder()];
  let lost: number;
  {
    await using db = await start({ directory, archive: url(path) });
    await write(db, 'main', 'CREATE TABLE t AS SELECT 1 a', [path]);
  }
  {
    await using db = await start({ directory, historyBytesMax: 0 });
    lost = (await db.execute('INSERT INTO t VALUES (2)')).index;
    await db.execute('INSERT INTO t VALUES (3)');
  }
  await using db = await start({ directory, archive: url(path) });
  await write(db, 'main', 'INSERT INTO t VALUES (4)', [path]);
  assert.deepEqual(await restored(path), [1, 2, 3, 4]);
  await assert.rejects(restored(path, { at: String(lost) }), /has it from .*, and from /);
  assert.match(
    await run(() => list({ archiveKey: null }, url(path))),
    /^0 main\n {2}.*\n {2}.*\n0 users/,
  );
});

test('an erasure keeps no other database from being restored to a time', async () => {
  const [path, directory] = [await folder(), await folder()];
  {
    await using db = await start({ directory, archive: url(path) });
    await db.databases.create('secret');
    await write(db, 'main', 'CREATE TABLE t AS SELECT 1 a', [path]);
    await write(db, 'secret', 'CREATE TABLE t AS SELECT 2 a', [path]);
  }
  const before = new Date().toISOString();
  {
    // The archive is behind, and so misses the end of the database.
    await using db = await start({ directory });
    await db.databases.drop('secret');
    await db.databases.erase('secret');
    await db.databases.create('secret');
    await db.database('secret').execute('CREATE TABLE t AS SELECT 3 a');
  }
  const later = new Date().toISOString();
  {
    await using db = await start({ directory, archive: url(path) });
    await write(db, 'secret', 'DELETE FROM t', [path]);
  }
  const file = await restored(path, { db: 'secret', at: later });
  const problems = new WatchedProblems();
  const { logger } = problems;
  await using db = await start({ restoreFrom: url(path), restoreAt: before, logger });
  assert.deepEqual([file, await db.query('SELECT a FROM t')], [[3], [{ a: 1 }]]);
  assert.match(problems.of('restore-loss'), /secret is left out: the archive has it from/);
});

test('old objects expire, and the newest state stays', async () => {
  const path = await folder();
  await using db = await start({ archive: url(path), archiveRetentionMs: 1000 });
  await write(db, 'main', 'CREATE TABLE t AS SELECT 1 a', [path]);
  const count = async (name: string): Promise<number> => (await readdir(join(path, name))).length;
  await until('the deletion', async () => (await count('log')) === 1 || null);
  await db.close();
  assert.deepEqual(await restored(path), [1]);
});

/** Writes the objects of a stored archive to a new folder, and returns that. */
async function unpack(file: string): Promise<string> {
  const path = await folder();
  const text = await readFile(new URL(`testdata/${file}`, import.meta.url), 'utf8');
  for (const [name, content] of Object.entries(JSON.parse(text) as Record<string, string>)) {
    await mkdir(dirname(join(path, name)), { recursive: true });
    await writeFile(join(path, name), content, 'base64');
  }
  return path;
}

test('an archive of version 1 restores', async () => {
  assert.deepEqual(await restored(await unpack('archive.json'), { key: KEY }), [1, 2]);
});

// Its first cluster renamed shop to store and made a new shop. It dropped gone, and was lost
// before it had looked for that database's last entries. A second cluster then took over.
test('an archive of 0.4 restores each name as of its time, and warns of a cut', async () => {
  const [path, key] = [await unpack('archive-0.4.json'), KEY];
  const [beforeRename, afterRename] = ['2024-04-02T05:53:54.254Z', '2024-04-02T05:53:56.274Z'];
  assert.deepEqual(await restored(path, { key }), [1, 6]);
  assert.deepEqual(await restored(path, { key, at: afterRename }), [1]);
  assert.deepEqual(await restored(path, { key, db: 'shop', at: beforeRename }), [2]);
  assert.deepEqual(await restored(path, { key, db: 'shop', at: afterRename }), [3]);
  assert.deepEqual(await restored(path, { key, db: 'store' }), [2]);
  assert.deepEqual(await restored(path, { key, db: 'gone', at: afterRename }), [4]);

  const from = ['--from', url(path), '--archive-key', key];
  const beforeDrop = ['--db', 'gone', '--at', '2024-04-02T05:53:58.954Z'];
  const file = join(await folder(), 'gone.db');
  const { code, stderr } = await runProgram(['restore', file, ...from, ...beforeDrop]);
  assert.equal(code, 0, stderr);
  assert.match(stderr, /may lack changes of gone after .*, so this may be an earlier state/);
});

test('the options of an archive are checked at the start', async () => {
  for (const [options, message] of [
    [{ archive: '/relative' }, /must be file:/],
    [{ archive: 's3://key:secret@bucket' }, /must not contain credentials/],
    [{ archive: 's3://bucket?regoin=x' }, /parameters can be endpoint, region/],
    [{ archive: url(root), historyBytesMax: 0 }, /without history/],
    [{ restoreFrom: url(root), restoreAt: '17' }, /Give a time/],
    [{ restoreFrom: url(join(root, 'none')) }, /the directory does not exist/],
    [{ restoreFrom: url(await folder()) }, /there is no archive/],
  ] as const)
    await assert.rejects(start(options), message);
});
