// Tier: long
// Guards data: a copy could leave out large files.

import assert from 'node:assert/strict';
import fs from 'node:fs';

import { until } from '../cluster/nodes.ts';
import { poll } from '../cluster/poll.ts';
import { Machines } from '../cluster/run/machines.ts';
import { quorlite } from './commands.ts';
import { IDLE, nextStart, sh, VOLUME, volumeTests } from './volume-test.ts';

const test = volumeTests(import.meta.filename, 'sqlite3 -version');

const FOLDER = 'quorlite-volume-data';

/** `big` has a patch in blocks, and `docs/text` has blocks below an extent. */
const FILES = `mkdir docs; echo 1 > small; head -c 5000000 /dev/urandom > big; ln big docs/link
  echo patch | dd of=big bs=1 seek=2000000 conv=notrunc status=none
  seq 9000 > docs/text; seq 100000 | dd of=docs/text bs=1M seek=77 oflag=seek_bytes \\
    iflag=fullblock conv=notrunc status=none`;

/** Returns the bytes of `big` in a folder's database, as release 0.5 would read them. */
const BIG = `SELECT format || hex(sha3(CAST(group_concat(data, '') AS BLOB))) FROM volume, block
  WHERE block.id >> 24 = (SELECT ino FROM entry WHERE name = CAST('big' AS BLOB))`;

function sums(directory: string): Promise<string> {
  return sh(directory, 'find . -type f | LC_ALL=C sort | xargs sha256sum');
}

async function exported(machines: Machines, ...flags: string[]): Promise<string> {
  await sh(machines.root, 'rm -rf out');
  const outcome = await quorlite(machines, 'volume', 'export', 'out', ...flags);
  return outcome.startsWith('0: ') ? await sums(`${machines.root}/out`) : outcome;
}

async function startWithFiles(machines: Machines, flags: readonly string[]) {
  machines.start(0, [...VOLUME, ...flags], IDLE);
  const data = machines.path(await nextStart(machines), 'data');
  await sh(data, FILES);
  const big = await sh(data, `sqlite3 :memory: "SELECT 1 || hex(sha3(readfile('big')))"`);
  const checkDatabase = async (file: string): Promise<void> => {
    const found = await sh(machines.root, `sqlite3 ${file} "PRAGMA integrity_check; ${BIG}"`);
    assert.equal(found, `ok\n${big}`, file);
  };
  return { data, checkDatabase, before: await sums(data), at: new Date().toISOString() };
}

test('exports, backups, forks, replicas and loads have the large files', async () => {
  await using machines = await Machines.make(1);
  const { root } = machines;
  // The background check would change the message for a deleted blob.
  const { data, checkDatabase, before, at } = await startWithFiles(machines, ['--scrub-rate=0']);
  await using db = machines.client();
  const download = async (file: string, path: string): Promise<void> => {
    const response = await fetch(machines.url(0) + path);
    const bytes = Buffer.from(await response.arrayBuffer());
    assert.ok(response.ok, bytes.toString('utf8', 0, 500));
    fs.writeFileSync(`${root}/${file}`, bytes);
  };
  await db.database(FOLDER).backup(`${root}/plain`);
  await checkDatabase('plain');
  await download('vacuumed.gz', `/db/backup?db=${FOLDER}&vacuum&compress`);
  await download('dump', `/db/backup?db=${FOLDER}&fmt=sql`);
  await download('replica', `/export/${2 ** 20}?db=${FOLDER}`);
  await sh(root, 'gunzip vacuumed.gz; sqlite3 dumped < dump');
  for (const file of ['vacuumed', 'dumped', 'replica']) await checkDatabase(file);
  assert.equal(await exported(machines), before);
  await download('part', '/volumes/data?path=docs/text');
  assert.ok(fs.statSync(`${root}/part`).size < 2_000_000);

  await db.databases.fork(FOLDER, 'present');
  const sync = `/sync/${2 ** 20}/1/9?db=${FOLDER}`;
  await sh(data, 'touch small');
  await download('frames', sync);
  assert.ok(fs.statSync(`${root}/frames`).size > 5_000_000);
  await sh(data, 'rm big docs/link');
  await db.databases.fork(FOLDER, 'past', { at });
  for (const name of ['present', 'past']) {
    await db.database(name).backup(`${root}/${name}`);
    await checkDatabase(name);
  }
  const inDocs = before.split('\n').filter((line) => line.includes('docs/'));
  assert.equal(await exported(machines, '--at', at, '--path', 'docs'), inDocs.join('\n'));

  const blobs = "find . -path '*/blobs/*' -type f";
  await sh(root, `${blobs} -size +2M -delete; ${blobs} | xargs truncate -s 100000`);
  assert.match(await exported(machines, '--at', at), /^1: .*big is left out: no node keeps/s);
  assert.match(await exported(machines), /^1: .*docs\/text is left out: .*damaged on all nodes/s);
  assert.equal(await sh(root, 'find out -type f'), 'out/small');
  await assert.rejects(db.database(FOLDER).backup(`${root}/none`), /damaged.*volume export/);

  await db.databases.load(FOLDER, `${root}/plain`, { force: true });
  await nextStart(machines);
  assert.equal(await sums(data), before);
});

test('the large files pass through an archive, a recovery and an automatic backup', async () => {
  await using machines = await Machines.make(1);
  const { root } = machines;
  const archive = `file://${await sh(root, 'mkdir archive; realpath archive')}`;
  const key = ['--archive-key', 'k'.repeat(32)];
  const from = ['--from', archive, ...key];
  const { data, checkDatabase, before } = await startWithFiles(machines, [
    '--archive',
    archive,
    ...key,
  ]);
  await until('the first blob', () => fs.existsSync(`${root}/archive/blob`) || null);
  await poll('the archive', async () => (await exported(machines, ...from)) === before || null);
  await machines.kill(0);
  assert.match(await sh(root, 'cat archive/keys/*'), /^\{"format":3,/);
  assert.match(await quorlite(machines, 'restore', 'file', '--db', FOLDER, ...from), /^0: /);
  await checkDatabase('file');
  assert.match(await quorlite(machines, 'archive', 'verify', archive, ...key), /^0: /);

  machines.start(0, [...VOLUME, '--data', 'new', '--restore-from', archive, ...key], IDLE);
  await nextStart(machines);
  assert.equal(await sums(data), before);

  await machines.kill(0);
  assert.match(await quorlite(machines, 'recover', '--data', 'm0/new', '--yes'), /^0: /);
  const sub = { dir: root, name: 'auto' };
  const plan = { version: 1, type: 'file', interval: '1s', databases: '*', no_compress: true, sub };
  fs.writeFileSync(`${root}/plan.json`, JSON.stringify(plan));
  machines.start(0, [...VOLUME, '--data', 'new', '--auto-backup', `${root}/plan.json`], IDLE);
  await until('the backup', () => fs.existsSync(`${root}/${FOLDER}_auto`) || null);
  await machines.kill(0);
  await checkDatabase(`${FOLDER}_auto`);

  await sh(root, 'rm $(ls -S archive/blob/* | head -1)');
  for (const verb of ['list', 'verify'])
    assert.match(
      await quorlite(machines, 'archive', verb, archive, ...key),
      /^1: .*blob\/\S+ is missing/s,
    );
  assert.match(await exported(machines, ...from), /^1: .*big is left out: the object blob/s);
  assert.equal(await sh(root, 'find out -type f | sort'), 'out/docs/text\nout/small');
});
