// The core of a volume alone. VOLUME_SEEDS=FROM-TO runs other seeds.

import assert from 'node:assert/strict';
import { test } from 'node:test';

import { testFailovers, volumeOf } from './failovers.suite.ts';
import { EMPTY_FOLDER } from './folder.ts';
import type { MemoryStore } from './memory-store.suite.ts';
import type { Recording } from './recording.ts';
import { insertOf, TABLE } from './sqlite-program.ts';
import { rowsIn } from './view.ts';

const [FROM = 0, TO = 0] = (process.env['VOLUME_SEEDS'] ?? '1-1').split('-').map(Number);

function sql(path: string, text: string) {
  return (recording: Recording) =>
    recording.withSqlite((open) => {
      const connection = open(path);
      connection.exec(`PRAGMA page_size = 4096; ${text}`);
      connection.close();
      recording.promise();
    });
}

function created({ seen }: MemoryStore): number {
  return seen.filter((kind) => kind === 'create' || kind === 'reload').length;
}

for (let seed = FROM; seed <= TO; seed++) {
  testFailovers(seed);
  testFailovers(seed, 'fsync');
}

for (const mode of ['WAL', 'DELETE', 'TRUNCATE', 'PERSIST'])
  test(`a file with the journal mode ${mode} becomes a database once, and stays one`, async () => {
    const { store, failOver } = volumeOf(FROM, { journalModes: [mode], handlesFiles: false });
    const programs = await failOver();
    for (let step = 0; step < 400; step++) await programs.step();
    const files = [...programs.folder.names.keys()].filter((path) => path.endsWith('.db'));
    assert.equal(created(store), files.length);
    assert.equal(store.start((queued) => queued).usage.databases, files.length);
    assert.deepEqual(store.notices, []);
  });

test('a file stays one database through commits with and without a journal', async () => {
  const { store, failOver } = volumeOf(1);
  const programs = await failOver();
  const insert = insertOf({ rows: 3, bytes: 3000 });
  for (const mode of ['MEMORY', 'DELETE', 'OFF', 'PERSIST', 'MEMORY'])
    await programs.perform(sql('a.db', `PRAGMA journal_mode = ${mode}; ${TABLE}; ${insert}`));
  assert.deepEqual(store.notices, []);
  await programs.perform(
    sql('a.db', `PRAGMA journal_mode = OFF; PRAGMA synchronous = 0; ${insert}`),
  );
  await failOver();
  assert.equal(created(store), 1);
  assert.deepEqual(store.notices, ['unsynced']);
});

test('a commit that no recovery would find in its WAL fails', async () => {
  const { store, failOver } = volumeOf(1);
  const programs = await failOver();
  const commit = programs.perform((recording) => {
    const wal = 'PRAGMA locking_mode = EXCLUSIVE; PRAGMA journal_mode = WAL';
    sql('a.db', `${wal}; ${TABLE}`)(recording);
    // The first frame begins with the number of its page.
    for (const { call } of recording.calls)
      if (call.kind === 'write' && call.position === 32) call.data[3] = 9;
  });
  await assert.rejects(commit, /EIO/);
  await store.durable();
  assert.deepEqual(store.notices, ['refused commit']);
});

test('a backup stays bytes', async () => {
  const { store, failOver } = volumeOf(1);
  const programs = await failOver();
  await programs.perform(
    sql('a.db', `${TABLE}; ${insertOf({ rows: 50, bytes: 3000 })}; VACUUM INTO 'b.db'`),
  );
  await failOver();
  assert.equal(created(store), 1);
});

test('SQLite files beyond the limit stay bytes, with a notice', async () => {
  const { store, failOver } = volumeOf(1);
  const programs = await failOver({ databases: 1 });
  for (const path of ['a.db', 'b.db']) await programs.perform(sql(path, TABLE));
  await failOver();
  assert.equal(created(store), 1);
  assert.deepEqual(store.notices, ['kept as bytes']);
});

test('a call beyond a limit gets ENOSPC, until something is deleted', async () => {
  const write = (path: string, length: number) => (recording: Recording) => {
    const handle = recording.open(path);
    recording.write(handle, 0, new Uint8Array(length));
    recording.add({ kind: 'close', handle });
  };
  const programs = await volumeOf(1).failOver({ bytes: 100, inodes: 3 });
  await programs.perform(write('x', 100));
  await assert.rejects(programs.perform(write('y', 1)), /ENOSPC/);
  await assert.rejects(
    programs.perform((recording) => recording.open('z')),
    /ENOSPC/,
  );
  await programs.perform((recording) => recording.add({ kind: 'remove', path: 'x' }));
  await programs.perform(write('z', 100));
});

test('a database that differs at the end of a WAL is corrected, and reported', async () => {
  const { store, failOver } = volumeOf(1);
  const programs = await failOver();
  await programs.perform(sql('a.db', `${TABLE}; CREATE TABLE u (a)`));
  const handle = store.handle.bind(store);
  store.handle = (request) => {
    if (request.kind !== 'commit' || !request.numbers.includes(2)) return handle(request);
    store.handle = handle;
    return Promise.resolve();
  };
  const wal = 'PRAGMA locking_mode = EXCLUSIVE; PRAGMA journal_mode = WAL';
  await programs.perform(
    sql('a.db', `${wal}; INSERT INTO t VALUES (1, 1); INSERT INTO u VALUES (1)`),
  );
  await failOver();
  assert.deepEqual(store.notices, ['repaired']);
});

test('two commits over two files each may overlap', async () => {
  const { failOver } = volumeOf(1);
  const programs = await failOver();
  const rows = { rows: 5, bytes: 3000 };
  const joint = (main: string, other: string) =>
    sql(
      main,
      `ATTACH '${other}' AS o; BEGIN; UPDATE t SET k = random(); UPDATE o.t SET k = ` +
        'random(); COMMIT',
    );
  for (const name of 'abcd')
    await programs.perform(sql(`${name}.db`, `${TABLE}; ${insertOf(rows)}`));
  await programs.perform((recording) => {
    const before = recording.folder;
    joint('c.db', 'd.db')(recording);
    const calls = recording.calls.splice(0).map(({ call }) => call);
    const decided = calls.findIndex((call) => call.kind === 'remove');
    const halfway = calls.findLastIndex((call) => call.kind === 'write');
    recording.folder = before;
    for (const call of calls.slice(0, halfway)) recording.add(call);
    joint('a.db', 'b.db')(recording);
    for (const call of calls.slice(halfway, decided + 1)) recording.add(call);
    recording.promise();
  });
  const { folder } = await failOver();
  assert.equal(rowsIn(folder, 'd.db'), rowsIn(programs.folder, 'd.db'));
});

for (const isFailover of [false, true])
  test(`a journal that SQLite ignores covers no commit (failover: ${isFailover})`, async () => {
    const { store, failOver } = volumeOf(1);
    let programs = await failOver();
    const insert = insertOf({ rows: 1, bytes: 1 });
    for (const name of 'ab') await programs.perform(sql(`${name}.db`, TABLE));
    await programs.perform((recording) => {
      sql(
        'a.db',
        `ATTACH 'b.db' AS o; BEGIN; ${insert}; INSERT INTO o.t VALUES (1, 1); COMMIT`,
      )(recording);
      // The process dies when it has deleted the super-journal.
      recording.calls.length = recording.calls.findIndex(({ call }) => call.kind === 'remove') + 1;
      recording.folder = recording.calls.at(-1)?.folder ?? EMPTY_FOLDER;
      for (const handle of recording.folder.handles.keys())
        recording.add({ kind: 'close', handle });
    });
    if (isFailover) programs = await failOver();
    const modes =
      'PRAGMA locking_mode = EXCLUSIVE; PRAGMA journal_mode = OFF; PRAGMA synchronous = 1';
    await programs.perform((recording) => {
      recording.withSqlite((open) => open('a.db').exec(`${modes}; ${insert}; ${insert}`));
      recording.promise();
    });
    store.start(() => 0);
    assert.match(rowsIn((await failOver()).folder, 'a.db'), /^3 rows/);
  });

test("files that only have the names of SQLite's are all kept", async () => {
  const { failOver } = volumeOf(1);
  const names = ['x', 'x-wal', 'x-shm'];
  await (
    await failOver()
  ).perform((recording) => {
    for (const name of names) recording.add({ kind: 'close', handle: recording.open(name) });
    recording.promise();
  });
  assert.deepEqual([...(await failOver()).folder.names.keys()], names);
});
