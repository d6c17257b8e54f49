/** The stories about the report on redundancy, and the commands that act on it. */

import { drawQuiet, voters } from '../draw-plan.ts';
import { Faults } from '../faults.ts';
import type { Plan } from '../plan.ts';
import { type Story, variant } from '../story.ts';
import { SurvivalScene } from '../survival/scene.ts';
import { setUp } from '../work.ts';
import { leaveTogether } from './joint-leave.ts';
import { outgrowWitness, removeWitness, reportWhileBusy } from './scripts.ts';

const USUAL: Partial<Plan> = {
  roles: ['voter', 'voter', 'witness'],
  volume: { journalModes: [], handlesFiles: false },
  isScripted: true,
  skipsViews: true,
  thinkMs: 0,
  sleepAfterMs: 2000,
  trailingBytes: 512,
  compactBytes: 16_384,
};

/** Most have two voters and a witness. */
export const REDUNDANCY_STORIES: readonly Story[] = [
  storyOf('redundancy/busy', reportWhileBusy),
  storyOf('redundancy/busy-three', reportWhileBusy, { roles: voters(3) }),
  storyOf('redundancy/removal', removeWitness),
  storyOf('redundancy/no-room', outgrowWitness),
  variant({ plan: drawQuiet, script: leaveTogether }, 'redundancy/joint-leave', {
    isScripted: true,
    clients: [],
    skipsViews: true,
    losses: 0,
    leavesOnStop: true,
    electionTimeoutMs: 3000,
  }),
];

function storyOf(
  name: string,
  steps: (scene: SurvivalScene) => Promise<void>,
  changes: Partial<Plan> = {},
): Story {
  const script: Story['script'] = async (cluster, states) => {
    await setUp(cluster);
    const scene = new SurvivalScene(cluster, states, new Faults(cluster));
    await scene.prepare();
    await steps(scene);
    await scene.checkAll();
  };
  return variant({ plan: drawQuiet, script }, name, USUAL, changes);
}
