// Tier: long
// Guards data: a restore replaces the files of a volume.

import assert from 'node:assert/strict';
import { existsSync } from 'node:fs';
import { setTimeout as delay } from 'node:timers/promises';

import { until } from '../cluster/nodes.ts';
import { poll } from '../cluster/poll.ts';
import { Program } from '../cluster/program.ts';
import { Machines } from '../cluster/run/machines.ts';
import { quorlite } from './commands.ts';
import { IDLE, logs, nextStart, sh, VOLUME, volumeTests } from './volume-test.ts';

const test = volumeTests(import.meta.filename, 'sqlite3 -version');

const BEFORE = `mkdir docs; echo 1 > docs/é; echo 2 > key; ln -s key link
  for name in a b gone; do sqlite3 $name.db "CREATE TABLE t AS SELECT '$name' AS n"; done
  sqlite3 a.db 'PRAGMA journal_mode = WAL; INSERT INTO t VALUES (1)'
  sqlite3 b.db 'INSERT INTO t VALUES (2)'`;

const MISTAKE = `sqlite3 b.db 'INSERT INTO t VALUES (3)'; rm -r docs gone.db; echo 3 >> key
  mv a.db x; mv b.db a.db; mv x b.db; sqlite3 new.db 'CREATE TABLE t AS SELECT 4 AS n'`;

/** Describes the names, bytes and rows in a directory. */
function contentOf(directory: string): Promise<string> {
  return sh(
    directory,
    `for file in $(find . -mindepth 1 | LC_ALL=C sort); do
       stat -c '%N %A' $file
       case $file in
         *.db) sqlite3 $file 'PRAGMA journal_mode' .dump;;
         *) test -d $file || cat $file;;
       esac
     done`,
  );
}

/** Returns a time after all that has happened, and before all that follows. */
async function now(): Promise<string> {
  const time = new Date().toISOString();
  await delay(5);
  return time;
}

/** Runs `quorlite volume`, and returns its exit code and its output. */
function volume(machines: Machines, ...words: string[]): Promise<string> {
  return quorlite(machines, 'volume', ...words);
}

test('a restore takes all volumes back, and can be undone', async () => {
  await using machines = await Machines.make(1);
  const node = machines.start(0, [...VOLUME, '--volume', 'more'], IDLE);
  await nextStart(machines);
  await using db = machines.client();
  const data = machines.path(0, 'data');
  const contents = async () => [await contentOf(data), await sh(data, 'cat ../more/file')];
  const names = async () => (await db.databases.list()).map(({ name }) => name).join();
  await sh(data, `echo old > ../more/file; ${BEFORE}`);
  const at = await now();
  const before = await contents();
  await sh(data, `${MISTAKE}; echo new > ../more/file`);
  const after = await contents();

  assert.match(
    await volume(machines, 'restore', '--at', '1h ago'),
    /^1: .*did not have the volume then. Check the time, .* volume list. Nothing has changed/,
  );
  for (const [request, refusal] of [
    [{ undo: true }, /no record of a restore/],
    [{ at: '17:00' }, /give a time with its zone/],
    [{ at: '99999' }, /the log of its folder ends at index/],
    [{ at: '17', volumes: ['data', 'more'] }, /Name one volume/],
    [{ at: '2999-01-01T00:00:00Z' }, /in the future/],
    [{ at, undo: true }, /give either/],
    [{ at, volumes: ["it's"] }, /there is no volume/],
    [{ at, dryRun: true }, /there is no field/],
  ] as const) {
    const body = JSON.stringify({ volumes: ['data'], ...request });
    const response = await fetch(`${machines.url(0)}/volumes/restore`, { method: 'POST', body });
    assert.match(await response.text(), refusal);
  }
  assert.doesNotMatch(node.stderr, /application was killed/);

  assert.match(
    await volume(machines, 'restore', '--at', at),
    /^0: Restored the volume data .*\nRestored the volume more /,
  );
  await nextStart(machines);
  assert.deepEqual(await contents(), before);
  const expected = 'a,b,gone,main,quorlite-volume-data,quorlite-volume-more';
  await poll('the names', async () => (await names()) === expected || null);
  const rowOfA = () =>
    db
      .database('a')
      .get('SELECT n FROM t')
      .catch(() => null);
  await poll('the name a', async () => (await rowOfA())?.['n'] === 'a' || null);

  assert.match(await volume(machines, 'restore', '--undo'), /^0: /);
  await nextStart(machines);
  assert.deepEqual(await contents(), after);

  // One database without its history keeps all others from changing.
  await db.databases.erase('gone');
  assert.match(
    await volume(machines, 'restore', '--at', at),
    /^1: .*"gone.db".*Nothing has changed/,
  );
  assert.deepEqual(await contents(), after);
});

test('a restore ends without its client and its leader', async () => {
  await using machines = await Machines.make(3);
  const nodes = [0, 1, 2].map((at) => machines.start(at, VOLUME, IDLE));
  const data = machines.path(await nextStart(machines), 'data');
  await sh(data, BEFORE);
  const at = await now();
  const before = await contentOf(data);
  await sh(data, MISTAKE);
  await using client = new Program(['volume', 'restore', '--at', at, '--url', machines.url(0)]);
  const leader = await until(
    'the restore',
    () => nodes.find(({ stderr }) => stderr.includes('Preparing a restore')) ?? null,
  );
  client.signal('SIGKILL');
  await machines.kill(nodes.indexOf(leader));
  const folders = [0, 1, 2]
    .filter((one) => nodes[one] !== leader)
    .map((one) => machines.path(one, 'data'));
  const restored = async (): Promise<string | null> => {
    for (const folder of folders) {
      const content = await sh(folder, 'test -d docs')
        .then(() => contentOf(folder))
        .catch(() => null);
      if (content !== null) return content;
    }
    return null;
  };
  const found = await poll('the restored files', restored, 180_000).catch((cause: unknown) => {
    throw new Error(nodes.map(({ stderr }) => stderr.slice(-5000)).join('\n'), { cause });
  });
  assert.equal(found, before);

  // A standby stages this copy while a node is down. The active node must not take its lead away.
  const isStandby = (one: number) =>
    nodes[one] !== leader && !existsSync(machines.path(one, 'data/docs'));
  await using db = machines.client([0, 1, 2].find(isStandby));
  await poll('the load', () =>
    db.databases.restore('quorlite-volume-data', { at: new Date(), force: true }).catch(() => null),
  );
});

test('an export gives an earlier moment, one path, and an archive without a cluster', async () => {
  await using machines = await Machines.make(1);
  const archive = `file://${await sh(machines.root, 'mkdir archive; realpath archive')}`;
  machines.start(0, [...VOLUME, '--archive', archive], IDLE);
  await nextStart(machines);
  const data = machines.path(0, 'data');
  await sh(data, BEFORE);
  const at = await now();
  const before = await contentOf(data);
  await sh(data, MISTAKE);
  const after = await contentOf(data);
  const exported = async (...flags: string[]): Promise<string> => {
    await sh(machines.root, 'rm -rf out');
    assert.match(await volume(machines, 'export', 'out', ...flags), /^0: /);
    return await contentOf(`${machines.root}/out`);
  };
  assert.equal(await exported('--at', at), before);
  await exported('--at', at, '--path', './docs/é');
  assert.equal(await sh(machines.root, 'find out; cat out/*/*'), 'out\nout/docs\nout/docs/é\n1');
  assert.match(await volume(machines, 'export', 'none', '--path', 'docs'), /^1: .*has no docs/);
  await poll(
    'the archive',
    async () => (await exported('--from', archive).catch(() => null)) === after || null,
  );

  await machines.kill(0);
  assert.equal(await exported('--from', archive, '--at', at), before);
  const restoring = ['--data', 'new', '--restore-from', archive, '--restore-at', at];
  const restored = machines.start(0, [...VOLUME, ...restoring], IDLE);
  await nextStart(machines);
  assert.equal(await contentOf(data), before);
  assert.doesNotMatch(restored.stderr, /not of one moment/);
});

test('a gap in the past of one database decides nothing for the other files', async () => {
  await using machines = await Machines.make(1);
  const archive = `file://${await sh(machines.root, 'mkdir archive; realpath archive')}`;
  const node = machines.start(0, [...VOLUME, '--archive', archive, '--history-size', '2MiB'], IDLE);
  await nextStart(machines);
  const data = machines.path(0, 'data');
  const write = (number: number, bytes: number): Promise<string> =>
    sh(
      data,
      `sqlite3 log.db 'CREATE TABLE IF NOT EXISTS t(v); INSERT INTO t VALUES(randomblob(${bytes}))'
       sqlite3 a.db 'PRAGMA user_version = ${number}'; echo ${number} > note`,
    );
  /** Returns the numbers in the exported files, or the refusal. */
  const exported = async (...flags: string[]): Promise<string> => {
    await sh(machines.root, 'rm -rf out');
    const said = await volume(machines, 'export', 'out', ...flags);
    const script =
      "! test -e note || cat note; ! test -e a.db || sqlite3 a.db 'PRAGMA user_version'";
    if (said.startsWith('0')) return await sh(`${machines.root}/out`, script);
    return /log\.db.*--allow-earlier/.test(said) ? 'needs the option' : said;
  };
  const archived = (numbers: string): Promise<boolean> =>
    poll('the archive', async () => (await exported('--from', archive)) === numbers || null);
  await write(1, 1);
  await archived('1\n1');
  await sh(machines.root, 'mv archive away; touch archive');
  // The object whose upload fails first is repeated as it is.
  await sh(data, 'touch other');
  await logs(node, /Cannot write the archive/);
  await write(2, 1_500_000);
  await delay(5100);
  const at = await now();
  await write(3, 3_000_000);
  await sh(machines.root, 'rm archive; mv away archive');
  await archived('3\n3');

  const past = ['--from', archive, '--at', at];
  const found = [
    await exported('--at', at, '--path', 'note'),
    await exported(...past, '--path', 'a.db'),
    await exported(...past),
    await exported(...past, '--allow-earlier'),
  ];
  await sh(machines.root, 'find archive/base -type f -size +1M -print -delete | grep -q .');
  found.push(await exported('--from', archive, '--path', 'note'));
  assert.deepEqual(found, ['2', '2', 'needs the option', '1\n1', '3']);
  const answer = await fetch(`${machines.url(0)}/volumes/data?path=a.db`);
  assert((await answer.arrayBuffer()).byteLength < 1_000_000);
  assert.equal(await exported('--path', 'a.db'), '3');
});

test('a restore keeps an unchanged database, and the folder sets the window of all', async () => {
  await using machines = await Machines.make(1);
  machines.start(0, VOLUME, IDLE);
  await nextStart(machines);
  await using db = machines.client();
  const data = machines.path(0, 'data');
  await sh(data, BEFORE);
  const at = await now();
  const before = await contentOf(data);
  const commits = await db.databases.history('b');
  await sh(data, 'rm key');
  assert.match(await volume(machines, 'restore', '--at', at), /^0: /);
  await nextStart(machines);
  assert.equal(await contentOf(data), before);
  assert.deepEqual(await db.databases.history('b'), commits);

  const historyMs = 72 * 3_600_000;
  await db.databases.configure('quorlite-volume-data', { historyMs });
  await sh(data, "sqlite3 new.db 'CREATE TABLE t (n)'");
  const longer = (await db.databases.list()).filter((one) => one.settings.historyMs === historyMs);
  assert.equal(longer.map(({ name }) => name).join(), 'a,b,gone,new,quorlite-volume-data');
});
