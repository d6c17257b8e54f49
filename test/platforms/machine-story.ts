/** The features of one machine that need outside programs. */

import assert from 'node:assert/strict';
import { readFileSync, writeSync } from 'node:fs';

import { answerOf, type Platform, type PlatformChoice, stop } from './platform.ts';
import { namesInTable } from './system-page.ts';
import { checkingScript, PROC_CHECKS, PROGRAM_CHECKS } from './system-uses.ts';

const NODE = 'quorlite run --data node --volume data --restarts 0 --log-level warn';

const AS_NOBODY = 'setpriv --reuid 65534 --regid 65534 --clear-groups env -u NODE_COMPILE_CACHE';

/** Succeeds if the kernel has the type and the limit of a volume's mount. */
const IS_VOLUME = 'grep -q "$PWD/data .* fuse.quorlite .*max_read=1048576" /proc/self/mountinfo';

/** Runs the story. */
export async function runMachineStory(
  platform: Platform,
  { system }: PlatformChoice,
): Promise<void> {
  const lacking = system === 'busybox' ? namesInTable('With only BusyBox') : [];
  assert.equal(await platform.run(checkingScript(PROGRAM_CHECKS)), lacking.join('\n'));
  assert.equal(await platform.run(checkingScript(PROC_CHECKS)), '');

  await useLibrary(platform);
  await tryDev(platform);
  await runAsRoot(platform);
  if (system === 'busybox') {
    await assert.rejects(platform.run(`${NODE} --run-as 1 -- true`), /needs the program getent/);
    return;
  }
  await moveInAndOut(platform);
  await runWithoutRoot(platform, 'user-namespace');
  // Debian sets this bit when it installs the package.
  await platform.run('rm /usr/bin/unshare; chmod u+s /usr/bin/fusermount3');
  await runWithoutRoot(platform, 'fusermount');
}

async function useLibrary(platform: Platform): Promise<void> {
  const program = `const { open } = await import('quorlite');
    const db = await open({ directory: 'library' });
    await db.execute('CREATE TABLE t AS SELECT 7 AS n');
    console.log(JSON.stringify(await db.query('SELECT n FROM t')));
    await db.close();`;
  assert.match(await platform.run(`echo "${program}" > library.mjs; node library.mjs`), /"n":7/);
}

/** The tutorial's first command. */
async function tryDev(platform: Platform): Promise<void> {
  const proxy = '--proxy 127.0.0.1:8080=127.0.0.1:3000';
  const dev = platform.start(
    'dev',
    `quorlite dev --nodes 1 --volume data ${proxy} -- app data --serve > output 2>&1`,
  );
  dev.prependListener('exit', () => writeSync(2, readFileSync(`${platform.root}/dev/output`)));
  assert.equal(await answerOf('127.0.0.1:8080/tried'), 'tried');
  assert.equal(await stop(dev, 'SIGINT'), 0);
  assert.doesNotMatch(await platform.run('cat dev/output'), /ExperimentalWarning/);
  assert.equal(await platform.run('ls -A dev/data'), '');
}

async function runAsRoot(platform: Platform): Promise<void> {
  assert.match(await platform.run('quorlite doctor node --volume data -- true'), /Errors: 0/);
  const node = platform.start('named', `${NODE} --hostname shop -- app data --serve`);
  assert.equal(await answerOf('127.0.0.1:3000/served'), 'served');
  const job = `quorlite exec --data node -- sh -ec '${IS_VOLUME}; hostname; app data job'`;
  assert.equal(await platform.run(`cd named; ${job}`), 'shop\nserved job');
  await platform.run('grep -q "$PWD/named/data ro.* quorlite-seal " /proc/self/mountinfo');
  await stop(node, 'SIGTERM');
  assert.doesNotMatch(await platform.run('cat /proc/self/mountinfo'), /named\/data/);
}

/**
 * A folder of another user keeps its owner and its extended attributes. It has so many files that
 * the garbage collector runs during the export.
 */
async function moveInAndOut(platform: Platform): Promise<void> {
  await platform.run(`mkdir -p moved/data; cd moved; app data old
    bash -ec 'mkdir -p data/many/{1..80}; for one in data/many/{1..80}/{1..100}; do : > $one; done'
    setfattr -n user.note -v kept data/old; chown -R 65534:65534 data`);
  const node = platform.start('moved', `${NODE} --run-as 65534 -- app data --serve`);
  assert.equal(await answerOf('127.0.0.1:3000/new'), 'old new');
  await platform.run('quorlite volume export out');
  assert.equal(await platform.run('set -- out/many/*/*; echo $#'), '8000');
  const shown = 'app out; stat -c %u out/new; getfattr --only-values -n user.note out/old';
  assert.equal(await platform.run(shown), 'old new\n65534\nkept');
  await stop(node, 'SIGTERM');
}

async function runWithoutRoot(platform: Platform, form: string): Promise<void> {
  // In a user namespace, root's files belong to nobody.
  const ownerOfRoot = form === 'fusermount' ? 0 : 65_534;
  const output = await platform.run(`install -d -o 65534 -g 65534 ${form}; cd ${form}
    ${AS_NOBODY} ${NODE} -- sh -ec '${IS_VOLUME}; stat -c %u /; app data own'`);
  assert.equal(output, `${ownerOfRoot}\nown`);
}
