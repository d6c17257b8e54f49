/** The stories of pods whose machines fail. */

import type { Draw } from '../../common/random.ts';
import { CLUSTERS, drawQuiet, voters } from '../draw-plan.ts';
import { Faults } from '../faults.ts';
import type { Plan } from '../plan.ts';
import { type PlanChanges, type Story, variant } from '../story.ts';
import { setUp } from '../work.ts';
import { FailoverScene } from './scene.ts';
import {
  blindLeader,
  deleteWaiting,
  endMounts,
  failAtRandom,
  fallBehind,
  hangDisk,
  loseApi,
  loseIdleMachine,
  loseKubelet,
  loseMachine,
  loseMachineWithSlowLabels,
  misconfigure,
  removeWorkload,
  rollOut,
} from './scripts.ts';
import { dieTwice, starveMachine } from './starvation.ts';

const SCRIPTED: Partial<Plan> = {
  volume: { journalModes: [], handlesFiles: false },
  isScripted: true,
  skipsViews: true,
  electionTimeoutMs: 1000,
};

/** The story with random faults, and the scripted ones. */
export const FAILOVER_STORIES: readonly Story[] = [
  { ...storyOf('failover', failAtRandom, (draw) => ({ roles: draw.pick(CLUSTERS) })), weight: 8 },
  storyOf('failover/dead', loseMachine),
  storyOf('failover/slow-labels', loseMachineWithSlowLabels),
  storyOf('failover/idle', loseIdleMachine),
  storyOf('failover/removed', removeWorkload),
  storyOf('failover/starved', starveMachine, (draw) => ({
    roles: [...voters(2), draw.pick(['voter', 'voter', 'witness'] as const)],
  })),
  storyOf('failover/dead-twice', dieTwice),
  storyOf('failover/blind-leader', blindLeader, (draw) => ({
    roles: [...voters(2), draw.pick(['voter', 'witness'] as const)],
  })),
  storyOf('failover/api-outage', loseApi),
  storyOf('failover/rollout', rollOut, sizes(1, 3, 3, 5)),
  storyOf('failover/dead-mounts', endMounts, sizes(1, 3)),
  storyOf('failover/waiting', deleteWaiting),
  storyOf('failover/hung-disk', hangDisk, { sync: 'background' }),
  storyOf('failover/dead-kubelet', loseKubelet),
  storyOf('failover/behind', fallBehind),
  storyOf('failover/reports', misconfigure, sizes(1)),
];

function storyOf(
  name: string,
  tell: (scene: FailoverScene) => Promise<void>,
  ...changes: readonly PlanChanges[]
): Story {
  const script: Story['script'] = async (cluster, states) => {
    await setUp(cluster);
    using scene = new FailoverScene(cluster, states, new Faults(cluster));
    await scene.install();
    await tell(scene);
  };
  return variant({ plan: drawQuiet, script }, name, SCRIPTED, ...changes);
}

function sizes(...counts: readonly number[]): PlanChanges {
  return (draw: Draw) => ({ roles: voters(draw.pick(counts)) });
}
