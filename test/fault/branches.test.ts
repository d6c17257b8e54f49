// Tier: long
// Guards data: set-backs, restores, drills and recoveries give one archive several pasts.

import assert from 'node:assert/strict';
import * as fs from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, test } from 'node:test';

import { openStore } from '../../src/cluster/archive/open-store.ts';
import { ArchiveDirectory } from './archive-directory.ts';
import { BRANCH_SCENARIOS, FULL_STORAGE_SCENARIO } from './branch-scenarios.ts';
import { BranchSite, type Stages } from './branch-site.ts';
import { isIsolated, isolatedTest, run } from './isolated.ts';

if (!isIsolated()) {
  const directory = new ArchiveDirectory('large');
  const site = await BranchSite.create(directory);
  let stages: Promise<Stages> | null = null;
  after(async () => {
    await site[Symbol.asyncDispose]();
    directory[Symbol.dispose]();
  });
  for (const { name, play } of BRANCH_SCENARIOS)
    test(name, async () => {
      stages ??= site.makeStages();
      await play(site, await stages);
    });
}

isolatedTest({
  file: import.meta.filename,
  name: FULL_STORAGE_SCENARIO.name,
  own: 'mounts',
  needs: 'mount -t tmpfs -o size=1m tmpfs /tmp',
  scenario: async () => {
    using directory = new ArchiveDirectory('small');
    await using site = await BranchSite.create(directory);
    await FULL_STORAGE_SCENARIO.play(site, await site.makeStages());
  },
});

isolatedTest({
  file: import.meta.filename,
  name: 'a branch that cannot begin on a read-only drive names that cause',
  own: 'mounts',
  needs: 'mount -t tmpfs -o size=1m tmpfs /tmp',
  scenario: async () => {
    using drive = fs.mkdtempDisposableSync(join(tmpdir(), 'quorlite-read-only-'));
    run('mount', '-t', 'tmpfs', '-o', 'ro', 'tmpfs', drive.path);
    using _mounted = { [Symbol.dispose]: () => run('umount', drive.path) };
    const store = openStore(`file://${drive.path}`, new AbortController().signal);
    await assert.rejects(store.create('branches/1', Uint8Array.of(1)), /read-only file system/);
  },
});
