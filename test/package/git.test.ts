// Tier: long

// Installs the package from a Git URL, for which npm builds it with the development dependencies.

import assert from 'node:assert/strict';
import { existsSync, readdirSync, readFileSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { after, test } from 'node:test';

import { ROOT } from '../../scripts/root.ts';
import { VERSION } from '../../src/base/pure/version.ts';
import { run } from './commands.ts';
import { filesIn, Installed } from './installed.ts';

const BLOCK_BYTES = 4096;

const installed = await Installed.from('git');
after(() => installed[Symbol.asyncDispose]());
const { application } = installed;
const modules = join(application, 'node_modules');

test('An installation from Git has the same files and dependencies as the tarball', async () => {
  await using other = await Installed.from('tarball');
  await run(other.root, 'tar', ['-xzf', other.tarball]);
  const [packed, fromGit] = [join(other.root, 'package'), join(modules, 'quorlite')];
  assert.deepEqual(filesIn(fromGit), filesIn(packed));
  for (const file of filesIn(packed))
    assert.ok(readFileSync(join(fromGit, file)).equals(readFileSync(join(packed, file))), file);
  assert.ok(existsSync(join(packed, 'dist/console/index.html')));
  assert.deepEqual(versionsIn(application), versionsIn(other.application));
});

test('An installation is smaller than 60 MB, and has no Node binary', () => {
  // As `du` on a usual disk, count whole blocks for each file and folder.
  const bytes = readdirSync(modules, { recursive: true, encoding: 'utf8' })
    .map((path) => Math.ceil(statSync(join(modules, path)).size / BLOCK_BYTES))
    .reduce((sum, blocks) => sum + blocks * BLOCK_BYTES, 0);
  assert.ok(bytes < 60e6, `${bytes} bytes`);
  assert.equal(existsSync(join(modules, '.bin/node')), false);
});

test('The tested installation has only package versions of the lockfile', () => {
  const others = versionsIn(application).difference(versionsIn(ROOT));
  assert.deepEqual([...others], [`node_modules/quorlite ${VERSION}`]);
});

test('The command runs after an installation from Git', async () => {
  const args = ['node_modules/.bin/quorlite', '--version'];
  const version = await run(application, process.execPath, args);
  assert.ok(version.includes(VERSION), version);
});

/** Returns the path and the version of each package in the lockfile of a project. */
function versionsIn(project: string): Set<string> {
  const text = readFileSync(join(project, 'package-lock.json'), 'utf8');
  const { packages } = JSON.parse(text) as { packages: Record<string, { version: string }> };
  const dependencies = Object.entries(packages).filter(([path]) => path !== '');
  return new Set(dependencies.map(([path, { version }]) => `${path} ${version}`));
}
