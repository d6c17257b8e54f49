// Tier: long
// Guards data: a holder stops or is cut off with unsynced changes.

import assert from 'node:assert/strict';
import { statSync } from 'node:fs';
import { setTimeout as delay } from 'node:timers/promises';

import { checkout } from '../../scripts/release/checkout.ts';
import { until } from '../cluster/nodes.ts';
import { poll } from '../cluster/poll.ts';
import { Machines } from '../cluster/run/machines.ts';
import { releaseOf } from '../releases/releases.ts';
import { createVolumes, untilReady, volumeCommand } from './attached-machines.ts';
import { runHere } from './commands.ts';
import { IDLE, logs, nextStart, processTests, sh, step, VOLUME } from './volume-test.ts';

const test = processTests(import.meta.filename, 'python3 -V');

const FSYNC = [...VOLUME, '--durability=fsync'];

/** Runs an action of durability.py in the folder of a volume, on the first machine. */
function python(machines: Machines, volume: string, action: string): Promise<string> {
  const program = `${import.meta.dirname}/durability.py`;
  return sh(machines.path(0, volume), `python3 ${program} ${machines.url(0)} ${volume} ${action}`);
}

async function order(machines: Machines, line: string, at = 0): Promise<string> {
  const words = ['volume', ...line.split(' '), '--url', machines.url(at)];
  const { code, stdout, stderr } = await runHere(words);
  assert.equal(code, 0, stderr);
  return stdout + stderr;
}

test('each sync that the kernel passes on waits for all earlier commits', async () => {
  await using machines = await Machines.make(1);
  machines.start(0, FSYNC, IDLE);
  await nextStart(machines);
  assert.equal(
    await python(machines, 'data', 'syncs'),
    'syncfs does not wait\nsync_file_range does not wait',
  );
  assert.match(await order(machines, 'list'), /^data .* fsync/m);
  assert.match(await order(machines, 'status'), /^Durability: +fsync$/m);
  await step('the kernel divides no write to a WAL that is used again', async () =>
    assert.equal(await python(machines, 'data', 'frames'), '2'),
  );
});

test('run follows the stored durability, unless it has the option', async () => {
  await using machines = await Machines.make(1);
  const waits = async (): Promise<number> => Number(await python(machines, 'data', 'changes'));
  const restartWith = async (flags: readonly string[]): Promise<void> => {
    await machines.kill(0);
    machines.start(0, [...VOLUME, ...flags], IDLE);
    await nextStart(machines);
  };
  machines.start(0, VOLUME, IDLE);
  await nextStart(machines);
  assert.match(await order(machines, 'set data --durability fsync'), /has --durability or --gate/);
  await assert.rejects(order(machines, 'set data --cache tmp'), /options of "quorlite run"/);
  await order(machines, 'fork data copy');
  assert.match(await order(machines, 'list'), /^copy .* fsync/m);

  await restartWith(['--durability=strict']);
  assert.equal(await waits(), 200);
  await restartWith([]);
  assert.ok((await waits()) < 10);
  await order(machines, 'set data --durability strict');
  assert.equal(await waits(), 200);
});

test('the setting is refused until the last node of 0.7 is upgraded', async () => {
  await using machines = await Machines.make(2);
  machines.scripts[1] = `${await checkout(releaseOf('0.7').commit)}/dist/cli/main.js`;
  for (const at of [0, 1]) machines.start(at, [], null);
  await createVolumes(machines, ['shop']);
  const set = 'set shop --durability fsync';
  await assert.rejects(order(machines, set), /still runs an older release/);
  await assert.rejects(order(machines, set, 1), /there is no field "durability"/);

  await machines.kill(1);
  machines.scripts.length = 0;
  machines.start(1, [], null);
  for (const at of [0, 1]) await untilReady(machines, at);
  await order(machines, set);
  assert.match(await order(machines, 'list', 1), /^shop .* fsync/m);
});

/** Leaves a backlog of many rounds when it is told to stop. */
const LAST_CHANGES = `
import os, signal, sqlite3
db = sqlite3.connect('data/app.db', isolation_level=None)
db.executescript('PRAGMA journal_mode = WAL; PRAGMA synchronous = OFF')
db.execute('CREATE TABLE IF NOT EXISTS t (v)')
log = os.open('data/log', os.O_CREAT | os.O_APPEND | os.O_WRONLY)
signal.pthread_sigmask(signal.SIG_BLOCK, [signal.SIGTERM])
print('started', flush=True)
signal.sigwait([signal.SIGTERM])
for _ in range(30): db.execute('INSERT INTO t VALUES (1)'); os.utime('data'); os.write(log, b'x')
os._exit(0)`;

test('a move and a stop lose nothing, and a holder without a majority soon waits', async () => {
  await using machines = await Machines.make(3);
  const flags = [...FSYNC, '--cut-off=10m', '--stop-timeout=1m'];
  for (const at of [0, 1, 2]) machines.start(at, flags, ['python3', '-c', LAST_CHANGES]);
  const first = await nextStart(machines);
  const moved = await fetch(`${machines.url(first)}/application/move`, { method: 'POST' });
  assert.equal(moved.status, 200, await moved.text());
  const second = await nextStart(machines);
  machines.programs[second]?.signal('SIGTERM');
  const last = await nextStart(machines);
  const home = machines.path(last);
  const count = 'sqlite3 data/app.db "SELECT count(*) FROM t"; wc -c < data/log';
  assert.equal(await sh(home, count), '60\n60');

  // These few bytes would never fill the backlog.
  const loop = 'while echo >&3; do echo >> progress; sleep 0.05; done 3>> data/log';
  await sh(home, `touch progress; (${loop}) > /dev/null 2>&1 &`);
  const progress = (): number => statSync(`${home}/progress`).size;
  await until('writes', () => progress() > 2 || null);
  for (const at of [0, 1, 2]) if (at !== last) await machines.kill(at);
  await until('a write that waits', async () => {
    const before = progress();
    await delay(1000);
    return progress() === before || null;
  });
  await sh(home, 'df data');
});

/** Unmounts one of two volumes right after its last changes. MNT_DETACH is the flag 2. */
const UNMOUNT = `
import ctypes, mmap, os, signal, sys
flags = int(sys.argv[1])
if flags:
    mapped = os.open('a/mapped', os.O_CREAT | os.O_RDWR)
    os.ftruncate(mapped, 6)
    memory = mmap.mmap(mapped, 6)
    memory[:] = b'stored'
for name in range(200):
    for volume in 'ab':
        with open(f'{volume}/{flags}-{name}', 'w') as file: file.write('x')
assert ctypes.CDLL(None).umount2(b'a', flags) == 0
signal.pause()`;

test('one node mounts pairs of volumes', async () => {
  await using machines = await Machines.make(1);
  const node = machines.start(0, [], null);

  await step(
    'an umount kills the users, and loses nothing on any volume of the mount',
    async () => {
      await createVolumes(machines, ['a', 'b'], { durability: 'fsync' });
      const mount = ['mount', '--volume=a', '--volume=b', '--wait', '--'];
      for (const [flags, expected] of [
        ['0', '400\n'],
        ['2', '806\n'],
      ] as const) {
        await using writer = volumeCommand(machines, 0, [
          ...mount,
          'python3',
          '-c',
          UNMOUNT,
          flags,
        ]);
        const { code, stderr } = await writer.ended();
        assert.match(stderr, /a was unmounted/);
        assert.equal(code, 75);
        const count = 'cat a/* b/* | tr -cd a-z | wc -c';
        await using reader = volumeCommand(machines, 0, [...mount, 'sh', '-c', count]);
        const read = await reader.ended();
        assert.equal(read.stdout, expected, read.stderr);
      }
      assert.doesNotMatch(node.stderr, /may be lost/);
    },
  );

  await step(
    'the volumes of a mount can differ, and one becomes strict while it is mounted',
    async () => {
      await createVolumes(machines, ['slow']);
      await order(machines, 'create fast --durability fsync');
      const words = ['mount', '--volume=fast', '--volume=slow', '--', ...IDLE];
      await using mount = volumeCommand(machines, 0, words);
      await mount.prints(/started/);
      const waitsOf = async (volume: string) => Number(await python(machines, volume, 'changes'));
      assert.equal(await waitsOf('slow'), 200);
      assert.ok((await waitsOf('fast')) < 10);

      assert.doesNotMatch(await order(machines, 'set fast --durability strict'), /next mount/);
      assert.equal(await waitsOf('fast'), 200);
      assert.match(await order(machines, 'set slow --durability fsync'), /next mount/);
      assert.equal(await waitsOf('slow'), 200);
    },
  );
});

test('run loses nothing if it stops right after an umount', async () => {
  await using machines = await Machines.make(1);
  const flags = ['--volume=a', '--volume=b', '--durability=fsync'];
  const node = machines.start(0, flags, ['python3', '-c', UNMOUNT, '0']);
  await logs(node, /a was unmounted/);
  node.signal('SIGTERM');
  assert.doesNotMatch((await node.ended()).stderr, /may be lost/);
  machines.start(0, flags, IDLE);
  await nextStart(machines);
  assert.equal(await sh(machines.path(0), 'cat a/* b/* | wc -c'), '400');
});

test('a holder that is cut off with unsaved changes stores a loss, which outlasts it', async () => {
  await using machines = await Machines.make(2);
  const node = machines.start(0, [], null);
  machines.start(1, [], null);
  await createVolumes(machines, ['busy', 'idle'], { durability: 'fsync' });
  const mount = ['mount', '--volume=busy', '--volume=idle', '--cut-off=3s', '--', 'sh', '-c'];
  const script = 'exec 3> busy/log; echo started; while echo >&3; do sleep 0.05; done';
  await using writer = volumeCommand(machines, 0, [...mount, script]);
  await writer.prints(/started/);
  await machines.kill(1);
  await logs(node, /Unmounted a volume/);
  await machines.kill(0);
  for (const at of [0, 1]) machines.start(at, [], null);
  await untilReady(machines, 1);
  const status = await poll('the loss', async () => {
    const text = await (await fetch(`${machines.url(1)}/status`)).text();
    return text.includes('busy may have lost') ? text : null;
  });
  assert.doesNotMatch(status, /idle may have lost/);
});
