// Tier: long

import assert from 'node:assert/strict';

import { unfilledFirstPage } from '../../src/sqlite/pages/first-page.ts';
import { poll } from '../cluster/poll.ts';
import { Machines } from '../cluster/run/machines.ts';
import { repetitions } from '../soak.ts';
import { runHere } from './commands.ts';
import { IDLE, listed, logs, nextStart, sh, step, VOLUME, volumeTests } from './volume-test.ts';

const test = volumeTests(import.meta.filename, 'sqlite3 -version; strace -V');

/** So many rows of 100 kB exceed an eighth of this memory, which one request may add to a log. */
const MEMORY_MIB = repetitions({ usual: 192, soak: 512 });
const LARGE_ROWS = repetitions({ usual: 270, soak: 700 });

/** A volume refuses files when less than 64 MiB are free. */
const DISK_MIB = repetitions({ usual: 116, soak: 236 });

async function oneMachine(flags: readonly string[] = []) {
  const machines = await Machines.make(1);
  machines.start(0, [...VOLUME, ...flags], IDLE);
  await nextStart(machines);
  await inVolume(
    machines,
    "sqlite3 a.db 'CREATE TABLE t (n); CREATE INDEX i ON t (n); INSERT INTO t VALUES (1)'",
  );
  return machines;
}

function inVolume(machines: Machines, script: string): Promise<string> {
  return sh(machines.path(0, 'data'), script);
}

test('one node serves the databases of its volume', async () => {
  await using machines = await oneMachine();
  await using db = machines.client();

  await step('clients read a database of a volume, and cannot change it', async () => {
    const a = db.database('a');
    const refused = /belongs to (?:a|the) volume/;
    assert.deepEqual(await a.query(`SELECT n FROM t ${' '.repeat(100_000)}`), [{ n: 1 }]);
    await assert.rejects(a.query('SELECT * FROM missing'), /no such table/);
    for (const sql of [
      'DELETE FROM t',
      'SELECT 1; DROP TABLE t',
      'WITH u AS (SELECT 1) DELETE FROM t',
      'VACUUM',
      'PRAGMA user_version = 1',
    ])
      await assert.rejects(a.execute(sql), refused, sql);
    await assert.rejects(
      a.transaction((tx) => tx.execute('DELETE FROM t')),
      refused,
    );
    // It runs as a read, or is refused if a busy node could not tell in time that it is one.
    await a
      .execute('SELECT * FROM pragma_optimize(0x10002)')
      .catch((error: unknown) => assert.match(String(error), /no right to use it/));
    const long = `SELECT * FROM pragma_optimize(0x10002) ${' '.repeat(100_000)}`;
    await assert.rejects(a.execute(long), /no right to use it/);
    const loaded = await fetch(`${machines.url(0)}/db/load?db=a`, {
      method: 'POST',
      body: 'DELETE FROM t;',
    });
    assert.match(await loaded.text(), refused);
    await assert.rejects(db.databases.drop('a'), refused);
    await assert.rejects(db.databases.rename('a', 'b'), refused);
    await assert.rejects(db.databases.configure('a', { changes: true }), refused);
    await assert.rejects(db.databases.restore('quorlite-volume-data', { at: new Date() }), refused);
    await db.databases.fork('a', 'copy');
    await db.database('copy').execute('DELETE FROM t');
    assert.deepEqual(await a.query('SELECT n, (SELECT count(*) FROM sqlite_schema) AS s FROM t'), [
      { n: 1, s: 2 },
    ]);
  });

  await step('commits that wait for no majority are a problem until their mount ends', async () => {
    await listed(machines, 'commit-unsynced', 0);
    const careless =
      'PRAGMA journal_mode = OFF; PRAGMA synchronous = OFF; INSERT INTO t VALUES (9)';
    await inVolume(machines, `sqlite3 a.db '${careless}'`);
    const [{ file, ...rest }] = await listed(machines, 'commit-unsynced');
    assert.deepEqual(file, { volume: 'data', path: 'a.db' });
    assert.doesNotMatch(JSON.stringify(rest), /a\.db/);
    await runHere(['app', 'restart', '--url', machines.url(0)]);
    await nextStart(machines);
    await listed(machines, 'commit-unsynced', 0);
  });

  await step('a load leaves no journal of the replaced content', async () => {
    const joint = "ATTACH 'b.db' AS b; BEGIN; DELETE FROM t; DELETE FROM u; COMMIT";
    // The process dies when it has deleted the super-journal, so the volume stores both journals.
    await inVolume(
      machines,
      `sqlite3 b.db 'CREATE TABLE u AS SELECT 1'; sqlite3 ../new 'CREATE TABLE kept (a)'
     ! strace -o /dev/null -e 'inject=/^unlink:signal=KILL:when=2' sqlite3 a.db "${joint}"
     test -s a.db-journal`,
    );
    await db.databases.load('a', machines.path(0, 'new'));
    await nextStart(machines);
    assert.equal(
      await inVolume(machines, 'echo *; sqlite3 a.db .tables'),
      'a.db b.db b.db-journal\nkept',
    );
  });

  await step('a sink whose certificate is in the volume fails with that reason', async () => {
    const post = async (route: string, body: unknown) => {
      const headers = { 'content-type': 'application/json' };
      const signal = AbortSignal.timeout(30_000);
      const request = { method: 'POST', headers, signal, body: JSON.stringify(body) };
      const response = await fetch(machines.url(0) + route, request);
      assert.ok(response.ok, await response.text());
    };
    const url = machines.url(0).replace('http', 'https');
    const out = { url, caFile: machines.path(0, 'data/ca.pem') };
    await post('/databases/main/settings', { changes: true, sinks: { out } });
    await post('/db/execute', ['CREATE TABLE t (a)', 'INSERT INTO t VALUES (1)']);
    await logs(machines.programs[0], /ca.pem is in a volume/);
  });

  await step('only an administrator reaches the files of a volume', async () => {
    await db.users.add('root', { password: 'secret', perms: ['all'] });
    const ask = (user: string, method: string, path: string, body: string | null = null) =>
      fetch(machines.url(0) + path, {
        method,
        body,
        headers: { authorization: `Basic ${btoa(`${user}:secret`)}` },
      });
    const perms = ['query', 'execute', 'backup', 'load', 'databases', 'status'];
    const grants = { password: 'secret', perms, databases: { main: { perms: ['all'] } } };
    assert.equal((await ask('root', 'PUT', '/users/analyst', JSON.stringify(grants))).status, 200);
    const folder = 'quorlite-volume-data';
    assert.equal((await ask('analyst', 'GET', '/db/query?db=a&q=SELECT+1')).status, 200);
    const at = new Date().toISOString();
    for (const [method, path, body] of [
      ['GET', `/db/query?db=${folder}&q=SELECT+1`],
      ['GET', `/db/backup?db=${folder}`],
      ['GET', '/volumes/data'],
      ['GET', `/volumes/data?at=${at}`],
      ['GET', '/volumes/data/files'],
      ['GET', '/volumes/data/file?path=a.db'],
      ['GET', `/volumes/data/diff?at=${at}`],
      ['GET', '/volumes/data/timeline'],
      ['POST', '/volumes/restore', JSON.stringify({ volumes: ['data'], at })],
      ['POST', `/databases/${folder}/fork?to=mine`],
      ['POST', `/databases/${folder}/restore?force&at=${new Date().toISOString()}`],
    ] as const) {
      assert.equal((await ask('analyst', method, path, body)).status, 401, path);
      assert.equal((await ask('root', method, path, body)).status, 200, path);
    }
  });
});

test('one node replaces the databases of its volume', async () => {
  await using machines = await oneMachine();
  await using db = machines.client();

  await step('a path keeps its name and its history when its file is replaced', async () => {
    const has = (n: number) => async () =>
      (
        await db
          .database('a')
          .get('SELECT n FROM t')
          .catch(() => null)
      )?.['n'] === n || null;
    await inVolume(machines, 'sleep 0.1');
    const at = new Date();
    await inVolume(
      machines,
      "sleep 0.1; sqlite3 new 'CREATE TABLE t AS SELECT 2 AS n'; mv new a.db",
    );
    await poll('the renamed file', has(2));
    await inVolume(
      machines,
      "sqlite3 ../new 'CREATE TABLE t AS SELECT 3 AS n'; cp ../new a.db; rm ../new",
    );
    await poll('the copied file', has(3));
    await db.databases.restore('a', { at });
    await nextStart(machines);
    assert.equal(
      await inVolume(machines, "sqlite3 a.db 'INSERT INTO t VALUES (4); SELECT n FROM t'"),
      '1\n4',
    );
    await inVolume(machines, "rm a.db; mkdir bob; sqlite3 bob/a.db 'CREATE TABLE t (n)'");
    const names = async () => (await db.databases.list()).map(({ name }) => name).join();
    await poll(
      'the drop',
      async () => (await names()) === 'data-bob-a,main,quorlite-volume-data' || null,
    );

    await db.databases.drop('data-bob-a', { force: true });
    await nextStart(machines);
    await assert.rejects(inVolume(machines, 'cat bob/a.db'), /Input\/output error/);
    await logs(machines.programs[0], /bob\/a.db.*lacks its database/);
    const [{ file }] = await listed(machines, 'file-unreadable');
    assert.deepEqual(file, { volume: 'data', path: 'bob/a.db' });
    await assert.rejects(db.databases.restore('a'), /no longer uses it/);
    await db.databases.fork('a', 'earlier', { at });
    assert.deepEqual(await db.database('earlier').query('SELECT n FROM t'), [{ n: 1 }]);
    await db.databases.restore('data-bob-a', { force: true });
    assert.equal(await inVolume(machines, "sqlite3 bob/a.db 'SELECT count(*) FROM t'"), '0');
  });

  await step('a database that was only partly filled never passes for an empty one', async () => {
    await inVolume(
      machines,
      "sqlite3 b.db 'CREATE TABLE t AS SELECT randomblob(3e6); CREATE TABLE u (a)'",
    );
    const [filled] = await db.databases.history('b');
    await assert.rejects(
      db.databases.restore('b', { at: Number(filled?.index) - 1 }),
      /being filled/,
    );
    // A cluster that is restored from an archive without a complete moment can have such a state.
    const body = Buffer.from(unfilledFirstPage(1));
    const response = await fetch(`${machines.url(0)}/db/load?db=b`, { method: 'POST', body });
    assert.equal(response.status, 200, await response.text());
    await nextStart(machines);
    await assert.rejects(inVolume(machines, 'cat b.db > /dev/null'), /Input\/output error/);
    await logs(machines.programs[0], /b.db.*lacks its database/);
  });
});

test('a stale reader, an orphan and a final deletion are each a problem', async () => {
  await using machines = await oneMachine(['--history-size', '4MiB']);
  await using db = machines.client();
  const at = new Date();
  await inVolume(machines, "sqlite3 b.db 'CREATE TABLE t (n)'");
  const reader = await inVolume(machines, 'exec 3<a.db; cd /; sleep 600 >/dev/null 2>&1 & echo $!');
  await db.databases.restore('quorlite-volume-data', { at, force: true });
  await nextStart(machines);
  assert.equal((await listed(machines, 'stale-reader'))[0].subject, reader);
  process.kill(Number(reader));
  await listed(machines, 'stale-reader', 0);

  assert.equal((await listed(machines, 'orphan-kept'))[0].subject, 'b');
  await db.databases.drop('b', { force: true });
  await listed(machines, 'orphan-kept', 0);

  await inVolume(machines, "sqlite3 a.db 'INSERT INTO t VALUES (randomblob(5e6))'; rm a.db");
  assert.match((await listed(machines, 'file-undo-missing'))[0].message, /of a .*--history-size/);
});

test("a commit beyond a node's memory succeeds, and outlasts the death of the mount", async () => {
  await using machines = await oneMachine([
    '--memory',
    `${MEMORY_MIB}MiB`,
    '--exclude',
    '**/*.log',
  ]);
  const rows =
    `WITH n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n LIMIT ${LARGE_ROWS}) SELECT ` +
    'randomblob(100000) FROM n';
  await inVolume(machines, `echo local > a.log; sqlite3 a.db 'CREATE TABLE u AS ${rows}'`);
  await sh('/', `pkill -9 -P ${machines.programs[0]?.pid} -f isPrivate`);
  await nextStart(machines);
  assert.equal(
    await inVolume(
      machines,
      "cat a.log; sqlite3 a.db 'PRAGMA quick_check; SELECT count(*) FROM u'",
    ),
    `local\nok\n${LARGE_ROWS}`,
  );
});

test('a full disk gives ENOSPC, and a SQLite file outside the volume is reported', async () => {
  await using machines = await Machines.make(1);
  await sh(machines.path(0), `mkdir disk; mount -t tmpfs -o size=${DISK_MIB}m none disk`);
  const script = "sqlite3 outside.db 'CREATE TABLE t (a)'; echo started; exec sleep 600";
  const node = machines.start(0, [...VOLUME, '--data', 'disk/node'], ['sh', '-c', script]);
  await nextStart(machines);
  await logs(node, /outside.db.*Move it into a volume/);
  await assert.rejects(
    inVolume(machines, 'echo kept > small; cat /dev/urandom > large'),
    /No space left/,
  );
  assert.equal(await inVolume(machines, 'rm large; cat small'), 'kept');
  assert.doesNotMatch(node.stderr, /application was killed/);
});

test('only what a pattern names is local, and that is kept without the pattern', async () => {
  await using machines = await oneMachine(['--exclude', 'data/log*/*', '--exclude', 'data/tmp']);
  const time = await inVolume(
    machines,
    `mkdir logs tmp; echo 1 > logs/a; echo 2 > logins; echo 3 > tmp-journal
     (cd tmp; for n in {1..18}; do mkdir ${'n'.repeat(240)}; cd -P n*; done; echo deep > f)
     sqlite3 a.db 'DELETE FROM t'; stat --cached=never -c %y a.db; sha256sum a.db`,
  );
  machines.programs[0]?.signal('SIGTERM');
  await machines.programs[0]?.ended();
  // A deployment makes the folder anew.
  await sh(machines.path(0), 'rm -r data');
  await machines.start(0, [...VOLUME, '--exclude', 'data/logs'], ['true']).ended();
  await logs(machines.start(0, VOLUME, IDLE), /formerly-excluded.*while --exclude named them/);
  await nextStart(machines);
  const kept = '../quorlite-data/volumes/data/formerly-excluded/*/logs/a';
  assert.equal(
    await inVolume(machines, `cat ${kept} logins tmp-journal; stat -c %y a.db; sha256sum a.db`),
    `1\n2\n3\n${time}`,
  );
});
