// Tier: long

// The installed package on the platforms of docs/start/limits.md. TEST_RELEASE=0.6 tests a release.

import assert from 'node:assert/strict';
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { after, test } from 'node:test';

import { checkout } from '../../scripts/release/checkout.ts';
import { ROOT } from '../../scripts/root.ts';
import { Installed, run } from '../package/installed.ts';
import { releaseOf } from '../releases/releases.ts';
import { processTests } from '../volume/volume-test.ts';
import { runClusterStory } from './cluster-story.ts';
import { runMachineStory } from './machine-story.ts';
import { DOWNLOADS, Platform, type PlatformChoice } from './platform.ts';

const CHOICES: readonly PlatformChoice[] = [
  { node: 'oldest', system: 'debian-12' },
  { node: 'newest', system: 'debian-13' },
  { node: 'usual', system: 'busybox' },
];

const STORIES = {
  'SQL and volumes outlast mistakes and lost machines': runClusterStory,
  'the outside programs do what the manual says': runMachineStory,
};

// Each isolated test runs this file again, and finds the installation in the environment.
if (process.env.INSTALLED_APPLICATION === undefined) {
  assert(existsSync(join(DOWNLOADS, 'busybox')), 'This test needs test/platforms/install');
  const release = process.env.TEST_RELEASE;
  const source =
    release === undefined ? 'tarball' : { built: await checkout(releaseOf(release).commit) };
  const installed = await Installed.from(source);
  after(() => installed[Symbol.asyncDispose]());
  process.env.INSTALLED_APPLICATION = installed.application;

  test('the oldest Node and its types are those of "engines"', async () => {
    const manifest = JSON.parse(readFileSync(join(ROOT, 'package.json'), 'utf8'));
    const oldest = manifest.engines.node.replace('>=', '');
    assert.equal(await run(ROOT, `${DOWNLOADS}/oldest/node`, ['--version']), `v${oldest}.0\n`);
    assert(manifest.devDependencies['@oldest-types/node'].includes(`@${oldest}.`));
  });
}
const application = process.env.INSTALLED_APPLICATION;
const platformTest = processTests(import.meta.filename, 'setpriv --reuid 65534 unshare -Urm true');

for (const choice of CHOICES)
  for (const [name, story] of Object.entries(STORIES))
    platformTest(`${name}, on ${choice.system} with the ${choice.node} Node`, async () => {
      try {
        await story(await Platform.enter(application, choice), choice);
      } finally {
        // The end of this process ends all others in its namespace.
        setImmediate(() => process.exit());
      }
    });
