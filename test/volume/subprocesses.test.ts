// Tier: long

import assert from 'node:assert/strict';

import { until } from '../cluster/nodes.ts';
import { Machines } from '../cluster/run/machines.ts';
import { nextStart, VOLUME, volumeTests } from './volume-test.ts';

const test = volumeTests(import.meta.filename, 'python3 --version');

/**
 * Each child starts a program while it has a written file open. The kernel closes that file, and
 * blocks readers of the child's entry in /proc until the node has answered.
 */
const SPAWNER = `
import os, signal, time
signal.signal(signal.SIGTERM, signal.SIG_IGN)
print('started', flush=True)
def spawn_for(seconds):
    end = time.time() + seconds
    while time.time() < end:
        for number in range(8):
            if os.fork() == 0:
                os.write(os.open(f'data/{number}', os.O_WRONLY | os.O_CREAT), os.urandom(9))
                os.execv('/bin/true', ['true'])
        for number in range(8):
            os.wait()
`;

for (const [when, script] of Object.entries({
  'while its command runs': 'spawn_for(6)',
  'after the first process has ended': 'if os.fork() == 0: spawn_for(60)',
}))
  test(`a node serves processes that start programs ${when}`, async () => {
    await using machines = await Machines.make(1);
    machines.start(0, VOLUME, ['python3', '-c', SPAWNER + script]);
    const program = machines.programs[await nextStart(machines)];
    let code: unknown = null;
    void program?.ended().then((result) => (code = result.code));
    assert.equal(await until('the end of the node', () => code, 40_000), 0);
  });
