import { setTimeout as pause } from 'node:timers/promises';

import { CLOUD_MS, HANG_MS } from '../../fault/slow-disks.ts';
import type { Fault } from '../scene.ts';

/** The syncs of one node never end. Only a sudden hang blocks its process. */
export const HUNG_DISK: Fault = {
  name: 'hung disk',
  async inject({ testbed: { slowDisks, nodes }, random }) {
    const at = random.pick(nodes);
    const isSudden = random.percent(25);
    if (!isSudden) {
      slowDisks.set(at, CLOUD_MS);
      await pause(1000);
    }
    slowDisks.set(at, HANG_MS);
    const text = isSudden ? 'all of a sudden' : 'after slow syncs';
    return { nodes: [at], text, repair: () => slowDisks.set(at, 0) };
  },
};
