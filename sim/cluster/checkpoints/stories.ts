/** The stories in which every `main.state` takes increments, however small it is. */

import { must } from '../../../src/base/pure/assert.ts';
import { drawQuiet, voters } from '../draw-plan.ts';
import type { Plan } from '../plan.ts';
import { RECOVERY_STORIES } from '../recovery/stories.ts';
import { SCRUB_STORIES } from '../scrub/stories.ts';
import { CLIENT_STORIES } from '../stories/clients.ts';
import { type Story, variant } from '../story.ts';
import { cutPower, cutPowerAfterSpilling, upgradeLast } from './scripts.ts';

const APPENDED: Partial<Plan> = { appendedStateBytes: 0 };
const ALONE: Partial<Plan> = { roles: voters(1), trailingBytes: 0 };
const FEW_PAGES: Partial<Plan> = { memory: { logs: 1_048_576, pages: 65_536 } };

/** Three scripts, and the stories of the other readers of that file. */
export const CHECKPOINT_STORIES: readonly Story[] = [
  variant({ plan: drawQuiet, script: cutPower }, 'checkpoints/power', APPENDED, ALONE),
  variant(
    { plan: drawQuiet, script: cutPowerAfterSpilling },
    'checkpoints/spilled',
    APPENDED,
    ALONE,
    FEW_PAGES,
  ),
  variant({ plan: drawQuiet, script: upgradeLast }, 'checkpoints/upgrade', APPENDED),
  variant(baseNamed('clients/past'), 'checkpoints/past', APPENDED, { compactBytes: 4096 }),
  variant(baseNamed('scrub'), 'checkpoints/scrub', APPENDED),
  variant(baseNamed('recovery/databases'), 'checkpoints/recovery', APPENDED),
];

function baseNamed(name: string): Story {
  const all = [...CLIENT_STORIES, ...SCRUB_STORIES, ...RECOVERY_STORIES];
  return must(
    all.find((one) => one.name === name),
    () => `There is no story ${name}`,
  );
}
