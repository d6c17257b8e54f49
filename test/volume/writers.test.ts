// Tier: long

import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import fs from 'node:fs';
import { buffer } from 'node:stream/consumers';

import { loggerOfWarnings, silentLogger } from '../../src/base/pure/logger.ts';
import { problemsOf, withProblems } from '../../src/base/pure/problems/list.ts';
import { SYSTEM_CLOCK } from '../../src/base/system/system.ts';
import { DiskFiles } from '../../src/cli/drivers/local-files.ts';
import { openFolder } from '../../src/cli/volume/folder-source.ts';
import { NO_VOLUME_SETTINGS } from '../../src/sqlite/request/volume-settings.ts';
import { DiskFolder } from '../../src/volume/mount/disk-folder.ts';
import { guardFolder, prepareFolder } from '../../src/volume/mount/folder-guard.ts';
import { Machines } from '../cluster/run/machines.ts';
import { createVolumes, volumeCommand } from './attached-machines.ts';
import { giveToNobody, processTests, sh } from './volume-test.ts';

const TOOLS = 'perl -v; flock --version; python3 -c "import ctypes"';
const test = processTests(import.meta.filename, `${TOOLS}; setpriv --reuid 65534 true`);

/** Ends the script of a holder. */
const WAIT = 'echo; read -r _';

/** Python's own `mmap` would keep a descriptor. */
const MAP = `exec python3 -c 'import ctypes, os, sys
file = os.open(sys.argv[1], os.O_RDWR)
ctypes.CDLL(None).mmap(None, 4096, 3, 1, file, 0)
os.close(file); print(flush=True); sys.stdin.read()'`;

/** Each mounts a file system at `disk`. */
const DISKS = {
  tmpfs: 'mount -t tmpfs none disk',
  overlayfs: `mkdir low up work; mount -t tmpfs none low
    mount -t overlay -o lowerdir=$PWD/low,upperdir=$PWD/up,workdir=$PWD/work,xino=off none disk`,
  btrfs: `truncate -s 128M image; mkfs.btrfs -q image; mount -o loop image disk
    btrfs -q subvolume create disk/sub; mount --bind disk/sub disk`,
};

const SCRATCH = 'mount -t tmpfs none /mnt; cd /mnt; mkdir disk view';
const FILES = 'mkdir -p disk/data/part; echo a > disk/data/part/f; echo b > disk/data2';

const REFUSED = [
  [`mount --bind disk view; exec 3>> view/data/part/f; ${WAIT}`, 'part/f open for writing'],
  [`mount --bind disk view; exec 3>> view/data/part/f; umount -l view; ${WAIT}`, 'part/f open'],
  [`ln disk/data/part/f disk/other; exec 3>> disk/other; ${WAIT}`, 'part/f open'],
  [`mount --bind disk view; ${MAP} view/data/part/f`, 'part/f mapped for writing'],
  [`mount --bind disk view; exec 3< view/data/part/f; flock 3; ${WAIT}`, 'part/f locked'],
  [`mount --bind disk/data view; ${WAIT}`, 'data mounted for writing'],
  [`mount --bind disk/data/part view; ${WAIT}`, 'data/part mounted for writing'],
] as const;

const ACCEPTED = [
  'mount --rbind / view',
  'mount --bind -o ro disk/data view; exec 3< view/part/f',
  'exec 3>> disk/data2',
  'mount -t tmpfs none disk/data; mkdir disk/data/part; exec 3> disk/data/part/f',
  'exec 3> disk/data/deleted; rm disk/data/deleted',
];

/** Runs a script in a mount namespace of its own, and waits for its first output. */
async function hold(script: string, cwd = '/mnt', propagation = 'private') {
  const words = ['-m', '--propagation', propagation, 'sh', '-ec', script];
  const child = spawn('unshare', words, { cwd, stdio: ['pipe', 'pipe', 'inherit'] });
  const exit = once(child, 'exit');
  await Promise.race([once(child.stdout, 'data'), exit]);
  assert.equal(child.exitCode, null, script);
  return {
    pid: child.pid,
    async [Symbol.asyncDispose](): Promise<void> {
      child.stdin.end();
      await exit;
    },
  };
}

function open(folder = '/mnt/disk/data'): ReturnType<typeof openFolder> {
  return openFolder(folder, {}, () => {});
}

for (const [name, disk] of Object.entries(DISKS)) {
  const declare = processTests(import.meta.filename, `${TOOLS}; ${SCRATCH}; ${disk}`);
  declare(`on ${name}, each kind of writer in another namespace stops a move`, async () => {
    await sh('/', `${SCRATCH}; ${disk}; ${FILES}`);
    for (const [script, reason] of REFUSED) {
      await using holder = await hold(script);
      await assert.rejects(open(), new RegExp(`process ${holder.pid} .*${reason}.* Stop`), script);
    }
    for (const script of ACCEPTED) {
      await using _holder = await hold(`${script}; ${WAIT}`);
      await open();
    }
    if (name === 'overlayfs') {
      await using _holder = await hold(`exec 3>> disk/data/part/f; ${WAIT}`);
      await assert.rejects(open('/mnt/up/data'), /up\/data\/part\/f open/);
    }
    if (name === 'btrfs') {
      const snapshot = 'btrfs -q subvolume snapshot disk disk/c';
      await using _holder = await hold(
        `${snapshot}; exec 3>> disk/c/data/part/f; flock 3; ${WAIT}`,
      );
      await open();
    }
  });
}

test('a writer that begins during the copy is found, and harmless binds are not', async () => {
  await sh('/', `${SCRATCH}; ${DISKS.tmpfs}; mount --make-shared disk; ${FILES}`);
  {
    const { entries } = await open();
    await using _late = await hold(`mount --bind disk/data view; ${WAIT}`);
    await assert.rejects(Array.fromAsync(entries), /mounted for writing/);
  }
  await sh('/mnt', 'mkdir own; mount --bind disk/data own');
  await using _monitor = await hold(`mount --rbind / view; ${WAIT}`);
  await open('/mnt/own');

  await using _follower = await hold(`mount --bind disk/data view; ${WAIT}`, '/mnt', 'slave');
  const path = '/mnt/disk/data';
  const own = { scratch: '/mnt/node/v/scratch', local: '/mnt/node/v/excluded' };
  const logger = withProblems(silentLogger, SYSTEM_CLOCK);
  const folder = new DiskFolder(
    {
      path,
      given: path,
      name: 'v',
      isNamed: true,
      excluded: [],
      settings: NO_VOLUME_SETTINGS,
      ...own,
    },
    { words: [], hostname: null, logger, use: 'mounted' },
  );
  await folder.state(new Set());
  await using _later = await hold(`exec 3>> disk/data/part/f; ${WAIT}`);
  await folder.setAside('a');
  const [loss] = problemsOf(logger).current();
  assert.equal(loss.kind, 'move-in-late-writer');
  assert.match(loss.message, /only in the originals, in \/mnt\/disk\/data/);
});

test('a folder that keeps its write permission is a problem while it is in use', async () => {
  await sh('/', 'mount -t tmpfs none /mnt');
  assert.equal(await prepareFolder('/mnt/data', 'attached'), null);
  await sh('/', 'chmod u+w /mnt/data; mount -o remount,ro /mnt');
  const logger = withProblems(silentLogger, SYSTEM_CLOCK);
  const guard = await guardFolder('/mnt/data', { kind: 'attached', mayCover: false, logger });
  assert.equal(problemsOf(logger).current()[0].kind, 'folder-uncovered');
  await guard[Symbol.asyncDispose]();
  assert.deepEqual(problemsOf(logger).current(), []);
});

test('a first survey finds what later ones find, and the same writers', async () => {
  await sh('/', `${SCRATCH}; ${FILES}; seq 99999 > disk/data/é; ln -s é disk/data/link`);
  const path = '/mnt/disk/data';
  const none = new Set<string>();
  const newFolder = () =>
    new DiskFolder(
      {
        path,
        given: path,
        name: 'v',
        isNamed: true,
        excluded: [],
        settings: NO_VOLUME_SETTINGS,
        scratch: '',
        local: '',
      },
      { words: [], hostname: null, logger: loggerOfWarnings(() => {}), use: 'mounted' },
    );
  for (const [script, reason] of REFUSED) {
    await using _holder = await hold(script);
    await assert.rejects(newFolder().survey(none), new RegExp(reason));
  }
  const folder = newFolder();
  let last = await folder.survey(none);
  for (const change of ['echo longer > part/f', 'chmod 700 part', 'rm é link part/f']) {
    await sh(path, change);
    const found = await folder.survey(none);
    assert.notDeepEqual(found, last, change);
    assert.deepEqual(found, await newFolder().survey(none), change);
    last = found;
  }
});

test('the drivers do not load a file that a stranger has open', async () => {
  await sh('/', `${SCRATCH}; ${FILES}`);
  const files = new DiskFiles(
    '/mnt/disk',
    loggerOfWarnings(() => {}),
  );
  const script = `const { DiskFiles } = await import(process.argv[1]);
    await Array.fromAsync(new DiskFiles("/mnt/disk", {}).read("data2"))`;
  const module = import.meta.resolve('../../src/cli/drivers/local-files.ts');
  await using _holder = await hold(`mount --bind disk view; exec 3>> view/data2; ${WAIT}`);
  assert.equal(String(await buffer(files.read('data2'))), 'b\n');
  await assert.rejects(sh('/', `'${process.execPath}' -e '${script}' '${module}'`), /data2 open/);
});

test('the commands see containers, and say what they cannot see', async () => {
  await using machines = await Machines.make(1);
  const home = machines.path(0);
  const quorlite = await giveToNobody(machines);
  machines.start(0, [], null);
  await createVolumes(machines, ['shop']);
  const says = async (words: string): Promise<string> => {
    await using program = volumeCommand(machines, 0, words.split(' '));
    const { code, stderr } = await program.ended();
    return `${code}: ${stderr}`;
  };
  fs.mkdirSync(`${home}/view`);
  assert.match(await says('mount shop one'), /^0: /);
  assert.match(await says('mount shop two'), /^0: /);
  {
    await using _holder = await hold(`mount --bind one view; exec 3> view/f; ${WAIT}`, home);
    assert.match(await says('unmount two'), /^0: /);
    assert.match(await says('unmount one'), /one\/f open for writing.*--force/);
  }
  assert.match(await says('unmount one'), /^0: /);

  await sh(home, 'mkdir from; echo a > from/f');
  const create = `${quorlite} volume create copy --from from --url ${machines.url(0)} 2>&1 || :`;
  assert.match(await sh(home, create), /lacks the rights to see/);
  await using _holder = await hold(`exec flock from/f sh -c '${WAIT}'`, home);
  assert.match(await sh(home, create), /\(flock\) has .*from\/f locked/);
});
