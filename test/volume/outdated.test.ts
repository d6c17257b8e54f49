// Tier: long

import assert from 'node:assert/strict';

import { runProgram } from '../cluster/program.ts';
import { Machines } from '../cluster/run/machines.ts';
import { createVolumes, untilReady, volumeCommand } from './attached-machines.ts';
import { IDLE, logs, nextStart, sh, VOLUME, volumeTests } from './volume-test.ts';

const test = volumeTests(import.meta.filename, 'true');

const WARNING = /excluded files on this machine may be outdated/g;

function warningsOf(machines: Machines, at: number): number {
  return machines.programs[at].stderr.match(WARNING)?.length ?? 0;
}

test('a machine warns of its excluded files after another has had the volume', async () => {
  await using machines = await Machines.make(3);
  for (const at of [0, 1, 2]) machines.start(at, [], null);
  await createVolumes(machines, ['shop'], { exclude: ['cache/**'] });
  const mountAt = async (at: number, script: string): Promise<void> => {
    await untilReady(machines, at);
    const words = ['mount', 'shop', 'shop', '--wait', '--', 'sh', '-c', script];
    await using mount = volumeCommand(machines, at, words);
    const { code, stderr } = await mount.ended();
    assert.equal(code, 0, stderr);
  };

  await mountAt(0, 'mkdir shop/cache; echo 1 > shop/cache/index');
  await mountAt(0, 'test -f shop/cache/index');
  await mountAt(1, 'echo 2 > shop/data');
  assert.deepEqual([warningsOf(machines, 0), warningsOf(machines, 1)], [0, 0]);

  await mountAt(0, 'test -f shop/cache/index');
  await logs(machines.programs[0], /shop\/cache\/index.*may be outdated/);
  await mountAt(0, 'test -f shop/cache/index');
  assert.equal(warningsOf(machines, 0), 1);
});

test('a machine warns of its excluded files after a restore', async () => {
  await using machines = await Machines.make(1);
  const node = machines.start(0, [...VOLUME, '--exclude', 'data/cache'], IDLE);
  await nextStart(machines);
  const before = new Date().toISOString();
  await sh(machines.path(0, 'data'), 'mkdir -p cache; echo 1 > cache/index; echo 1 > mistake');
  assert.equal(warningsOf(machines, 0), 0);

  const words = ['volume', 'restore', '--at', before, '--url', machines.url(0)];
  const { code, stderr } = await runProgram(words);
  assert.equal(code, 0, stderr);
  await logs(node, /data\/cache\/index.*may be outdated/);
});
