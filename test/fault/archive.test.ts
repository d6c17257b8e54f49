// Tier: long

/** Real processes whose archive is in a directory that loses files, or hangs. */

import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, test } from 'node:test';

import { runAndListen } from '../../src/cli/run.suite.ts';
import { until } from '../cluster/nodes.ts';
import { isAlive } from '../cluster/program.ts';
import { ArchivedNode } from './archived-node.ts';

const root = mkdtempSync(join(tmpdir(), 'quorlite-archives-'));
after(() => rmSync(root, { recursive: true, force: true }));

/** While the file $HANG_FLAG exists, these calls wait for any path that contains $HANG_PATH. */
const HANGING = String.raw`#define _GNU_SOURCE
#include <dlfcn.h>
#include <stdlib.h>
#include <string.h>
int usleep(unsigned), faccessat(int, const char *, int, int);
#define WRAP(name) long name(const char *path, long a, long b, long c) { \
  while (strstr(path, getenv("HANG_PATH")) && !faccessat(-100, getenv("HANG_FLAG"), 0, 0)) \
    usleep(10000); \
  return ((long (*)(const char *, long, long, long))dlsym(RTLD_NEXT, #name))(path, a, b, c); }
WRAP(access) WRAP(open) WRAP(open64) WRAP(mkdir) WRAP(link) WRAP(scandir) WRAP(scandir64)`;

function newArchive(): { path: string; node: ArchivedNode } {
  const path = mkdtempSync(join(root, 'archive-'));
  return { path, node: new ArchivedNode(`file://${path}`) };
}

function remove(path: string, folders = readdirSync(path)): void {
  for (const folder of folders) rmSync(join(path, folder), { recursive: true });
}

test('a writer notices that its archive was emptied, and fills it again', async () => {
  const { path, node } = newArchive();
  await using _ = node;
  await node.start();
  await node.insert(1);
  await node.untilRestored('1');
  remove(path);
  await node.insert(2);
  await node.untilRestored('1,2');
  await node.until(({ losses, isHealthy, error }) => losses > 0 && isHealthy && error === null);
  assert.match(node.program?.stderr ?? '', /is missing.*archive has lost objects/);
  assert.match((await node.doctor()).stdout, /^ok +archive .*\nwarning +archive .* loss/m);

  // The next process does not know the keys, and finds only the objects since the loss.
  remove(path, ['keys']);
  await node.kill();
  await node.start();
  await node.insert(3);
  await node.untilRestored('1,2,3');
});

test('a lost copy shows in the list, and is replaced', async () => {
  const { path, node } = newArchive();
  await using _ = node;
  await node.start();
  await node.insert(1);
  await node.post('/databases/main/fork?to=idle');
  await node.untilRestored('1', '--db=idle');
  await node.kill();
  remove(path, ['base']);
  const listed = await runAndListen(['archive', 'list', node.archive]);
  assert.match(listed.stdout, /^idle\n {2}FAILED: the object base\/\S+ is missing$/m);
  assert.equal(listed.code, 1);
  await node.start();
  await node.untilRestored('1', '--db=idle');
  await node.until(({ losses, isHealthy }) => losses === 1 && isHealthy);
});

test('doctor cluster reports an archive that cannot be written', async () => {
  await using node = new ArchivedNode(`file://${root}/unmounted`);
  await node.start();
  await node.until(({ error }) => error !== null);
  const { code, stdout } = await node.doctor();
  assert.match(stdout, /^error +archive .* behind: the directory does not exist$/m);
  assert.equal(code, 1);
});

const library = join(root, 'hanging.so');
const compiled = spawnSync('cc', ['-w', '-shared', '-fPIC', '-xc', '-', '-o', library], {
  input: HANGING,
});
const skip = compiled.status === 0 && process.platform === 'linux' ? false : 'needs cc on Linux';

test('a node works on while its archive and backups hang', { skip }, async () => {
  const { path, node } = newArchive();
  await using _ = node;
  const flag = join(node.folder, 'hang');
  const plan = { version: 1, type: 'file', interval: '1s', sub: { dir: path, name: 'b/db' } };
  mkdirSync(join(path, 'b'));
  writeFileSync(join(node.folder, 'backup.json'), JSON.stringify(plan));
  node.args.push('--auto-backup', join(node.folder, 'backup.json'));
  // One call that hangs in Node's pool of threads would stop other file operations.
  const variables = { HANG_PATH: path, HANG_FLAG: flag, UV_THREADPOOL_SIZE: '1' };
  Object.assign(node.env, { ...variables, LD_PRELOAD: library });
  await node.start();
  await node.insert(1);
  await node.untilRestored('1');
  writeFileSync(flag, '');
  await node.insert(2);
  await node.until(({ lagMs }) => lagMs > 3000);
  await node.insert(3);
  const { error, isHealthy } = await node.until((status) => status.error !== null, 60_000);
  assert.match(`${isHealthy} ${error}`, /^false the \w+ has not answered for 30 s$/);
  rmSync(flag);
  await node.untilRestored('1,2,3');

  writeFileSync(flag, '');
  await node.insert(4);
  await node.until(({ lagMs }) => lagMs > 2000);
  node.program?.signal('SIGTERM');
  const { program } = node;
  await until('the exit', () => !isAlive(program?.pid ?? 0) || null, 60_000);
});
