// Tier: service

import { engineTest } from './cluster.ts';
import { needInstalled, POCKETBASE, SHOP } from './images.ts';
import { runUnitTrial } from './units.ts';

needInstalled('docker', 'huey', 'pocketbase');

engineTest(
  {
    file: import.meta.filename,
    name: 'two Compose projects with SQLite lose nothing on two machines and a witness',
    engine: 'docker',
    hasWitness: true,
    hasProxies: true,
    applications: [SHOP, POCKETBASE],
  },
  (cluster) => runUnitTrial(cluster, 'compose'),
);
