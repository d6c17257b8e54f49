/** A script runs beside the clients of its plan. The checks of every run follow it. */

import {
  failEachStart,
  fenceLate,
  loseAnswers,
  loseHost,
  moveToLaggard,
  moveToReplica,
  startWithoutOwner,
} from './application.ts';
import {
  forkDuringUpload,
  hangUploads,
  loseObject,
  renewSlowly,
  uploadLate,
  writeDuringUpload,
} from './archive.ts';
import {
  abortConversion,
  copySlowly,
  createMany,
  deafenLeader,
  fillDisks,
  refuseSnapshots,
  sleepWithoutNode,
  transactAfterLoad,
} from './databases.ts';
import { recoverDuringLoad, retryAfterRestore } from './past.ts';
import type { Drill } from './plans.ts';
import { syncAcrossSnapshot, syncAfterRestore } from './replicas.ts';
import type { DrillSteps } from './steps.ts';
import { drainLeader, loseVoter, readArrivingCopy, readThroughOldLeader } from './teams.ts';
import { cutOffBefore, delayOwner } from './volumes.ts';

/** The script of each drill. */
export const SCRIPTS: Readonly<Record<Drill, (steps: DrillSteps) => Promise<void>>> = {
  'absent owner': startWithoutOwner,
  'lost host': loseHost,
  'lagging successor': moveToLaggard,
  'late fence': fenceLate,
  'unanswered commit': loseAnswers,
  'replica host': moveToReplica,
  'busy scripts': letClientsWork,
  'many databases': createMany,
  'slow copy': copySlowly,
  'aborted conversion': abortConversion,
  'deaf leader': deafenLeader,
  'silent node': sleepWithoutNode,
  'expired keys': transactAfterLoad,
  'busy connection': letClientsWork,
  'replaced marks': syncAcrossSnapshot,
  'restored positions': syncAfterRestore,
  'short retention': renewSlowly,
  'late upload': uploadLate,
  'hung store': hangUploads,
  'lost base': (steps) => loseObject(steps, 'base/'),
  'lost keys': (steps) => loseObject(steps, 'keys/'),
  'lost log': (steps) => loseObject(steps, 'log/'),
  'slow log': writeDuringUpload,
  'archived names': letClientsWork,
  'retry after a restore': retryAfterRestore,
  'abandoned load': recoverDuringLoad,
  'drained leader': drainLeader,
  'lost voter': loseVoter,
  'old leader': readThroughOldLeader,
  'arriving copy': readArrivingCopy,
  'late fork': forkDuringUpload,
  'late owner': delayOwner,
  'cut-off close': (steps) => cutOffBefore(steps, 'close'),
  'cut-off rename': (steps) => cutOffBefore(steps, 'rename'),
  'full disk': fillDisks,
  'failing starts': failEachStart,
  'refused snapshots': refuseSnapshots,
};

function letClientsWork({ world }: DrillSteps): Promise<void> {
  return world.sleep(world.plan.workMs);
}
