// Tier: long
// Guards data: a node dies while SQLite writes.

import assert from 'node:assert/strict';

import { Machines } from '../cluster/run/machines.ts';
import { IDLE, nextStart, sh, step, VOLUME, volumeTests } from './volume-test.ts';

const test = volumeTests(import.meta.filename, 'sqlite3 -version; python3 -V');

/** It ends without closing its connections, so that their WALs and journals stay. */
function python(folder: string, script: string): Promise<string> {
  const start = `import os, sqlite3
connections = []
def run(path, sql):
    connections.append(sqlite3.connect(path, isolation_level=None))
    return connections[-1].executescript(sql).connection`;
  return sh(folder, `python3 - <<'END'\n${start}${script}\nos._exit(0)\nEND`);
}

function insert(rows: number, bytes: number): string {
  const numbers = `WITH n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n LIMIT ${rows})`;
  return `${numbers} INSERT INTO t SELECT randomblob(${bytes}) FROM n`;
}

const WAL = 'PRAGMA journal_mode = WAL; CREATE TABLE t (a)';

async function oneMachine(flags: readonly string[] = []) {
  const machines = await Machines.make(1);
  const restart = async (): Promise<void> => {
    await machines.kill(0);
    machines.start(0, [...VOLUME, ...flags], IDLE);
    await nextStart(machines);
  };
  await restart();
  return Object.assign(machines, { restart, folder: machines.path(0, 'data') });
}

test('saves survive the death of their node', async () => {
  await using node = await oneMachine();

  await step('commits that follow the rollback of a large savepoint survive', async () => {
    // The commit ends before the first overwritten frame, or goes on beyond it.
    const rowsAfter = [1, 30, 200];
    for (const rows of rowsAfter)
      await python(
        node.folder,
        `
db = run('${rows}.db', """${WAL}; PRAGMA cache_size = 10; BEGIN; ${insert(1, 1)}; SAVEPOINT s;
  ${insert(100, 3000)}; UPDATE t SET a = randomblob(3000) WHERE rowid > 40; ROLLBACK TO s;
  ${insert(rows, 3000)}; COMMIT""")
for _ in range(5): db.execute('${insert(1, 1)}')`,
      );
    await node.restart();
    for (const rows of rowsAfter)
      assert.equal(
        await sh(
          node.folder,
          `sqlite3 ${rows}.db 'PRAGMA integrity_check; SELECT count(*) FROM t'`,
        ),
        `ok\n${rows + 6}`,
      );
  });

  await step('no call in the middle of a save waits for the node', async () => {
    await sh(node.folder, 'echo old > f');
    await python(
      node.folder,
      `
import signal, time
first = os.open('f', os.O_WRONLY | os.O_TRUNC)
os.kill(${node.programs[0]?.pid}, signal.SIGSTOP); time.sleep(0.3)
file = os.dup(first); os.close(first)
os.fchmod(file, 0o600); os.posix_fallocate(file, 0, 9); os.write(file, b'new')
os.ftruncate(file, 3); os.fchown(file, 0, 0); os.utime(file, (7, 7))
os.kill(${node.programs[0]?.pid}, signal.SIGCONT)`,
    );
    await node.restart();
    assert.equal(await sh(node.folder, "stat -c '%a %Y' f; cat f"), '600 7\nnew');
  });
});

test('a WAL or journal is stored whenever its stored file needs it', async () => {
  await using node = await oneMachine(['--exclude', '**/*-wal', '--exclude', 'data/tmp']);
  await python(
    node.path(0),
    `
run('w.db', '${WAL}; INSERT INTO t VALUES (1)')
for sync in ['FULL', 'OFF']:
    run(sync + '.db', f"""CREATE TABLE t (a); ${insert(100, 3000)}; PRAGMA synchronous = {sync};
      PRAGMA cache_size = 2; BEGIN; UPDATE t SET a = zeroblob(3000)""")`,
  );
  await python(
    node.folder,
    `
assert os.system("""set -e; mkdir tmp; cp ../w.db-wal copied.db-wal; cp ../w.db copied.db
  cp ../w.db renamed.db; cp ../w.db-wal tmp/x; mv tmp/x renamed.db-wal
  cp ../w.db-wal late.db-wal; cp ../w.db tmp/x; mv tmp/x late.db
  for name in FULL.db OFF.db; do
    sqlite3 $name 'CREATE TABLE u (a)'; dd if=../$name of=$name conv=fsync
    test $name = FULL.db || exec 3<$name
    dd if=../$name-journal of=$name-journal conv=fsync
  done
  touch tmp/main.db tmp/main.db-mj0123459AB""") == 0
db = run('tmp/linked.db', '${WAL}')
os.link('tmp/linked.db', 'link.db')
db.execute('INSERT INTO t VALUES (1)')`,
  );
  await node.restart();
  await using client = node.client(0);
  // The super-journal of an excluded file also decides the commits of attached files.
  const names = "SELECT CAST(name AS TEXT) AS text FROM entry WHERE text LIKE 'main.db%'";
  assert.deepEqual(await client.database('quorlite-volume-data').query(names), [
    { text: 'main.db-mj0123459AB' },
  ]);
  const counts = `for name in copied renamed late tmp/linked FULL OFF; do
    echo $name $(sqlite3 $name.db 'SELECT count(*) FROM t WHERE a <> zeroblob(3000)' 2>&1); done`;
  assert.equal(
    await sh(node.folder, counts),
    'copied 1\nrenamed 1\nlate 1\ntmp/linked 1\nFULL 100\nOFF 100',
  );
});

test('a database keeps its name and history through large commits and conversions', async () => {
  await using node = await oneMachine(['--memory', '192MiB']);
  await using client = node.client(0);
  const { databases } = client;
  const mark = async (): Promise<unknown> =>
    (await client.database('a').query('SELECT n FROM mark', [], { level: 'linearizable' }))[0]?.[
      'n'
    ];
  const run = (sql: string) => sh(node.folder, `sqlite3 a.db '${sql}'`);
  await run(
    `BEGIN; CREATE TABLE t (a); ${insert(2, 1e6)}; COMMIT; CREATE TABLE mark AS SELECT 0 n`,
  );
  const changes = [
    () => run(`BEGIN; INSERT INTO t VALUES (zeroblob(13e6)); UPDATE mark SET n = 1; COMMIT`),
    () => run('PRAGMA journal_mode = MEMORY; UPDATE mark SET n = 2'),
    // A journal that SQLite has not made turns the file into bytes.
    () =>
      sh(node.folder, 'head -c 9 /dev/zero > a.db-journal').then(() =>
        run('UPDATE mark SET n = 3'),
      ),
  ];
  for (const [at, change] of changes.entries()) {
    await change();
    assert.equal(await mark(), at + 1);
  }
  const indexes = (await databases.history('a')).map(({ index }) => index).toReversed();
  assert.equal(indexes.length, 4);
  await assert.rejects(databases.restore('a', { at: Number(indexes[0]) - 1 }), /being filled/);
  for (const at of [1, 0]) {
    await databases.restore('a', { at: Number(indexes[at]) });
    await nextStart(node);
    assert.equal(await run('PRAGMA integrity_check; SELECT n FROM mark'), `ok\n${at}`);
  }
});
