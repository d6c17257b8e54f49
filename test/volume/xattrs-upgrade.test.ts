// Tier: long

import assert from 'node:assert/strict';

import { checkout } from '../../scripts/release/checkout.ts';
import { until } from '../cluster/nodes.ts';
import { Program } from '../cluster/program.ts';
import { Machines } from '../cluster/run/machines.ts';
import { releaseOf } from '../releases/releases.ts';
import { ACCESS_TOOLS, readersOf, SHARED_KEY } from './access.ts';
import { IDLE, nextStart, sh, VOLUME, volumeTests } from './volume-test.ts';

const test = volumeTests(import.meta.filename, ACCESS_TOOLS);

test('a volume of 0.5 gains ACLs, which the export of 0.5 refuses to ignore', async () => {
  const script = `${await checkout(releaseOf('0.5').commit)}/dist/cli/main.js`;
  await using machines = await Machines.make(1);
  const data = machines.path(0, 'data');
  await sh(machines.path(0), 'chmod 755 ..; mkdir data; touch data/key');
  machines.scripts[0] = script;
  const old = machines.start(0, VOLUME, IDLE);
  await nextStart(machines);
  old.signal('SIGTERM');
  await old.ended();

  machines.scripts.length = 0;
  machines.start(0, VOLUME, IDLE);
  await nextStart(machines);
  await until('the new format', () => sh(data, SHARED_KEY).catch(() => null), 120_000);
  assert.equal(await readersOf(`${data}/key`), 'user');
  const words = ['volume', 'export', machines.path(0, 'export'), '--url', machines.url(0)];
  const { stderr } = await new Program(words, '', { script }).ended();
  assert.match(stderr, /a newer release has written the volume/);
});
