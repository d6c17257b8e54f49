// Tier: long
// Guards data: all nodes stop, at once or in turn.

import assert from 'node:assert/strict';

import { until } from '../cluster/nodes.ts';
import { FaultCluster } from '../fault/cluster.ts';
import { Network, NETWORK_NEEDS } from '../fault/network.ts';
import { specsIn, WITNESS } from './two-machines.ts';
import { processTests } from './volume-test.ts';

const test = processTests(import.meta.filename, `${NETWORK_NEEDS}; python3 -V`);

const WAIT_MS = 120_000;

/** Prints how many rows it has found. When it is told to stop, it adds 30 without a sync. */
const SLOW_TO_STOP = `
import os, signal, sqlite3, time
db = sqlite3.connect('data/app.db', isolation_level=None)
db.executescript('PRAGMA journal_mode = WAL; PRAGMA synchronous = OFF')
db.execute('CREATE TABLE IF NOT EXISTS t (v)')
signal.pthread_sigmask(signal.SIG_BLOCK, [signal.SIGTERM])
print('found', db.execute('SELECT count(*) FROM t').fetchone()[0], flush=True)
signal.sigwait([signal.SIGTERM])
time.sleep(3)
for _ in range(30): db.execute('INSERT INTO t VALUES (1)')
os._exit(0)`;

test('nodes that all get SIGTERM keep the last changes, also without the standby', async () => {
  const network = new Network(3);
  const words = ['--durability=fsync', '--', 'python3', '-c', SLOW_TO_STOP];
  await using cluster = await FaultCluster.start((directory) => specsIn(network, directory, words));
  await nextStart(cluster, 0);
  await stopAndStart(cluster);
  const active = await nextStart(cluster, 30);
  await cluster.kill(1 - active);
  await cluster.ready(active, WITNESS);
  await stopAndStart(cluster);
  await nextStart(cluster, 60);
});

/** Commits without a sync, and prints the number of rows after each commit. */
const WRITER = `
import sqlite3, time
db = sqlite3.connect('data/app.db', isolation_level=None)
db.executescript('PRAGMA journal_mode = WAL; PRAGMA synchronous = OFF')
db.execute('CREATE TABLE IF NOT EXISTS t (v)')
print('found', db.execute('SELECT count(*) FROM t').fetchone()[0], flush=True)
while True:
    print('wrote', db.execute('INSERT INTO t VALUES (1)').lastrowid, flush=True)
    time.sleep(0.05)`;

test('a holder loses no commit that has returned when the other nodes stop first', async () => {
  const network = new Network(3);
  const words = ['--durability=fsync', '--cut-off=3s', '--', 'python3', '-c', WRITER];
  await using cluster = await FaultCluster.start((directory) => specsIn(network, directory, words));
  const active = await nextStart(cluster, 0);
  const numbers = (at: number, word: 'found' | 'wrote'): number[] =>
    [...cluster.output(at).matchAll(/^(found|wrote) (\d+)/gm)]
      .filter((match) => match[1] === word)
      .map((match) => Number(match[2]));
  await until('commits', () => numbers(active, 'wrote').length > 5 || null, WAIT_MS);
  await cluster.ready(0, 1, WITNESS);
  for (const at of [1 - active, WITNESS]) await cluster.nodes[at]?.stop(WAIT_MS);
  const isKilled = (): boolean => cluster.output(active).includes('The application was killed');
  await until('the cut-off', () => isKilled() || null, WAIT_MS);
  const returned = Math.max(...numbers(active, 'wrote'));
  await cluster.kill(active);
  cluster.lines.length = 0;
  await cluster.restart(0, 1, WITNESS);
  const find = (): number | null => [0, 1].flatMap((at) => numbers(at, 'found'))[0] ?? null;
  const found = await until('the application', find, WAIT_MS);
  assert.ok(found >= returned, `${returned} commits have returned, and ${found} are left`);
});

async function stopAndStart(cluster: FaultCluster): Promise<void> {
  await Promise.all(cluster.nodes.map((node) => node.stop(WAIT_MS)));
  assert.doesNotMatch(
    cluster.lines.map(({ text }) => text).join('\n'),
    /may be lost|may have lost/,
  );
  cluster.lines.length = 0;
  await cluster.restart(0, 1, WITNESS);
}

/** Waits for an instance, which must find `rows`. Returns its machine. */
async function nextStart(cluster: FaultCluster, rows: number): Promise<number> {
  const foundAt = (at: number): string | undefined => /^found (\d+)/m.exec(cluster.output(at))?.[1];
  const find = (): number | null => [0, 1].find((at) => foundAt(at) !== undefined) ?? null;
  const active = await until('the application', find, WAIT_MS);
  assert.equal(Number(foundAt(active)), rows);
  return active;
}
