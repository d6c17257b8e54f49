// The installed package on the platforms of docs/reference/platforms.md.
// TEST_RELEASE=0.6 tests a release.

import assert from 'node:assert/strict';
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { after } from 'node:test';

import { checkout } from '../../scripts/release/checkout.ts';
import { Installed } from '../package/installed.ts';
import { releaseOf } from '../releases/releases.ts';
import { processTests } from '../volume/volume-test.ts';
import { runClusterStory, runCopiesStory, runLossesStory } from './cluster-story.ts';
import { runMachineStory } from './machine-story.ts';
import { DOWNLOADS, Platform, type PlatformChoice } from './platform.ts';

/** The oldest Node is the slowest, and so runs `cluster` in its halves `copies` and `losses`. */
const STORIES = {
  cluster: { claim: 'SQL and volumes outlast mistakes and lost machines', run: runClusterStory },
  copies: { claim: 'SQL and volumes have their past and their copies', run: runCopiesStory },
  losses: { claim: 'SQL and volumes outlast undos and lost machines', run: runLossesStory },
  machine: { claim: 'the outside programs do what the manual says', run: runMachineStory },
};

/** The version of Node that runs on each system. */
const NODES = { 'debian-12': 'oldest', 'debian-13': 'previous', busybox: 'usual' } as const;

/** Declares a story on one platform, as the test of `file`. */
export async function testPlatform(
  file: string,
  story: keyof typeof STORIES,
  system: PlatformChoice['system'],
): Promise<void> {
  // The isolated test runs the file again, and finds the installation in the environment.
  process.env.INSTALLED_APPLICATION ??= await install();
  const application = process.env.INSTALLED_APPLICATION;
  const { claim, run } = STORIES[story];
  const choice = { system, node: NODES[system] };
  const platformTest = processTests(file, 'setpriv --reuid 65534 unshare -Urm true');
  platformTest(`${claim}, on ${system} with the ${choice.node} Node`, async () => {
    try {
      await run(await Platform.enter(application, choice), choice);
    } finally {
      // The end of this process ends all others in its namespace.
      setImmediate(() => process.exit());
    }
  });
}

/** Returns the folder of an application that has installed the package. */
async function install(): Promise<string> {
  assert(existsSync(join(DOWNLOADS, 'busybox')), 'This test needs test/platforms/install');
  const release = process.env.TEST_RELEASE;
  const source =
    release === undefined ? 'tarball' : { built: await checkout(releaseOf(release).commit) };
  const installed = await Installed.from(source);
  after(() => installed[Symbol.asyncDispose]());
  return installed.application;
}
