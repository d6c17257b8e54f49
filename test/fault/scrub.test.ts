// Tier: long

import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import fs from 'node:fs';
import { test } from 'node:test';
import { setTimeout as delay } from 'node:timers/promises';

import { runAndListen } from '../../src/cli/run.suite.ts';
import type { ScrubReport } from '../../src/cluster/scrub/report.ts';
import { connect } from '../../src/sdk/remote/index.ts';
import { until } from '../cluster/nodes.ts';
import { runProgram } from '../cluster/program.ts';
import { FaultCluster, loopbackSpecs, STABLE_LEADER } from './cluster.ts';

const FLAGS = [...STABLE_LEADER, '--scrub-rate=1GiB', '--scrub-pause=1s'];
const DATABASES = ['main', 'sleeper', 'dropped'];
const PHOTO = randomBytes(300_000);

/** The kinds in one list are harmed together. The repair of each would hide that of one other. */
const WAVES = [
  [/^quorlite.json$/, /^meta$/, /\.seg$/, /main\.db$/, /\d\.db$/, /changes-\d+\.log$/, /^blobs/],
  [/^history.*\.log$/, /^databases.[01].main\.state$/],
  [/\.past$/],
  [/^databases.[2-9].main\.state$/, /\d\.state$/],
];

const HARMS: Record<string, (path: string, position: number) => void> = {
  flip: (path, position) => {
    const byte = fs.readFileSync(path).readUInt8(position);
    const descriptor = fs.openSync(path, 'r+');
    fs.writeSync(descriptor, Uint8Array.of(byte ^ 1), 0, 1, position);
    fs.closeSync(descriptor);
  },
  cut: (path, position) => fs.truncateSync(path, position),
  delete: (path) => fs.rmSync(path),
};

function filesOf(directory: string, kind: RegExp): string[] {
  const names = fs.readdirSync(directory, { recursive: true, encoding: 'utf8' });
  const paths = names.filter((name) => kind.test(name)).map((name) => `${directory}/${name}`);
  const files = paths.filter((path) => fs.statSync(path).isFile());
  assert.ok(files.length > 0, `The node has no file like ${kind}`);
  return files;
}

function untilReport(url: string, holds: (report: ScrubReport) => boolean): Promise<ScrubReport> {
  const look = async (): Promise<ScrubReport | null> => {
    const report = (await (await fetch(`${url}/status?key=scrub`)).json()) as ScrubReport;
    return holds(report) ? report : delay(200, null);
  };
  return until('the background check', look, 150_000);
}

/** Waits until a whole pass has found nothing more. */
async function untilRepaired(url: string): Promise<number> {
  let since: ScrubReport | null = null;
  const { repairs } = await untilReport(url, (report) => {
    if (since?.repairs !== report.repairs || report.suspected > 0) since = report;
    return report.passes >= since.passes + 2;
  });
  return repairs;
}

async function says(url: string, words: string, expected = /^0: /): Promise<void> {
  const { code, stdout, stderr } = await runAndListen([...words.split(' '), '--url', url]);
  assert.match(`${code}: ${stdout}${stderr}`, expected);
}

/** Adds a row to each database, and a checkpoint on each node. Returns the log indexes. */
async function write({ urls }: FaultCluster, names: readonly string[]): Promise<number[]> {
  await using db = connect({ nodes: urls });
  const indexes: number[] = [];
  for (const name of names) {
    const sql = 'CREATE TABLE IF NOT EXISTS t (v); INSERT INTO t VALUES (randomblob(20000))';
    indexes.push((await db.database(name).execute(sql)).index);
    for (const url of urls) {
      await (await fetch(`${url}/readyz?sync&db=${name}`)).text();
      assert.ok((await fetch(`${url}/snapshot?db=${name}`, { method: 'POST' })).ok);
    }
  }
  return indexes;
}

/** The volume `old` is dropped, so only the history has its blob. */
async function fill(cluster: FaultCluster): Promise<number[]> {
  const url = cluster.url(0);
  const from = `${cluster.directory}/from`;
  fs.mkdirSync(`${from}/photos`, { recursive: true });
  fs.writeFileSync(`${from}/photos/cat.jpg`, PHOTO);
  for (const name of ['files', 'old']) await says(url, `volume create ${name} --from ${from}`);
  await says(url, 'volume drop old');
  await using db = connect({ nodes: [url] });
  await db.databases.configure('main', { changes: true });
  for (const name of DATABASES.slice(1)) await db.databases.create(name, { changes: true });
  const indexes = await write(cluster, DATABASES);
  await write(cluster, DATABASES);
  await db.databases.drop('dropped');
  // After a clean restart, all nodes have the same checkpoints, and `sleeper` is not in memory.
  await Promise.all(cluster.nodes.map((node) => node.stop(30_000)));
  await cluster.restart(0, 1, 2);
  return indexes;
}

async function checkEverything(cluster: FaultCluster, indexes: readonly number[]): Promise<void> {
  const url = cluster.url(0);
  await using db = connect({ nodes: [url] });
  const count = async (name: string) => (await db.database(name).query('SELECT v FROM t')).length;
  await db.databases.restore('dropped');
  for (const [at, name] of DATABASES.entries()) {
    await db.databases.fork(name, `${name}-then`, { at: Number(indexes[at]) });
    assert.deepEqual([await count(`${name}-then`), await count(name)], [1, at < 2 ? 5 : 2]);
    if (name === 'dropped') continue;
    let inserts = 0;
    for await (const { changes } of db.database(name).changes({ since: String(indexes[at]) })) {
      inserts += changes.filter(({ op }) => op === 'insert').length;
      if (inserts === 4) break;
    }
  }
  await says(url, 'volume undrop old');
  for (const name of ['files', 'old']) {
    await says(url, `volume export ${cluster.directory}/${name} --volume ${name}`);
    assert.ok(fs.readFileSync(`${cluster.directory}/${name}/photos/cat.jpg`).equals(PHOTO));
  }
}

test('a node repairs each kind of file by itself, and reports what it cannot', async (t) => {
  await using cluster = await FaultCluster.start((directory) => loopbackSpecs(directory, FLAGS));
  t.after(() => t.passed || t.diagnostic(cluster.output(0).slice(-10_000)));
  const url = cluster.url(0);
  const { directory } = cluster.node(0).spec;
  const indexes = await fill(cluster);
  let repairs = await untilRepaired(url);
  assert.equal(repairs, 0);
  for (const [how, harm] of Object.entries(HARMS)) {
    for (const kinds of WAVES) {
      // A repair would delete files that are still to be harmed.
      cluster.signal(0, 'SIGSTOP');
      const files = kinds.flatMap((kind) => filesOf(directory, kind));
      for (const path of files) harm(path, fs.readFileSync(path).findLastIndex(Boolean) >> 1);
      cluster.signal(0, 'SIGCONT');
      const before = repairs;
      repairs = await untilRepaired(url);
      t.diagnostic(`${how}: ${files.length} files, ${repairs - before} repairs`);
      assert.ok(repairs > before);
    }
    await write(cluster, DATABASES.slice(0, 2));
  }
  await says(url, 'status', /^0: .*\nChecked: +all files/s);

  // From here on, no other node can help.
  await cluster.kill(0, 1, 2);
  const recovered = await runProgram(['recover', '--data', directory, '--yes']);
  assert.equal(recovered.code, 0, recovered.stdout + recovered.stderr);
  await cluster.restart(0);
  await checkEverything(cluster, indexes);

  for (const path of filesOf(directory, /^blobs/)) fs.rmSync(path);
  await untilReport(url, ({ counts }) => counts.lost === 2);
  await cluster.node(0).stop(30_000);
  await cluster.restart(0);
  const named =
    /^1: .*The volume files is damaged: [^\n]*\(photos\/cat\.jpg in the volume files\)/s;
  await says(url, 'status', named);
  await says(url, 'doctor cluster', named);
  await says(url, 'verify --db quorlite-volume-files', /^1: .*THE DATA IS DAMAGED on n1/s);
  assert.match(await (await fetch(`${url}/metrics`)).text(), /scrub_damaged\{state="lost"\} 2/);
  assert.match(cluster.output(0), /photos\/cat\.jpg.*Cannot repair damaged/);
});
