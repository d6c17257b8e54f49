/** An operator clones, moves and joins nodes, while a client writes to production. */

import { must } from '../../../src/base/pure/assert.ts';
import type { Cluster } from '../cluster.ts';
import { drawPaced } from '../draw-plan.ts';
import type { CloneStep } from '../plan.ts';
import { type Story, variant } from '../story.ts';
import { joinLoners, replaceFounder } from './loners.ts';
import {
  moveAfterPowerLoss,
  moveAndUpdate,
  moveNodes,
  restoreSnapshot,
  startOldDirectory,
} from './moves.ts';
import { SINK, Site } from './site.ts';
import { cloneAbsentNode, separateClone, startClones } from './staging.ts';

const STEPS: Readonly<Record<CloneStep, (site: Site) => Promise<void>>> = {
  clone: startClones,
  separate: separateClone,
  move: moveNodes,
  'sudden move': moveAfterPowerLoss,
  'absent original': cloneAbsentNode,
  update: moveAndUpdate,
  'old directory': startOldDirectory,
  snapshot: restoreSnapshot,
  loners: joinLoners,
  founder: replaceFounder,
};

const CLONES: Story = {
  name: 'clones',
  weight: 50,
  plan: (seed, draw) => {
    const rare = draw.pick(['loners', 'separate', 'snapshot', 'founder'] as const);
    const last = draw.pick<CloneStep[]>([[], ['update'], ['old directory']]);
    const clones = [...draw.shuffle(['clone', 'clone', 'move', rare] as const), ...last];
    return { ...drawPaced(seed, draw), hasArchive: rare === 'separate', giveUpPercent: 0, clones };
  },
  script: tell,
};

/** A story with random steps, and one for each step alone. */
export const CLONE_STORIES: readonly Story[] = [
  CLONES,
  ...(Object.keys(STEPS) as CloneStep[]).map((step) =>
    variant(CLONES, `clones/${step.replace(' ', '-')}`, {
      hasArchive: step === 'separate',
      clones: step === 'clone' ? [step, step, step, step] : [step],
    }),
  ),
];

/** Takes the steps, and checks production after each. */
async function tell(cluster: Cluster): Promise<void> {
  const { world, bucket } = cluster;
  const steps = must(world.plan.clones, () => 'The plan has no steps');
  const site = new Site(cluster);
  // The bucket and the receivers have no faults, so that a wrong upload or delivery shows at once.
  world.isWorking = false;
  await site.insist(cluster.any(site.draw), 'set up', async ({ db }) => {
    await db.databases.configure('main', { sinks: { out: { url: SINK } } });
    await db.execute('CREATE TABLE IF NOT EXISTS t (n)');
  });
  await site.check();
  if (world.plan.hasArchive) {
    const look = (): string | null => (bucket.isEmpty ? 'the archive stays empty' : null);
    world.violate('archive', await world.eventually(15_000, look));
  }
  const working = site.work();
  for (const step of steps) {
    // The nodes connect to each other again.
    await world.sleep(2000);
    await STEPS[step](site);
    await site.check();
  }
  site.isWriting = false;
  await working;
  await site.check();
}
