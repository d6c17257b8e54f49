// Tier: long

import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';

import { until } from '../cluster/nodes.ts';
import { runProgram } from '../cluster/program.ts';
import { Machines } from '../cluster/run/machines.ts';
import { CLOUD_MS, HANG_MS, SlowDisks } from '../fault/slow-disks.ts';
import { logs, nextStart, sh, VOLUME, volumeTests } from './volume-test.ts';

const test = volumeTests(import.meta.filename, 'sqlite3 -version; cc --version');

/** Writes a file and then its row, and prints the name. The volume is not on the slow disk. */
const WRITER = `
  unset LD_PRELOAD; echo started
  sql() { sqlite3 -cmd '.timeout 60000' data/app.db "$1"; }
  sql 'PRAGMA journal_mode = WAL; CREATE TABLE IF NOT EXISTS t (name)'
  for ((n = 1; ; n++)); do
    echo $$-$n > data/$$-$n; sql "INSERT INTO t VALUES ('$$-$n')"; echo saved $$-$n; sleep 0.3
  done`;

function savedOn({ programs }: Machines, at: number): string[] {
  return programs[at]?.stdout.match(/(?<=^saved ).*(?=\n)/gm) ?? [];
}

/** Waits until a machine saves more, and checks that it has all that any machine has saved. */
async function checkWrites(machines: Machines, at: number): Promise<void> {
  const before = savedOn(machines, at).length;
  await until('two writes', () => savedOn(machines, at).length >= before + 2 || null);
  const saved = [0, 1, 2].flatMap((one) => savedOn(machines, one));
  const script = `cat $(sqlite3 -cmd '.timeout 60000' app.db 'SELECT name FROM t')`;
  const found = (await sh(machines.path(at, 'data'), script)).split('\n');
  assert.deepEqual(
    saved.filter((name) => !found.includes(name)),
    [],
  );
}

test('a volume leaves a node whose disk hangs, and can return when it is well', async () => {
  await using machines = await Machines.make(3);
  const disks = new SlowDisks(machines.root);
  for (const at of [0, 1, 2]) {
    disks.set(at, CLOUD_MS);
    machines.environments[at] = disks.environment(at);
    machines.start(at, VOLUME, ['bash', '--norc', '-ec', WRITER]);
  }
  const first = await nextStart(machines);
  await checkWrites(machines, first);

  disks.set(first, HANG_MS);
  const second = await nextStart(machines);
  assert.notEqual(second, first);
  await checkWrites(machines, second);
  await logs(machines.programs[first], /the disk of its node hangs/);
  const isMounted = () =>
    readFileSync('/proc/mounts', 'utf8').includes(`${machines.path(first, 'data')} fuse`);
  await until('the end of the mount', () => !isMounted() || null);
  const statusOf = async (route: string) =>
    (await fetch(`${machines.url(first)}/${route}`, { signal: AbortSignal.timeout(20_000) }))
      .status;
  assert.deepEqual(
    await Promise.all(['active', 'readyz', 'healthz'].map(statusOf)),
    [503, 503, 200],
  );
  const move = () => runProgram(['app', 'move', '--url', machines.url(second), `m${first}`]);
  assert.match((await move()).stderr, /the disk of this node hangs/);

  disks.set(first, 0);
  await until('readiness', async () => (await statusOf('readyz')) === 200 || null);
  const { code, stderr } = await move();
  assert.equal(code, 0, stderr);
  await checkWrites(machines, first);
});
