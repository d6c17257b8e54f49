/** The stories in which nodes serve the claims of Kubernetes. */

import { CLUSTERS, drawQuiet } from '../draw-plan.ts';
import { Faults } from '../faults.ts';
import { type PlanChanges, type Story, variant } from '../story.ts';
import { setUp } from '../work.ts';
import { ClaimsScene } from './scene.ts';
import {
  cloneSlowly,
  deleteAndUndo,
  loseKubernetes,
  pruneClaims,
  upgradeUnderClaim,
} from './scripts.ts';
import { useClaims } from './users.ts';

/** One story with random faults, and five scripts. */
export const CLAIMS_STORIES: readonly Story[] = [
  { ...storyOf('claims', useClaims, (draw) => ({ roles: draw.pick(CLUSTERS) })), weight: 15 },
  storyOf('claims/undo', deleteAndUndo, { roles: ['voter', 'voter'] }),
  storyOf('claims/pruned', pruneClaims, { roles: ['voter'] }),
  storyOf('claims/clones', cloneSlowly, { roles: ['voter'] }),
  storyOf('claims/return', loseKubernetes, { roles: ['voter'], hasArchive: true }),
  {
    ...storyOf('claims/upgrade', upgradeUnderClaim, { roles: ['voter', 'voter'] }),
    // This script sets the cluster up itself.
    script: (cluster, states) =>
      upgradeUnderClaim(new ClaimsScene(cluster, states, new Faults(cluster))),
  },
];

function storyOf(
  name: string,
  tell: (scene: ClaimsScene) => Promise<void>,
  changes: PlanChanges,
): Story {
  const script: Story['script'] = async (cluster, states) => {
    await setUp(cluster);
    const scene = new ClaimsScene(cluster, states, new Faults(cluster));
    scene.start();
    await tell(scene);
  };
  const scripted = { volume: { journalModes: [], handlesFiles: false }, isScripted: true };
  return variant({ plan: drawQuiet, script }, name, scripted, changes);
}
