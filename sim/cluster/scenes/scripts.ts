/** A script runs beside the clients of its plan. The checks of every run follow it. */

import {
  fenceLate,
  loseAnswers,
  loseHost,
  moveToLaggard,
  moveToReplica,
  startWithoutOwner,
} from './application.ts';
import type { Scene } from './plans.ts';
import type { Stage } from './stage.ts';

/** The script of each scene. */
export const SCRIPTS: Readonly<Record<Scene, (stage: Stage) => Promise<void>>> = {
  'absent owner': startWithoutOwner,
  'lost host': loseHost,
  'lagging successor': moveToLaggard,
  'late fence': fenceLate,
  'unanswered commit': loseAnswers,
  'replica host': moveToReplica,
  'busy scripts': letClientsWork,
  'many databases': createMany,
};

function letClientsWork({ world }: Stage): Promise<void> {
  return world.sleep(world.plan.workMs);
}

async function createMany(stage: Stage): Promise<void> {
  for (let number = 0; number < 15; number++)
    await stage.demand(stage.first, 'create', ({ db }) => db.databases.create(`many${number}`));
}
