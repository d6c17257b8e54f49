// Tier: long
// Guards data: only the witness has the last writes.

/**
 * Two machines and a witness lose their active machine while the standby is far behind.
 * `FILES_MB=1000` writes that much in files, and a fifth of it in rows. `FIGURES` names a file that
 * gets the witness's memory and the times.
 */

import assert from 'node:assert/strict';
import { appendFileSync, mkdirSync, readFileSync, rmSync } from 'node:fs';
import { setTimeout as pause } from 'node:timers/promises';

import type { RedundancyReport } from '../../src/base/pure/redundancy.ts';
import { until } from '../cluster/nodes.ts';
import { poll } from '../cluster/poll.ts';
import { FaultCluster } from '../fault/cluster.ts';
import { Network, NETWORK_NEEDS } from '../fault/network.ts';
import { SmallDisk } from '../fault/small-disk.ts';
import { ask, isAcknowledged, numberIn, read, write } from '../fault/sql.ts';
import { repetitions } from '../soak.ts';
import { runHere } from './commands.ts';
import { specsIn, volumeOf, WITNESS } from './two-machines.ts';
import { processTests, sh, step } from './volume-test.ts';

const test = processTests(import.meta.filename, NETWORK_NEEDS);

const FILES_MB = Number(process.env['FILES_MB'] ?? repetitions({ usual: 30, soak: 60 }));
const FILE_MB = 10;
const WAIT_MS = 120_000;

/** A megabyte of rows. With each file, one goes to `main`, and one to the volume's SQLite file. */
const INSERT = `WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < 1000)
  INSERT INTO t SELECT randomblob(1000) FROM n`;
const CHECKSUM = 'SELECT sum(length(v) + unicode(hex(v))) FROM t';
const CONTENTS = 'cksum file-*; sqlite3 app.db .sha3sum';

interface Site {
  readonly cluster: FaultCluster;
  readonly active: number;
  readonly standby: number;
}

test('a slow standby gets all files and rows from the witness', async () => {
  const network = new Network(3);
  await using cluster = await FaultCluster.start((directory) => specsIn(network, directory));
  const site = await prepare(cluster);
  network.slow(site.standby, 8);
  await writeAll(site);
  await failOver(site, 'slow', () => network.slow(site.standby, 10_000));
});

test('a witness stands in for a stopped standby', async () => {
  const network = new Network(3);
  await using cluster = await FaultCluster.start((directory) => specsIn(network, directory), 2);
  const disk = cluster.node(WITNESS).spec.directory;
  mkdirSync(disk);
  using _disk = new SmallDisk(disk, 256 + FILES_MB / 2);
  await cluster.restart(WITNESS);
  const site = await prepare(cluster);

  await step(
    'with too small a disk on the witness, writes go on and status shows an error',
    async () => {
      await cluster.kill(site.standby);
      await writeAll(site);
      await until('the error', () => /has no room/.exec(cluster.output(WITNESS)));
      const status = () => runHere(['status', '--url', cluster.url(site.active)]);
      const { code, stdout } = await status();
      note(stdout);
      assert.notEqual(code, 0, stdout);
      assert.match(stdout, /the disk of n3 could not keep the missing writes/);
      await cluster.restart(site.standby);
      await untilHealthy(cluster);
      assert.equal((await status()).code, 0);
    },
  );

  await sh('/', `mount -o remount,size=${2048 + 8 * FILES_MB}m '${disk}'`);
  await sh(volumeOf(site.active), 'rm file-*');

  await step(
    'a stopped standby gets them too, and a database that was forked meanwhile',
    async () => {
      await cluster.kill(site.standby);
      await writeAll(site);
      const fork = ['database', 'fork', 'main', 'copy', '--url', cluster.url(site.active)];
      assert.equal((await runHere(fork)).code, 0);
      await failOver(site, 'stopped', () => cluster.node(site.standby).start());
      const url = cluster.url(site.standby);
      const rows = await poll('the fork', () =>
        ask(url, 'query?db=copy', CHECKSUM).catch(() => null),
      );
      assert.equal(rows, await checksumAt(url));
    },
  );
});

async function prepare(cluster: FaultCluster): Promise<Site> {
  const findActive = (): number | null => [0, 1].find((at) => hasStarted(cluster, at)) ?? null;
  const active = await until('the application', findActive, WAIT_MS);
  await sh(volumeOf(active), 'sqlite3 app.db "PRAGMA journal_mode=WAL; CREATE TABLE t(v)"');
  await ask(cluster.url(active), 'execute?', 'CREATE TABLE t(v)');
  await untilHealthy(cluster);
  if ((await cluster.leader()).at !== active) {
    const { id } = cluster.node(active).spec;
    const transfer = await runHere(['cluster', 'transfer', id, '--url', cluster.url(active)]);
    assert.equal(transfer.code, 0, transfer.stderr);
  }
  return { cluster, active, standby: 1 - active };
}

async function writeAll({ cluster, active }: Site): Promise<void> {
  const startedAt = performance.now();
  for (let file = 0; file < FILES_MB / FILE_MB; file++) {
    await sh(
      volumeOf(active),
      `dd if=/dev/urandom of=file-${file} bs=1000000 count=${FILE_MB} conv=fsync status=none
       sqlite3 app.db '${INSERT}'`,
    );
    const answer = await write(cluster.url(active), [INSERT], WAIT_MS);
    assert.ok(isAcknowledged(answer), answer.text);
  }
  note(`written in ${secondsSince(startedAt)} s`);
}

/** Destroys the active machine. After `letStandbyRun`, the standby must come to have all. */
async function failOver(site: Site, name: string, letStandbyRun: () => void): Promise<void> {
  const { cluster, active, standby } = site;
  const contents = await sh(volumeOf(active), CONTENTS);
  const rows = await checksumAt(cluster.url(active));
  const keptBytes = await until('the witness to keep files', async () => {
    const { nodes } = await redundancyOf(cluster);
    return nodes.find((node) => node.keptBytes > 0)?.keptBytes ?? null;
  });
  assert.equal(hasStarted(cluster, standby), false);
  await cluster.kill(active);
  const lostAt = performance.now();
  rmSync(cluster.node(active).spec.directory, { recursive: true, maxRetries: 5 });
  letStandbyRun();
  await until('the takeover', () => hasStarted(cluster, standby) || null, WAIT_MS).catch(
    (cause: unknown) => {
      throw new Error(`${cluster.output(standby)}\n${cluster.output(WITNESS)}`, { cause });
    },
  );
  const seconds = secondsSince(lostAt);
  assert.equal(await sh(volumeOf(standby), CONTENTS), contents);
  assert.equal(await checksumAt(cluster.url(standby)), rows);
  await sh(volumeOf(standby), `sqlite3 app.db '${INSERT}'`);
  const memory = readFileSync(`/proc/${cluster.node(WITNESS).pid}/status`, 'utf8');
  const peakMib = Math.round(Number(/VmHWM:\s+(\d+)/.exec(memory)?.[1]) / 1024);
  note(`${name}: kept ${keptBytes} bytes in ${peakMib} MiB of memory; served after ${seconds} s`);
}

function hasStarted(cluster: FaultCluster, at: number): boolean {
  return /^started \d+/m.test(cluster.output(at));
}

function checksumAt(url: string): Promise<number> {
  return poll('the rows', async () => numberIn(await read(url, 'linearizable', CHECKSUM)), WAIT_MS);
}

async function redundancyOf(cluster: FaultCluster): Promise<RedundancyReport> {
  await pause(200);
  return (await (await fetch(`${cluster.url(WITNESS)}/redundancy`)).json()) as RedundancyReport;
}

async function untilHealthy(cluster: FaultCluster): Promise<void> {
  const isHealthy = async (): Promise<true | null> => {
    const { state, groups } = await redundancyOf(cluster);
    return (state === 'healthy' && groups.every(({ tolerates }) => tolerates === 1)) || null;
  };
  await until('all copies', isHealthy, WAIT_MS);
}

function secondsSince(startedAt: number): number {
  return Math.round((performance.now() - startedAt) / 1000);
}

function note(text: string): void {
  const file = process.env['FIGURES'];
  if (file !== undefined) appendFileSync(file, `${text}\n`);
}
