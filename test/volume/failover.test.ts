// Tier: long
// Guards data: a volume loses its machine.

import assert from 'node:assert/strict';
import { existsSync, readdirSync } from 'node:fs';
import { open } from 'node:fs/promises';

import { poll } from '../cluster/poll.ts';
import { runProgram } from '../cluster/program.ts';
import { Machines } from '../cluster/run/machines.ts';
import { untilReady } from './attached-machines.ts';
import { runHere } from './commands.ts';
import { describe, IDLE, logs, nextStart, sh, step, VOLUME, volumeTests } from './volume-test.ts';

const test = volumeTests(import.meta.filename, 'sqlite3 -version; python3 -V');

const FILES = String.raw`
  mkdir -p a/b 'with space'; chmod 2750 a; head -c 3000000 /dev/urandom > a/b/upload
  ln a/b/upload second; ln -s a/b/upload link; echo key > key; chmod 600 key
  printf x > $'\xff\n'; touch -d 1960-01-01 old; truncate -s 40M sparse; truncate -s 5 sparse
  cp /bin/echo program; ./program runs > ran; mv a/b a/c
  exec 4<>deleted; echo still >&4; rm deleted; test "$(cat /dev/fd/4)" = still
  flock key sh -c '! flock -n key true'
  python3 -c "import mmap; f = open('second', 'r+b'); m = mmap.mmap(f.fileno(), 0)
m[:2] = b'hi'; m.flush()"`;

/** Workers in each journal mode, which are killed at any time. It prints what was acknowledged. */
const WORKERS = `
import os, random, signal, sqlite3, time
for mode in ['wal', 'delete', 'persist']:
    def connect():
        db = sqlite3.connect(mode + '.db', isolation_level=None, timeout=60)
        db.executescript(f'PRAGMA journal_mode = {mode}; PRAGMA synchronous = 0')
        db.execute('PRAGMA cache_size = 5')
        return db
    connect().execute('CREATE TABLE t (k UNIQUE, v)').connection.close()
    def worker():
        read, write = os.pipe()
        if pid := os.fork(): return os.read(read, 1) and pid
        db = connect()
        while True:
            key = os.urandom(8).hex()
            db.execute('INSERT INTO t VALUES (?, randomblob(20000))', (key,))
            os.write(1, (key + '\\n').encode()); os.write(write, b'.'); time.sleep(0.01)
    workers = [worker()]
    for round in range(8):
        if round < 7: workers.append(worker())
        time.sleep(round / 300)
        os.kill(workers[0], signal.SIGKILL); os.waitpid(workers.pop(0), 0)`;

async function threeMachines(flags: readonly string[]) {
  const machines = await Machines.make(3);
  for (const at of [0, 1, 2]) machines.start(at, flags, IDLE);
  return machines;
}

/** Writes to a file that stays open, until the cluster has each line without another call. */
async function checkOpenLog(machines: Machines, at: number): Promise<void> {
  await using log = await open(machines.path(at, 'more/data/log'), 'a');
  for (const line of ['first line', 'second line']) {
    await log.write(line);
    const query = new URLSearchParams({
      db: 'quorlite-volume-other',
      q: 'SELECT CAST(data AS TEXT) FROM block',
    });
    await poll(line, async () => {
      const response = await fetch(`${machines.url(at)}/db/query?${query.toString()}`);
      return (await response.text()).includes(line) || null;
    });
  }
}

test('files of all kinds survive their machine, and are exported as they are', async () => {
  const flags = [...VOLUME, '--volume', 'more/data=other', '--exclude', 'more/data/cache'];
  await using machines = await threeMachines(flags);
  const first = await nextStart(machines);
  await sh(machines.path(first, 'data'), FILES);
  await sh(
    machines.path(first, 'more/data'),
    'mkdir -p cache/d cache/e; echo 1 > cache/d/local; echo 2 > cache/e/f; mv cache/e kept',
  );
  await checkOpenLog(machines, first);
  const before = await describe(machines.path(first, 'data'));
  await machines.kill(first);
  await assert.rejects(sh(machines.path(first), 'echo late > data/key'), /not connected/);
  const second = await nextStart(machines);
  assert.equal(await describe(machines.path(second, 'data')), before);
  assert.equal(await sh(machines.path(second, 'more/data'), 'ls cache; cat kept/f'), '2');

  const target = `${machines.root}/export`;
  const words = ['volume', 'export', '--url', machines.url(3 - first - second), target];
  assert.match((await runProgram(words)).stderr, /name one before the path: data, other/);
  assert.match((await runProgram([...words, '--volume', 'data'])).stderr, /Exported 9 files/);
  assert.equal(await describe(target), before);
  assert.match((await runProgram([...words, '--volume', 'data'])).stderr, /not empty/);

  const again = machines.start(first, flags, IDLE);
  await logs(again, /serves/);
  assert.deepEqual(readdirSync(machines.path(first, 'data')), ['QUORLITE-VOLUME.txt']);
  await assert.rejects(sh(machines.path(first), 'echo lost > data/stray'), /Read-only/);
  again.signal('SIGTERM');
  await again.ended();
  await sh(machines.path(first), 'echo lost > data/stray');
  await logs(machines.start(first, flags, IDLE), /data\/stray.*not mounted/);
});

test('three machines under load, and through two failovers', async () => {
  await using machines = await threeMachines(VOLUME);
  const first = await nextStart(machines);
  let active = first;

  await step('an export under load has the files and the rows of one moment', async () => {
    const folder = machines.path(active, 'data');
    await sh(folder, "touch 0; sqlite3 a.db 'CREATE TABLE t AS SELECT 0 AS n'");
    const loop = `for ((n = 1; ; n++)); do
    test ! -e ../stop || break; echo > $n; sqlite3 a.db "UPDATE t SET n = $n"; rm $((n - 1)); done`;
    const writing = sh(folder, loop);
    for (const at of [0, 1, 2]) {
      const { code, stderr } = await runHere([
        'volume',
        'export',
        '--url',
        machines.url(at),
        machines.path(at, 'out'),
      ]);
      assert.equal(code, 0, stderr);
      assert.ok(
        existsSync(
          machines.path(
            at,
            'out',
            await sh(machines.path(at, 'out'), "sqlite3 a.db 'SELECT n FROM t'"),
          ),
        ),
      );
    }
    await sh(machines.path(active), 'touch stop');
    await writing;
  });

  await step('SQLite files are databases, with all commits of several processes', async () => {
    const acknowledged = (
      await sh(machines.path(first, 'data'), `python3 - <<'END'${WORKERS}\nEND`)
    ).split('\n');
    assert.doesNotMatch(machines.programs[first]?.stderr ?? '', /as bytes|a bug/);
    await machines.kill(first);
    const second = await nextStart(machines);
    active = second;
    await using db = machines.client(3 - first - second);
    const found = new Set<string>();
    for (const name of ['wal', 'delete', 'persist']) {
      const text = await sh(
        machines.path(second, 'data'),
        `sqlite3 ${name}.db 'PRAGMA integrity_check; SELECT k FROM t'`,
      );
      const keys = (await db.database(name).query<{ k: string }>('SELECT k FROM t')).map(
        ({ k }) => k,
      );
      assert.deepEqual(text.split('\n'), ['ok', ...keys]);
      for (const key of keys) found.add(key);
    }
    assert.ok(acknowledged.length >= 24);
    assert.deepEqual(
      acknowledged.filter((key) => !found.has(key)),
      [],
    );
    assert.equal(
      await sh(machines.path(second, 'data'), "sqlite3 wal.db 'PRAGMA journal_mode'"),
      'wal',
    );
  });

  machines.start(first, VOLUME, IDLE);
  await untilReady(machines, first);

  await step('a deposed copy changes nothing', async () => {
    await sh(machines.path(active, 'data'), 'echo first > f');
    machines.programs[active]?.signal('SIGSTOP');
    const late = assert.rejects(sh(machines.path(active, 'data'), 'rm f'));
    const second = await nextStart(machines);
    machines.programs[active]?.signal('SIGCONT');
    await late;
    await machines.kill(second);
    assert.equal(await sh(machines.path(await nextStart(machines), 'data'), 'cat f'), 'first');
  });
});

test('without a majority a call waits, until its command is killed', async () => {
  const script =
    'echo started; until rm go 2>/dev/null; do sleep 0.05; done; mkdir data/d; echo ' +
    'returned; sleep 600';
  await using machines = await Machines.make(2);
  for (const at of [0, 1]) machines.start(at, [...VOLUME, '--cut-off', '1s'], ['sh', '-c', script]);
  const active = await nextStart(machines);
  const other = machines.programs[1 - active];
  other?.signal('SIGSTOP');
  await sh(machines.path(active), 'touch go');
  await logs(machines.programs[active], /lost the majority/);
  const isUnmounted = async () =>
    !(await sh('/', 'cat /proc/mounts')).includes(`${machines.path(active, 'data')} fuse`);
  await poll('the end of the mount', async () => (await isUnmounted()) || null);
  assert.doesNotMatch(machines.programs[active]?.stdout ?? '', /returned/);
  other?.signal('SIGCONT');
  await nextStart(machines);
});
