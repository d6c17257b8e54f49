// Writes the files of data/ that are missing, with release 0.5 itself. As root:
//
//   unshare --mount node test/releases/0.5/make.ts

import assert from 'node:assert/strict';
import * as fs from 'node:fs';
import { setTimeout as pause } from 'node:timers/promises';

import { sh } from '../../volume/volume-test.ts';
import { archiveOf, VOTERS } from '../0.4/setup.ts';
import { makeData } from '../data.ts';
import { address, type Site } from '../site.ts';
import * as machines from './machines.ts';

/** What the mounted volume had at a time. */
export interface Moment {
  readonly at: string;
  readonly entries: readonly string[];
}

/** A volume on three nodes that were killed together. */
export interface KeptVolume {
  /** After the move in, after changes, and after a restore of the first moment. */
  readonly past: readonly [Moment, Moment, Moment];
  readonly last: Moment;
  /** The machine that has an excluded file. */
  readonly active: number;
  readonly endMs: number;
}

/** `blocks WORD COUNT` prints blocks of 4 KiB that all differ, and compress well. */
const BLOCKS = `blocks() { printf "%-4095s\\n" $(seq -f "$1%g" "$2"); }`;

const BEFORE = `${BLOCKS}
  mkdir -p data/{media/deep/er,empty,cache}; cd data
  blocks film 2304 > media/film; echo tail >> media/film
  ln media/film media/deep/er/linked
  ln -s media/film relative; ln -s /nowhere dangling
  echo key > 'clé secrète'; chown 1234:5678 'clé secrète' empty; chmod 600 'clé secrète'
  chmod 2750 empty; touch -d @1000000000 nothing
  sqlite3 moved.db 'CREATE TABLE t AS SELECT value, zeroblob(900) FROM generate_series(1, 200)'
  sqlite3 bytes.db 'PRAGMA page_size = 1024; CREATE TABLE t AS SELECT 1'`;

const CHANGES = `${BLOCKS}
  blocks cut 40 | dd of=media/film seek=1000001 oflag=seek_bytes conv=notrunc bs=64K status=none
  blocks song 768 > media/song; ln media/song song; ln -sf song relative
  mv media/deep media/moved; rm nothing
  sqlite3 moved.db 'DELETE FROM t WHERE value > 100'; mv moved.db renamed.db
  sqlite3 bytes.db 'INSERT INTO t VALUES (2)'`;

const LAST_CHANGES = `${BLOCKS}
  truncate -s 8500001 media/film; blocks end 3 >> media/film
  blocks photo 512 > media/photo; ln media/photo photo; ln -s ../photo media/newest
  echo first > sparse; truncate -s 20M sparse; echo last >> sparse
  rm moved.db; sqlite3 new.db 'CREATE TABLE t AS SELECT 3'
  echo local > cache/entry`;

/** Longer than a volume and the archive delay any change. */
const SETTLE_MS = 4000;

await makeData('0.5', { volume: makeVolume, init: makeInit });

async function makeVolume(site: Site): Promise<KeptVolume> {
  await using _ = { [Symbol.asyncDispose]: () => machines.killMachines(site) };
  machines.install(site);
  await sh(site.path('machine1'), BEFORE);
  for (const n of VOTERS) machines.startMachine(site, n);
  const first = await change(site, 'first', '');
  const changed = await change(site, 'changed', CHANGES);
  await site.run(['volume', 'restore', '--url', `http://${address(1)}`, '--at', first.at]);
  await pause(SETTLE_MS);
  const restored = await change(site, 'restored', '');
  await machines.moveTo(site, 2);
  const last = await change(site, 'last', LAST_CHANGES);
  await site.eventually(async () =>
    assert.deepEqual(await machines.describeExport(site, '--from', archiveOf(site)), last.entries),
  );
  await machines.killMachines(site);
  // A pack holds neither sockets nor links.
  await sh(site.directory, 'rm -r machine1/data.before-quorlite; find n? -type s -delete');
  return { past: [first, changed, restored], last, active: 2, endMs: Date.now() };
}

/** Uploads a file through the proxy, and runs a script in the volume. */
async function change(site: Site, upload: string, script: string): Promise<Moment> {
  const folder = site.path(`machine${await machines.activeMachine(site)}/data`);
  await site.json(11, `POST /${upload}`, upload);
  await sh(folder, script);
  const entries = await machines.describeFolder(folder);
  await pause(SETTLE_MS);
  const at = new Date().toISOString();
  await pause(SETTLE_MS);
  return { at, entries };
}

/** The folder of `quorlite init`, with one update. Its keys are used nowhere else. */
async function makeInit(site: Site): Promise<object> {
  const portOf = (number: number): string => new URL(`http://${address(number)}`).port;
  fs.writeFileSync(site.path('options.toml'), 'election-timeout = "3s"\n');
  const line = [
    `init 127.0.0.1 127.0.0.2 127.0.0.3 --http-port ${portOf(1)} --peer-port ${portOf(2)}`,
    '--options options.toml --volume /srv/app/data --workdir /srv/app',
    `--proxy ${portOf(11)}=${machines.TARGET} --health tcp://${machines.TARGET}`,
    `-- node application.mjs ${machines.TARGET}`,
  ];
  await site.run(line.join(' ').split(' '));
  await site.run(['init', '--new-secret']);
  return {};
}
