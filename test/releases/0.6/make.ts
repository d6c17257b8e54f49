// Writes the files of data/ that are missing, with release 0.6 itself. As root:
//
//   unshare --mount --pid --fork --mount-proc node test/releases/0.6/make.ts

import assert from 'node:assert/strict';
import * as fs from 'node:fs';
import { setTimeout as pause } from 'node:timers/promises';

import { sh } from '../../volume/volume-test.ts';
import { archiveOf } from '../0.4/setup.ts';
import { killMachines, TARGET } from '../0.5/machines.ts';
import type { Moment } from '../0.5/make.ts';
import { makeData } from '../data.ts';
import { address, type Site } from '../site.ts';
import * as nodes from './nodes.ts';

const { describeExport, describeVolume, mount, volumeCommand } = nodes;

/** Attached volumes on nodes that were killed together, while n2 held `shop`. */
export interface KeptVolumes {
  /** `shop` after its creation, and after changes that a restore then took back. */
  readonly past: readonly [Moment, Moment];
  /** Its last state. n2 also has an excluded file. */
  readonly shop: Moment;
  /** A fork of the second moment, with changes of its own. */
  readonly trial: Moment;
  /** A volume that was dropped after this moment. */
  readonly wiki: Moment;
  readonly settings: readonly nodes.VolumeSettings[];
  readonly endMs: number;
}

/** `blocks WORD COUNT` prints blocks of 4 KiB that all differ, and compress well. */
const BLOCKS = `blocks() { printf "%-4095s\\n" $(seq -f "$1%g" "$2"); }`;

/** The ACL `u::rw,u:4321:r,g::r,m::r,o::-`, as the kernel stores it. */
const ACL =
  '0x0200000001000600ffffffff02000400e110000004000400ffffffff10000400ffffffff20000000ffffffff';

/** The film is longer than one blob. */
const BEFORE = `
  mkdir -p before/{media,empty,cache}; cd before
  { blocks film 40; head -c 16M /dev/zero | tr '\\0' x; blocks end 40; } > media/film
  blocks poster 100 > media/poster; ln media/poster linked; ln -s media/film relative
  echo key > 'clé secrète'; setfattr -n user.origin -v upload media media/poster
  setfattr -n system.posix_acl_access -v ${ACL} media/poster
  sqlite3 app.db 'PRAGMA journal_mode = WAL' \\
    'CREATE TABLE t AS SELECT value, zeroblob(900) FROM generate_series(1, 50)'`;

const CHANGES = `
  rm media/film; blocks song 200 > media/song; setfattr -n user.origin -v changed media
  echo patch | dd of=media/poster seek=70001 oflag=seek_bytes conv=notrunc status=none
  sqlite3 app.db 'DELETE FROM t WHERE value > 25'; mv app.db renamed.db`;

const FORK_CHANGES = `
  blocks encore 40 >> media/song; sqlite3 renamed.db 'INSERT INTO t VALUES (0, 0)'`;

/** The archive does not compress random bytes. */
const WIKI = `
  head -c 130K /dev/urandom > random; setfattr -n user.kind -v noise random
  sqlite3 pages.db 'CREATE TABLE page AS SELECT 1'`;

const LAST_CHANGES = `
  blocks cut 40 | dd of=media/film seek=1000001 oflag=seek_bytes conv=notrunc bs=64K status=none
  truncate -s 300001 media/poster
  echo first > sparse; truncate -s 2M sparse; blocks last 40 >> sparse
  sqlite3 app.db 'INSERT INTO t VALUES (51, 0)'; sqlite3 new.db 'CREATE TABLE t AS SELECT 3'
  mkdir -p cache; echo local > cache/entry`;

/** Longer than a volume and the archive delay any change. */
const SETTLE_MS = 4000;

await makeData('0.6', { init: makeInit, volumes: makeVolumes });

async function makeVolumes(site: Site): Promise<KeptVolumes> {
  await using _ = { [Symbol.asyncDispose]: () => killMachines(site) };
  fs.mkdirSync(site.path('archive'));
  nodes.setVariables(site);
  await nodes.startCluster(site);
  await sh(site.directory, BLOCKS + BEFORE);
  const limits = '--owner 1234:5678 --exclude cache --max-size 1GiB';
  await site.eventually(() => volumeCommand(site, `create shop --from before ${limits}`));
  const folder = await mount(site, 'shop', 1);
  const first = await change(folder, '');
  const changed = await change(folder, CHANGES);
  await volumeCommand(site, 'fork shop trial');
  const trial = await changeAndUnmount(site, 'trial', FORK_CHANGES);
  await volumeCommand(site, 'create wiki');
  const wiki = await changeAndUnmount(site, 'wiki', WIKI);
  await volumeCommand(site, 'drop wiki');
  await volumeCommand(site, `restore --volume shop --at ${first.at}`);
  // The fork's blobs are then named by a checkpoint, and the last ones of `shop` only by the log.
  for (const n of nodes.DATA_NODES) await site.json(n, 'POST /snapshot?db=quorlite-volume-trial');
  const shop = await change(await mount(site, 'shop', 2), LAST_CHANGES);
  await site.eventually(async () =>
    assert.deepEqual(await describeExport(site, 'shop', '--from', archiveOf(site)), shop.entries),
  );
  const settings = await nodes.listSettings(site);
  await killMachines(site);
  // A pack holds neither sockets nor links.
  await sh(site.directory, 'rm -r before mounts; find n? -type s -delete');
  return { past: [first, changed], shop, trial, wiki, settings, endMs: Date.now() };
}

async function changeAndUnmount(site: Site, volume: string, script: string): Promise<Moment> {
  const folder = await mount(site, volume, 1);
  const moment = await change(folder, script);
  await volumeCommand(site, `unmount ${folder} --data n1`);
  return moment;
}

async function change(folder: string, script: string): Promise<Moment> {
  await sh(folder, BLOCKS + script);
  const entries = await describeVolume(folder);
  await pause(SETTLE_MS);
  const at = new Date().toISOString();
  await pause(SETTLE_MS);
  return { at, entries };
}

/** A folder for each form of `quorlite init`. Their keys are used nowhere else. */
async function makeInit(site: Site): Promise<object> {
  const portOf = (number: number): string => new URL(`http://${address(number)}`).port;
  const init = (line: string): Promise<unknown> => site.run(`init --dir ${line}`.split(' '));
  fs.writeFileSync(site.path('options.toml'), 'election-timeout = "3s"\n');
  fs.writeFileSync(site.path('app.env'), 'GREETING=hello\n');
  site.env['REGION'] = 'north';
  const common = `--http-port ${portOf(1)} --peer-port ${portOf(2)} --options options.toml`;
  const archive = '--archive file:///srv/archive --pass-env REGION';
  const application = [
    `--volume /srv/app/data --workdir /srv/app --proxy ${portOf(11)}=${TARGET}`,
    `--health tcp://${TARGET} -- node application.mjs ${TARGET}`,
  ].join(' ');
  const user = '--app-user nobody --app-ids 65534:65534 --app-env app.env';

  await init(`sql 127.0.0.1 127.0.0.2 127.0.0.3 ${common} --name db.example.com`);
  await init('sql --add 127.0.0.4');
  await init('sql --forget n4');
  await init('sql --new-secret');
  await init(`witness 127.0.0.1 127.0.0.2 --witness 127.0.0.3 ${common} ${user} ${application}`);
  await init(`single 127.0.0.1 ${common} ${archive} ${application}`);
  await init(`containers 127.0.0.1 ${common} --containers`);
  fs.cpSync(site.path('single'), site.path('restored'), { recursive: true });
  await init('restored --restore 127.0.0.1');
  return {};
}
