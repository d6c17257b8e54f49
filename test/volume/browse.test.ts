// Tier: long

import assert from 'node:assert/strict';
import { readdirSync, writeFileSync } from 'node:fs';
import { readFile } from 'node:fs/promises';
import { setTimeout as delay } from 'node:timers/promises';

import type { FileChanges, FileListing, VolumeTimeline } from '../../src/volume/browse/answers.ts';
import { Program } from '../cluster/program.ts';
import { Machines } from '../cluster/run/machines.ts';
import { IDLE, nextStart, sh, VOLUME, volumeTests } from './volume-test.ts';

const test = volumeTests(import.meta.filename, 'sqlite3 -version');

const ODD = String.raw`docs/<b>"é'\x0d\x0a\x1b[2J\xff\\.html`;

const BEFORE = String.raw`mkdir docs many; echo 1 > key; ln -s key link; touch many/{100..399}
  echo '<script>' > docs/$'<b>"é\'\r\n\e[2J\xff\\.html'
  echo head > large; head -c 1500000 /dev/urandom | dd of=large bs=1M seek=1 iflag=fullblock
  echo patch | dd of=large bs=1 seek=1200000 conv=notrunc; truncate -s 3000001 large
  for name in app idle gone; do sqlite3 $name.db "CREATE TABLE t AS SELECT '$name' AS n"; done
  sqlite3 app.db 'PRAGMA journal_mode = WAL; INSERT INTO t VALUES (zeroblob(50000))'`;

const MISTAKE = `rm -r docs gone.db large many/380; echo 2 > key; mkdir new; touch new/{a,a-wal}
  echo frames > new/a-wal; sqlite3 app.db "UPDATE t SET n = 'bad' WHERE n = 'app'"`;

const CHANGES = [
  'modified app.db',
  'deleted docs',
  `deleted ${ODD}`,
  'deleted gone.db',
  'modified key',
  'deleted large',
  'deleted many/380',
  'added new',
  'added new/a',
  'added new/a-wal',
];

/** The routes and the commands of the volume `data` at one node. */
class Browsing {
  readonly url: string;

  constructor(url: string) {
    this.url = url;
  }

  get(part: string, query: Record<string, string>): Promise<Response> {
    return fetch(`${this.url}/volumes/data/${part}?${new URLSearchParams(query).toString()}`);
  }

  async bytes(part: string, query: Record<string, string>): Promise<Buffer> {
    const response = await this.get(part, query);
    if (!response.ok) throw new Error(`${response.status} ${await response.text()}`);
    return Buffer.from(await response.arrayBuffer());
  }

  async json<T = FileListing>(part: string, query: Record<string, string> = {}): Promise<T> {
    return JSON.parse(String(await this.bytes(part, query)));
  }

  /** Gets the changes one at a time. */
  async changes(at: string, path = '', after = ''): Promise<string[]> {
    const { changes, next } = await this.json<FileChanges>('diff', { at, path, after, limit: '1' });
    const rest = next === null ? [] : await this.changes(at, path, next);
    return [...changes.map((one) => `${one.change} ${one.path}`), ...rest];
  }

  async command(...words: string[]): Promise<string> {
    await using program = new Program(['volume', ...words, '--url', this.url]);
    const { code, stdout, stderr } = await program.ended();
    return `${code}: ${stdout}${stderr}`;
  }
}

test('a standby lists, compares and sends the files of the present and the past', async () => {
  await using machines = await Machines.make(2);
  for (const one of [0, 1]) machines.start(one, VOLUME, IDLE);
  const active = await nextStart(machines);
  const data = machines.path(active, 'data');
  const node = new Browsing(machines.url(1 - active));
  await using db = machines.client();
  await sh(data, BEFORE);
  const large = await readFile(`${data}/large`);
  assert.ok(large.equals(await node.bytes('file', { path: 'large' })));
  const at = new Date().toISOString();
  assert.deepEqual(await node.changes(at), []);
  await delay(5);
  await sh(data, MISTAKE);

  const copies = (): string[] =>
    readdirSync(machines.path(1 - active, 'quorlite-data'), {
      recursive: true,
      encoding: 'utf8',
    }).filter((name) => name.endsWith('-past.tmp'));
  const kept = copies();
  assert.equal(kept.length, 1);
  assert.deepEqual(await node.changes(at), CHANGES);
  assert.deepEqual(await node.changes(at, 'docs'), CHANGES.slice(1, 3));
  const { files, next } = await node.json('files', { at, path: 'many', limit: '290' });
  assert.deepEqual([new Set(files.map(({ path }) => path)).size, next], [290, '389']);
  const found = await node.json('files', { at, path: 'many', prefix: '38', after: '387' });
  assert.deepEqual(
    found.files.map(({ path }) => path),
    ['many/388', 'many/389'],
  );
  assert.deepEqual(copies(), kept, 'all requests use one copy of the folder');

  assert.ok(large.equals(await node.bytes('file', { at, path: 'large' })));
  for (const [path, row] of [
    ['app.db', 'app'],
    ['gone.db', 'gone'],
  ]) {
    const bytes = await node.bytes('file', { at, path });
    assert.equal((await node.json('files', { at, path })).files[0].bytes, bytes.length);
    writeFileSync(`${machines.root}/${path}`, bytes);
    const check = `sqlite3 ${path} 'PRAGMA integrity_check; SELECT n FROM t LIMIT 1'`;
    assert.equal(await sh(machines.root, check), `ok\n${row}`);
  }
  const { headers } = await node.get('file', { at, path: ODD });
  assert.equal(headers.get('content-type'), 'application/octet-stream');
  assert.match(headers.get('content-security-policy'), /^sandbox;/);
  assert.match(headers.get('content-disposition'), /^attachment; filename\*=UTF-8''[\w%.]+$/);

  const { start, stepMs, sqlite } = await node.json<VolumeTimeline>('timeline');
  assert.ok(Date.parse(start) + (sqlite.findLastIndex(Boolean) + 1) * stepMs > Date.parse(at));
  assert.match(await node.command('ls', '--at', at), /^link +0777 .* link -> key$/m);
  assert.ok((await node.command('diff', '--at', at)).includes(`9 B           -  ${ODD}\n`));
  assert.equal(await node.command('cat', ODD, '--at', at), '0: <script>\n');
  assert.match(await node.command('cat', 'new/a'), /^0: quorlite: SQLite needs new\/a-wal/);
  assert.match(await node.command('cat', 'large'), /^1: .*there is no "large"/);
  await assert.rejects(node.bytes('file', { path: 'link' }), /400 .*"link" is a link/);
  await assert.rejects(node.json('files', { limit: '10001' }), /400 .*from 1 to 10000/);
  await assert.rejects(node.json('files', { at: 'soon' }), /400 .*a time with its zone/);
  await assert.rejects(node.json('files', { at: '5' }), /410 /);
  await assert.rejects(node.json('diff'), /400 .*give a time/);

  // The kept moment outlasts the groups from which it was made.
  assert.match(await node.command('restore', '--at', at), /^0: /);
  await nextStart(machines);
  assert.deepEqual(await node.changes(at), []);
  assert.equal((await node.json<VolumeTimeline>('timeline')).restores.length, 1);

  await db.databases.configure('idle', { historyMs: 0 });
  assert.deepEqual(await node.changes(new Date().toISOString()), ['unknown idle.db']);
  for (const _ of [1, 2, 3]) await node.json('files', { at: new Date().toISOString() });
  assert.equal(copies().length, 2);
});
