// Tier: service

import { engineTest } from './cluster.ts';
import { needInstalled, POCKETBASE, SHOP } from './images.ts';
import { runUnitTrial } from './units.ts';

needInstalled('docker', 'huey', 'pocketbase');

// The unit starts no worker.
const { row, upload } = SHOP.actions;

engineTest(
  {
    file: import.meta.filename,
    name: 'the unit for Podman loses nothing on two machines and a witness',
    engine: 'podman',
    hasWitness: true,
    applications: [{ ...SHOP, actions: { row, upload } }, POCKETBASE],
  },
  (cluster) => runUnitTrial(cluster, 'podman'),
);
