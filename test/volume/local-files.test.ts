// Tier: long

import assert from 'node:assert/strict';
import { isDeepStrictEqual } from 'node:util';

import type { UnprotectedFile } from '../../src/base/pure/application-report.ts';
import type { NodeFigures } from '../../src/base/pure/node-figures.ts';
import { diskUseText } from '../../src/cli/space-text.ts';
import { poll, pollAnswer } from '../cluster/poll.ts';
import { runProgram } from '../cluster/program.ts';
import { Machines } from '../cluster/run/machines.ts';
import { createVolumes, untilReady, volumeCommand } from './attached-machines.ts';
import { runHere } from './commands.ts';
import {
  holds,
  IDLE,
  listed,
  logs,
  nextStart,
  processTests,
  sh,
  startContainer,
  VOLUME,
} from './volume-test.ts';

const test = processTests(import.meta.filename, 'true');

/** Waits until the first node reports exactly these levels and paths. */
async function reports(machines: Machines, ...expected: string[]): Promise<void> {
  const list = async (): Promise<string[]> => {
    const status = await (await fetch(`${machines.url(0)}/status`)).json();
    const files: UnprotectedFile[] = status.unprotected_files ?? [];
    return files.map(
      ({ level, path }) => `${level ?? 'warning'} ${path.replace(`${machines.path(0)}/`, '')}`,
    );
  };
  const fits = (seen: string[]): boolean => isDeepStrictEqual(seen.toSorted(), expected);
  await pollAnswer('the reports', { ask: list, fits }, 90_000);
}

async function ask(machines: Machines, ...words: string[]): Promise<string> {
  const { code, stdout, stderr } = await runHere([...words, '--url', machines.url(0)]);
  assert.equal(code, 0, stderr);
  return stdout;
}

test('an attached volume empties its caches, and reports what else stays local', async () => {
  await using machines = await Machines.make(3);
  for (const at of [0, 1, 2]) machines.start(at, [], null);
  await createVolumes(machines, ['shop'], { exclude: ['logs/**'], cache: ['cache'] });
  const mountAt = async (at: number, script: string): Promise<void> => {
    await untilReady(machines, at);
    const words = ['mount', 'shop', 'shop', '--wait', '--', 'sh', '-ec', `cd shop; ${script}`];
    await using mount = volumeCommand(machines, at, words);
    const { code, stderr } = await mount.ended();
    assert.equal(code, 0, stderr);
  };
  await mountAt(0, 'mkdir cache logs db; touch cache/index logs/old');
  await mountAt(0, 'test -f cache/index');
  await mountAt(1, 'test ! -e cache/index');
  assert.doesNotMatch(machines.programs[0].stderr, /not protected/);

  const home = machines.path(0);
  await using _mount = volumeCommand(machines, 0, ['mount', 'shop', 'shop', '--', ...IDLE]);
  await holds(home, 'test -f shop/logs/old');
  assert.equal(await sh(home, 'ls -A shop/cache; mkdir -p volumes/redis/_data uploads empty'), '');
  const mounts = `mount -t tmpfs none in/db; mount -t tmpfs none in/cache; exec sleep 600`;
  const binds = `--bind volumes/redis/_data $root/dev
    for one in uploads empty; do mkdir $root/$one; mount --bind $one $root/$one; done
    mount --bind shop`;
  startContainer(home, binds, mounts);
  await reports(machines, 'error /in/db', 'warning /dev', 'warning shop/logs/old');
  await logs(machines.programs[0], /"error".*\/in\/db.*do not reach the volume shop/);
  for (const words of [['status'], ['doctor', 'cluster']]) {
    const { stdout } = await runHere([...words, '--url', machines.url(0)]);
    assert.match(stdout, /error.*\/in\/db is not protected/i);
    assert.match(stdout, /^(?=.*logs\/old).*may be outdated/m);
  }
  const metrics = await (await fetch(`${machines.url(0)}/metrics`)).text();
  assert.match(metrics, /^quorlite_hidden_volume_paths 1$/m);

  await sh(home, 'echo cat > uploads/photo');
  const local = await listed(machines, 'mount-local', 2);
  assert.deepEqual(
    local.map(({ path }) => path),
    ['/dev', '/uploads'],
  );

  await ask(machines, 'volume', 'set', 'shop', '--accept-local', '/dev,/uploads,logs');
  await ask(machines, 'volume', 'fork', 'shop', 'copy', '--exclude', 'other');
  assert.match(await ask(machines, 'volume', 'list'), /other +cache .*\n.* logs\/\*\* +cache /);
  await reports(machines, 'error /in/db');
  await countAndErase(machines);
});

/** Excluded files count, outlast a drop, and go with an erasure, also on a node that is down. */
async function countAndErase(machines: Machines): Promise<void> {
  const folders = (at: number): string => machines.path(at, 'quorlite-data/volumes');
  const create = () => createVolumes(machines, ['big'], { exclude: ['logs'], maxBytes: 2 ** 20 });
  const mountAt = async (at: number, script: string): Promise<void> => {
    const words = ['mount', 'big', 'big', '--wait', '--', 'sh', '-ec', `cd big; ${script}`];
    await using mount = volumeCommand(machines, at, words);
    const { code, stderr } = await mount.ended();
    assert.equal(code, 0, stderr);
  };
  await create();
  await mountAt(2, 'mkdir logs; echo first > logs/a');
  await mountAt(0, 'head -c 3145728 /dev/zero > logs/large');
  const [problem] = await listed(machines, 'excluded-over-limit');
  assert.match(String(problem?.message), /the volume big is at 300 % of its size limit/);
  const sizes = /^Excluded files: +3(\.0+)? MiB on m0, 6 \w+ on m2$/m;
  await poll('the sizes', async () => sizes.exec(await ask(machines, 'volume', 'status', 'big')));
  const answer = await fetch(`${machines.url(0)}/status`);
  const { diskUse } = ((await answer.json()) as { figures: NodeFigures }).figures;
  assert.ok(diskUse);
  assert.match(diskUseText('m0', diskUse), /\(3(\.0+)? MiB excluded\)/);

  const [, first = ''] = /--id (\d+)/.exec(await ask(machines, 'volume', 'drop', 'big')) ?? [];
  await create();
  await mountAt(2, 'mkdir logs; test ! -e logs/a; echo second > logs/a');
  const [, second = ''] = /--id (\d+)/.exec(await ask(machines, 'volume', 'drop', 'big')) ?? [];
  await ask(machines, 'volume', 'erase', 'big', '--id', second, '--yes');
  await holds(folders(2), '! grep -r second .');
  await ask(machines, 'volume', 'undrop', 'big', '--id', first);
  await mountAt(2, 'grep first logs/a');

  // Release 0.6 has left no proof that these folders are of this cluster.
  const leave = 'mkdir -p old/excluded; echo kept > old/excluded/a; printf a1 > old/id';
  await machines.kill(2);
  for (const at of [0, 2]) await sh(folders(at), leave);
  await sh(folders(2), 'cp -a old older; mkdir -p crashed/scratch; echo wal > crashed/scratch/7');
  await listed(machines, 'excluded-files-left');
  await ask(machines, 'volume', 'drop', 'big');
  for (const name of ['big', 'old']) await ask(machines, 'volume', 'erase', name, '--yes');
  await holds(folders(0), 'test "$(ls)" = shop');
  await listed(machines, 'excluded-files-left', 0);
  machines.start(2, [], null);
  await holds(folders(2), 'test "$(ls)" = older');
  await spareMounts(machines);
}

/** An erasure deletes all of a folder, except what is mounted in it. */
async function spareMounts(machines: Machines): Promise<void> {
  const data = machines.path(0, 'quorlite-data');
  const logs = 'volumes/old/excluded';
  await sh(data, `mkdir -p ../outside ${logs}/b; echo kept > ../outside/file`);
  await sh(data, `mount --bind ../outside ${logs}/b; echo erased | tee ${logs}/{a,c}`);
  await listed(machines, 'excluded-files-left');
  await ask(machines, 'volume', 'erase', 'old', '--yes');
  const [stuck] = await listed(machines, 'local-files-stuck');
  assert.match(String(stuck?.message), /\(rmdir: EBUSY\)$/);
  assert.equal(await sh(data, 'cat ../outside/file'), 'kept');
  assert.equal(await sh(data, 'ls volumes/@discarded-*/excluded'), 'b');
  await sh(data, 'umount volumes/@discarded-*/excluded/b');
  await listed(machines, 'local-files-stuck', 0);
  assert.equal(await sh(data, 'ls volumes'), 'shop');
}

test('run reports a mount beneath its folder, and empties a cache after each restore', async () => {
  await using machines = await Machines.make(1);
  const data = machines.path(0, 'data');
  await sh(
    machines.path(0),
    'mkdir -p data/{cache/views,logs,disk}; sqlite3 data/app.db "CREATE TABLE t(a)"',
  );
  const flags = [...VOLUME, '--cache', 'data/cache', '--exclude', 'data/logs'];
  machines.start(0, flags, IDLE);
  await nextStart(machines);
  await sh(data, 'mount -t tmpfs none disk; touch logs/old');
  await reports(machines, 'error data/disk');
  await sh(data, 'umount disk');
  await reports(machines);

  const before = new Date().toISOString();
  const cacheAfter = async (step: () => Promise<unknown>): Promise<string> => {
    await sh(data, 'touch cache/views/1; sqlite3 app.db "INSERT INTO t VALUES (1)"');
    await step();
    await nextStart(machines);
    return await sh(data, 'ls cache/views');
  };
  const restart = async (between: () => Promise<unknown>): Promise<void> => {
    machines.programs[0].signal('SIGTERM');
    await machines.programs[0].ended();
    await between();
    machines.start(0, flags, IDLE);
  };
  assert.equal(await cacheAfter(() => restart(() => Promise.resolve())), '1');
  assert.equal(await cacheAfter(() => ask(machines, 'volume', 'restore', '--at', before)), '');
  await reports(machines, 'warning data/logs/old');
  await sh(data, 'rm logs/old; touch logs/new');
  await reports(machines);
  assert.equal(await cacheAfter(() => ask(machines, 'volume', 'restore', '--undo')), '');
  const undone = new Date().toISOString();
  assert.equal(
    await cacheAfter(() => ask(machines, 'database', 'restore', 'app', '--at', undone)),
    '',
  );
  const recover = async (): Promise<void> => {
    const { code, stderr } = await runProgram([
      'recover',
      '--data',
      machines.path(0, 'quorlite-data'),
      '--yes',
    ]);
    assert.equal(code, 0, stderr);
  };
  assert.equal(await cacheAfter(() => restart(recover)), '');
  await holds(machines.path(0, 'quorlite-data/volumes/data/discarded'), 'test -z "$(ls)"');
});
