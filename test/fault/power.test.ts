// Tier: long

import assert from 'node:assert/strict';
import { existsSync, statSync, writeFileSync } from 'node:fs';
import path from 'node:path';

import { repetitions } from '../soak.ts';
import { FaultCluster, stableSpecs } from './cluster.ts';
import { isolatedTest } from './isolated.ts';
import { Load } from './load.ts';
import { DISK_NEEDS, PowerlessDisk } from './powerless-disk.ts';

/** The size of the sparse disk image, enough for three nodes and their journals. */
const DISK_BYTES = 512 * 1024 * 1024;
const CUTS = repetitions({ usual: 1, soak: 3 });

isolatedTest({
  file: import.meta.filename,
  name: 'L13, R10: acknowledged writes survive a power loss on all machines under load',
  own: 'mounts',
  needs: DISK_NEEDS,
  scenario: async () => {
    await using disk = await PowerlessDisk.make(DISK_BYTES);
    const specs = await stableSpecs(disk.at);
    await using cluster = await FaultCluster.start(() => specs);
    const canary = path.join(disk.at, 'canary');
    for (let round = 0; round < CUTS; round++) {
      await using load = await Load.start(cluster.urls);
      await load.acknowledges(150);
      writeFileSync(canary, 'x'.repeat(4096));
      await cluster.kill(0, 1, 2);
      disk.losePower();
      const kept = existsSync(canary) && statSync(canary).size > 0;
      assert.ok(!kept, 'unsynced data survived, so the power loss was not simulated');
      await cluster.restart(0, 1, 2);
      await load.acknowledges(20);
      await load.verify(cluster.urls);
    }
  },
});
