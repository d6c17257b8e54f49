// Tier: long

import assert from 'node:assert/strict';

import { Machines } from '../cluster/run/machines.ts';
import { createVolumes, volumeCommand } from './attached-machines.ts';
import { IDLE, nextStart, processTests, VOLUME } from './volume-test.ts';

// The test has a network of its own, so no other machine reaches its wildcard addresses.
const test = processTests(import.meta.filename);

test('run and volume mount each say once that the application sees clients as local', async () => {
  await using machines = await Machines.make(1);
  const routes = '0.0.0.0:81=127.0.0.1:91,0.0.0.0:82=127.0.0.1:92';
  const node = machines.start(0, [...VOLUME, '--proxy', routes], IDLE);
  await nextStart(machines);
  await createVolumes(machines, ['shop']);
  for (const proxy of ['0.0.0.0:83=127.0.0.1:93', '0.0.0.0:84=127.0.0.1:94 --proxy-protocol']) {
    const words = `mount shop mount --proxy ${proxy} -- true`.split(' ');
    await using command = volumeCommand(machines, 0, words);
    const { code, stderr } = await command.ended();
    assert.equal(code, 0, stderr);
  }
  node.signal('SIGTERM');
  const lines = (await node.ended()).stderr.match(/sees all clients.*as local/g);
  assert.deepEqual(lines, [
    'sees all clients of 0.0.0.0:81, 0.0.0.0:82 as local',
    'sees all clients of 0.0.0.0:83 as local',
  ]);
});
