// Tier: long

/** Real processes whose archive has objects that are flipped, cut or deleted. */

import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import fs from 'node:fs';
import { DatabaseSync } from 'node:sqlite';
import { test } from 'node:test';

import { MemoryDisk } from '../../src/base/disk/memory-disk.ts';
import type { ArchiveStatus } from '../../src/cluster/archive/archiver.ts';
import { chooseByName } from '../../src/cluster/archive/choose.ts';
import { numbered } from '../../src/cluster/archive/encrypted-store.ts';
import { blobListNameOf, namesOf } from '../../src/cluster/archive/objects.ts';
import { openStore } from '../../src/cluster/archive/open-store.ts';
import { openArchive } from '../../src/cluster/archive/restore.ts';
import { salvage } from '../../src/cluster/archive/salvage.ts';
import { LATEST } from '../../src/database/history/moment.ts';
import { PageFile } from '../../src/database/history/page-file.ts';
import { address, Site } from '../releases/site.ts';

const FOLDER = 'quorlite-volume-v';
const FILES = { 'photos/cat': randomBytes(300_000), dog: randomBytes(400_000) };

const DAMAGES = {
  flip: (file: string): void => {
    const bytes = fs.readFileSync(file);
    const at = Math.floor(bytes.length / 2);
    fs.writeFileSync(file, bytes.with(at, bytes.readUInt8(at) ^ 1));
  },
  cut: (file: string): void => fs.truncateSync(file, Math.floor(fs.statSync(file).size / 2)),
  delete: (file: string): void => fs.rmSync(file),
};

/** Starts a node with the databases `main` and `shop`, and a volume with `FILES` and `app.db`. */
async function startArchived(site: Site, retention: string) {
  const url = `file://${site.path('archive')}`;
  const store = openStore(url, new AbortController().signal);
  const serve = async (at: number, data: string, ...flags: string[]) => {
    const addresses = [`--http=${address(at)}`, `--peer=${address(at + 2)}`];
    const program = site.start(['serve', `--id=${data}`, `--data=${data}`, ...addresses, ...flags]);
    await site.ready(at);
    return program;
  };
  const read = () => openArchive({ store, keys: [] });
  const spanOf = async (name: string) => chooseByName(await read(), name, LATEST).span;
  const healthy = (leastLosses: number) =>
    site.eventually(async () => {
      const status = await site.json<ArchiveStatus>(1, 'GET /status?key=archive');
      assert.ok(
        status.isHealthy && status.lagMs === 0 && status.losses >= leastLosses,
        JSON.stringify(status),
      );
      return status;
    });
  /** Returns the log object that has the row. */
  const addRow = async (): Promise<string> => {
    const before = (await spanOf('main')).end.index;
    await site.json(1, 'POST /db/execute', ['INSERT INTO t VALUES (1)']);
    return site.eventually(async () => {
      const { end, log } = await spanOf('main');
      assert.ok(end.index > before);
      return numbered('log', log?.last ?? (await read()).manifest.number);
    });
  };
  const newest = (folder: string, suffix = ''): string => {
    const names = fs.readdirSync(site.path(`archive/${folder}`)).sort();
    return `${folder}/${names.findLast((name) => name.endsWith(suffix) && !name.endsWith('.tmp'))}`;
  };
  fs.mkdirSync(site.path('archive'));
  fs.mkdirSync(site.path('files/photos'), { recursive: true });
  for (const [name, bytes] of Object.entries(FILES))
    fs.writeFileSync(site.path(`files/${name}`), bytes);
  {
    using database = new DatabaseSync(site.path('files/app.db'));
    database.exec('CREATE TABLE t AS SELECT 1 a');
  }
  site.env['QUORLITE_URL'] = site.url(1);
  await serve(1, 'old', `--archive=${url}`, `--archive-retention=${retention}`);
  await site.json(1, 'POST /db/execute', ['CREATE TABLE t AS SELECT 1 a']);
  await site.json(1, 'POST /databases/main/fork?to=shop');
  await site.run(['volume', 'create', 'v', '--from=files']);
  await site.eventually(() => assert.doesNotMatch(newest('blob', '-300000'), /undefined/));
  await healthy(0);
  return { url, serve, read, spanOf, healthy, addRow, newest };
}

async function countIn(site: Site, name: string): Promise<unknown> {
  type Answer = { results: { values: number[][] }[] };
  const answer = await site.json<Answer>(1, `POST /db/query?db=${name}`, [
    'SELECT count(*) FROM t',
  ]);
  return answer.results[0]?.values[0]?.[0];
}

/** Runs a command that must fail, and returns its output. */
async function failureOf(site: Site, ...args: string[]): Promise<string> {
  const { code, stdout, stderr } = await site.start(args).ended();
  assert.equal(code, 1, stdout + stderr);
  return stdout + stderr;
}

/** Starts a restore that must stop, and returns its output. */
async function refusalOf(site: Site, data: string, ...flags: string[]): Promise<string> {
  const addresses = [`--http=${address(1)}`, `--peer=${address(3)}`];
  const node = site.start(['serve', `--id=${data}`, `--data=${data}`, ...addresses, ...flags]);
  const { code, stderr } = await node.ended();
  assert.equal(code, 70, stderr);
  return stderr;
}

test('the writer repairs each kind of object by itself, and a restore gives all', async () => {
  await using site = await Site.create();
  // With this retention, the writer checks the archive every second, and soon renews its bases.
  const { url, serve, read, spanOf, healthy, addRow, newest } = await startArchived(site, '8s');
  const atRest = () =>
    site.eventually(async () => {
      const { manifest, summarized } = await read();
      const all = Object.values(manifest.databases);
      assert.equal(summarized, manifest.number);
      assert.ok(all.every(({ spans }) => spans.length === 1 && spans[0]?.log === null));
    });
  const kinds = {
    // Expiry would also write a summary, and so hide the damage.
    summary: () => atRest().then(() => newest('index')),
    keys: () => newest('keys'),
    blob: () => newest('blob', '-300000'),
    pages: async () => [...namesOf(await spanOf('shop'))].at(0),
    replies: async () => [...namesOf(await spanOf('shop'))].at(-1),
    'list of blobs': async () => blobListNameOf(await spanOf(FOLDER)),
    log: addRow,
  };
  for (const [kind, choose] of Object.entries(kinds))
    for (const [how, damage] of Object.entries(DAMAGES)) {
      const { losses } = await healthy(0);
      damage(site.path(`archive/${await choose()}`));
      await assert.doesNotReject(healthy(losses + 1), `${how} ${kind}`);
    }
  assert.match((await site.run(['dismiss', 'archive-period-lost'])).stdout, /may have lost shop/);
  assert.match((await site.run(['status'])).stdout, /^Archive: .* healthy, .*checked .* ago/m);
  await atRest();
  await site.kill();
  await site.run(['archive', 'verify', url]);
  assert.match((await site.run(['archive', 'list', url])).stdout, /last read all objects by 2/);

  await serve(1, 'new', `--restore-from=${url}`);
  assert.deepEqual([await countIn(site, 'main'), await countIn(site, 'shop')], [4, 1]);
  await site.run(['volume', 'export', 'out']);
  for (const [name, bytes] of Object.entries(FILES))
    assert.deepEqual(fs.readFileSync(site.path(`out/${name}`)), bytes);
  assert.ok(fs.existsSync(site.path('out/app.db')));
});

test('a restore names what is damaged, and gives all the rest', async () => {
  await using site = await Site.create();
  const { url, serve, spanOf, healthy, addRow, newest } = await startArchived(site, '1h');
  await addRow();
  const log = await addRow();
  await site.json(1, 'POST /databases/main/fork?to=later');
  await site.eventually(() => spanOf('later'));
  await site.kill();
  DAMAGES.flip(site.path(`archive/base/${(await spanOf('shop')).id}-0`));
  DAMAGES.cut(site.path(`archive/${newest('blob', '-300000')}`));
  DAMAGES.delete(site.path(`archive/${log}`));

  const verdict = await failureOf(site, 'archive', 'verify', url);
  assert.match(verdict, /^main: FAILED\n.*\n.* is missing\n {2}the states after .* are lost$/m);
  assert.match(verdict, /^shop: FAILED\n.* is truncated or altered$/m);
  assert.match(verdict, /^ {2}the file "photos\/cat" is damaged$/m);
  assert.match(verdict, /^later: ok$[^]*A restore gives all that is intact/m);
  const restore = ['restore', 'main.db', `--from=${url}`];
  assert.match(await failureOf(site, ...restore), /is missing.*state of 2.*add --allow-earlier/);
  assert.match((await site.run([...restore, '--allow-earlier'])).stderr, /an earlier state/);
  const exportsTheRest = async (folder: string, source: string): Promise<void> => {
    assert.match(await failureOf(site, 'volume', 'export', folder, source), /cat is left out/);
    assert.deepEqual(fs.readdirSync(site.path(`${folder}/photos`)), []);
    assert.deepEqual(fs.readFileSync(site.path(`${folder}/dog`)), FILES.dog);
  };
  await exportsTheRest('archived', `--from=${url}`);

  const flags = [`--restore-from=${url}`, `--archive=${url}`];
  const namesAll = /^(?=.*main is as of)(?=.*shop is left out).*add --restore-earlier/s;
  const time = `--restore-at=${new Date().toISOString()}`;
  assert.match(await refusalOf(site, 'timed', `--restore-from=${url}`, time), namesAll);
  const refusal = await refusalOf(site, 'new', ...flags);
  assert.match(refusal, namesAll);
  const node = await serve(1, 'new', ...flags, '--restore-earlier');
  await site.eventually(() =>
    assert.match(refusal + node.stderr, /photos\/cat.*A restored file is damaged/),
  );
  assert.deepEqual([await countIn(site, 'main'), await countIn(site, 'later')], [2, 3]);
  await site.kill();
  await serve(1, 'new', ...flags);
  assert.match(String((await healthy(0)).restoreLosses), /^(?=.*main is as of).*shop is left out/);
  await site.eventually(async () =>
    assert.match(
      JSON.stringify(await site.json(1, 'GET /problems')),
      /restored-file-damaged.*photos\/cat/,
    ),
  );
  assert.match((await site.run(['dismiss', 'restore-loss'])).stdout, /shop is left out/);
  assert.doesNotMatch(JSON.stringify(await site.json(1, 'GET /problems')), /shop is left out/);
  await serve(2, 'other', `--join=${address(3)}`, '--role=standby', ...flags);
  for (const at of [1, 2]) await exportsTheRest(`node${at}`, `--url=${site.url(at)}`);
  assert.match(await failureOf(site, 'backup', 'folder.db', `--db=${FOLDER}`), /damaged/);
  assert.match(await failureOf(site, 'volume', 'fork', 'v', 'copy'), /damaged/);
});

test('damage in one database of a volume spares its other files', async () => {
  await using site = await Site.create();
  const { url, serve, read } = await startArchived(site, '1h');
  await site.kill();
  const reader = await read();
  /** Flips a bit in the first entries of a database. A second call repairs them. */
  const flipEntries = (name: string): void => {
    const { key } = chooseByName(reader, name, LATEST).archived;
    const { number, offset } = reader.recent.find((part) => part.key === key) ?? assert.fail();
    const file = site.path(`archive/${numbered('log', number)}`);
    const bytes = fs.readFileSync(file);
    fs.writeFileSync(file, bytes.with(offset, bytes.readUInt8(offset) ^ 1));
  };

  // A renewed base that is missing costs nothing.
  const { archived, span } = chooseByName(reader, 'main', LATEST);
  const renewed = { ...span, id: 'missing', pageCount: 2, point: { ...span.point, ...span.end } };
  const goal = { archived: { ...archived, spans: [span, renewed] }, span: renewed, moment: LATEST };
  const makePages = () => new PageFile(new MemoryDisk(), '/pages');
  const { point, damage } = await salvage({ reader, makePages }, goal);
  assert.deepEqual([point.digest, damage], [span.end.digest, null]);

  flipEntries('v.app');
  await serve(1, 'without-file', `--restore-from=${url}`);
  for (const [folder, ...source] of [['restored'], ['archived', `--from=${url}`]] as const) {
    const output = await failureOf(site, 'volume', 'export', folder, ...source);
    assert.match(output, /app.db is left out/);
    assert.deepEqual(fs.readdirSync(site.path(folder)).sort(), ['dog', 'photos']);
  }
  await site.kill();

  flipEntries('v.app');
  flipEntries(FOLDER);
  const refusal = await refusalOf(site, 'without-folder', `--restore-from=${url}`);
  assert.match(refusal, /Only the SQLite files of the volume v.*add --restore-earlier/s);
  await serve(1, 'without-folder', `--restore-from=${url}`, '--restore-earlier');
  await site.json(1, 'POST /db/execute?db=v.app', ['INSERT INTO t VALUES (2)']);
  assert.equal(await countIn(site, 'v.app'), 2);
  await site.run(['volume', 'create', 'v']);
});
