/** The stories of the background check. */

import { must } from '../../../src/base/pure/assert.ts';
import { BLOB_STORIES, NO_PASSES, storyOf } from '../blobs/stories.ts';
import { voters } from '../draw-plan.ts';
import type { Plan } from '../plan.ts';
import { CLIENT_STORIES } from '../stories/clients.ts';
import { TEAM_STORIES } from '../stories/teams.ts';
import { type PlanChanges, type Story, variant } from '../story.ts';
import { readFromArchive, resumeAfterRepair } from './archive-reads.ts';
import { ScrubScene } from './scene.ts';
import {
  decay,
  decayAlone,
  decayEverywhere,
  expectNoAlarm,
  expectPass,
  leaveDuringPass,
  loseForGood,
  removeIntact,
  removeStopped,
} from './scripts.ts';

const FAST: Partial<Plan> = { scrub: { scrubBytesPerSecond: 2 ** 26, scrubPauseMs: 2000 } };
const WITNESSED: Partial<Plan> = { roles: ['voter', 'voter', 'witness'] };
const ARCHIVED: Partial<Plan> = { hasArchive: true, retentionMs: 3_600_000 };

/** Those that damage files, and those in which the check runs often and must find nothing. */
export const SCRUB_STORIES: readonly Story[] = [
  { ...scripted('scrub', decay, (draw) => draw.pick([{}, WITNESSED])), weight: 15 },
  scripted('scrub/everywhere', decayEverywhere, WITNESSED),
  scripted('scrub/alone', decayAlone, ARCHIVED, { roles: voters(1) }),
  scripted('scrub/read', readFromArchive, ARCHIVED, WITNESSED, NO_PASSES),
  scripted('scrub/resume', resumeAfterRepair, ARCHIVED, WITNESSED, NO_PASSES),
  scripted('scrub/removal', removeIntact, WITNESSED, NO_PASSES),
  scripted('scrub/stopped', removeStopped, WITNESSED, NO_PASSES),
  scripted('scrub/leave', leaveDuringPass, { roles: voters(3) }, NO_PASSES),
  scripted('scrub/lost', loseForGood, WITNESSED),
  sound('scrub/sound-clients', 'mixed'),
  sound('scrub/sound-past', 'clients/past'),
  sound('scrub/sound-teams', 'teams'),
  sound('scrub/sound-blobs', 'blobs/past'),
];

function scripted(
  name: string,
  tell: (scene: ScrubScene) => Promise<void>,
  ...changes: readonly PlanChanges[]
): Story {
  return storyOf(name, (scene) => tell(new ScrubScene(scene)), FAST, ...changes);
}

function sound(name: string, baseName: string): Story {
  const base = must(
    [...CLIENT_STORIES, ...TEAM_STORIES, ...BLOB_STORIES].find((one) => one.name === baseName),
    () => `There is no story ${baseName}`,
  );
  const script: Story['script'] = async (cluster, states) => {
    await Promise.all([base.script(cluster, states), expectPass(cluster)]);
    await cluster.world.sleep(5000);
    expectNoAlarm(cluster);
  };
  return { ...variant({ plan: base.plan, script }, name, FAST), weight: 5 };
}
