import type { Workload } from '../scene.ts';
import { application } from './application.ts';
import { attached } from './attached.ts';
import { bank } from './bank.ts';
import { moves } from './moves.ts';
import { registers } from './registers.ts';
import { restores } from './restores.ts';
import { stream } from './stream.ts';
import { tenants } from './tenants.ts';
import { volume } from './volume.ts';

/** The workloads, which all run at the same time. */
export const WORKLOADS: readonly Workload[] = [
  registers,
  bank,
  tenants,
  stream,
  restores,
  (scene) => (scene.testbed.usesDrivers ? application(scene) : volume(scene)),
  moves,
  (scene) => attached(scene, { volume: 'shop', firstPort: 4100 }),
  (scene) => attached(scene, { volume: 'wiki', firstPort: 4200 }),
];
