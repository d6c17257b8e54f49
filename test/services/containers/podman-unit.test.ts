// Tier: service

import assert from 'node:assert/strict';

import { engineTest } from './cluster.ts';
import { needInstalled, POCKETBASE, SHOP } from './images.ts';
import { runUnitTrial } from './units.ts';

needInstalled('docker', 'huey', 'pocketbase');

// The unit starts no worker.
const { row, upload } = SHOP.actions;
const shop = {
  ...SHOP,
  actions: { row, upload },
  settings: ['VOLUME /data', 'VOLUME /scratch'],
  command: `echo "started on $(hostname)" | tee -a /scratch/starts; ${SHOP.command}`,
};

engineTest(
  {
    file: import.meta.filename,
    name: 'the unit for Podman loses nothing on two machines and a witness',
    engine: 'podman',
    hasWitness: true,
    hasProxies: true,
    applications: [shop, POCKETBASE],
  },
  async (cluster) => {
    await runUnitTrial(cluster, 'podman');
    // The anonymous volume has a line from each start on its machine.
    const active = await cluster.active();
    const starts = await active.sh('podman exec shop cat /scratch/starts');
    assert.deepEqual(starts.split('\n'), active.logOf('shop-podman').match(/^started on shop$/gm));
    cluster.report(`The anonymous volume has lasted for ${starts.split('\n').length} starts`);
  },
);
