// Tier: long

import assert from 'node:assert/strict';

import { until } from '../cluster/nodes.ts';
import { Program } from '../cluster/program.ts';
import { Machines } from '../cluster/run/machines.ts';
import { createVolumes } from './attached-machines.ts';
import { IDLE, logs, nextStart, processTests, sh, VOLUME } from './volume-test.ts';

const test = processTests(import.meta.filename);

test('volumes pass between run and attaching, by the steps of the manual', async () => {
  await using machines = await Machines.make(1);
  const home = machines.path(0);
  const expect = async (words: string[], expected: number, output: RegExp): Promise<void> => {
    const { code, stdout, stderr } = await new Program(words, '', { cwd: home }).ended();
    assert.match(stdout + stderr, output);
    assert.equal(code, expected, stderr);
  };
  const order = (text: string, code = 0, output = /./): Promise<void> =>
    expect([...text.split(' '), '--url', machines.url(0)], code, output);
  const mount = (volume: string, script: string): string[] => [
    ...`volume mount ${volume} mnt -- sh -ec`.split(' '),
    script,
  ];
  const restart = async (flags: readonly string[], command: readonly string[] | null) => {
    machines.programs[0]?.signal('SIGTERM');
    await machines.programs[0]?.ended();
    const node = machines.start(0, flags, command);
    await until(
      'a ready node',
      async () => (await fetch(`${machines.url(0)}/readyz`).catch(() => null))?.ok || null,
    );
    return node;
  };

  await sh(home, 'mkdir data; sqlite3 data/app.db "CREATE TABLE t(v); INSERT INTO t VALUES (1)"');
  const first = await restart(VOLUME, IDLE);
  await nextStart(machines);
  await createVolumes(machines, ['wiki']);
  await expect(mount('wiki', 'echo page | tee mnt/index'), 0, /page/);
  await expect(mount('data', 'true'), 1, /belongs to the application/);
  await order('volume set data --mode attach', 1, /quorlite app stop/);
  await order('app stop');
  await order('volume set data --mode attach');
  await logs(first, /the volume data is mounted on request/);

  await restart([], null);
  const insert = 'sqlite3 mnt/app.db "INSERT INTO t VALUES (2); SELECT sum(v) FROM t"';
  await expect(mount('data', insert), 0, /^3$/m);
  await order('volume set data --mode run');
  await order('volume set wiki --mode run');

  await logs(await restart([...VOLUME, '--volume', 'wiki'], IDLE), /The application is stopped/);
  await order('app start');
  await nextStart(machines);
  assert.equal(
    await sh(home, 'sqlite3 data/app.db "SELECT sum(v) FROM t"; cat wiki/index'),
    '3\npage',
  );
});
