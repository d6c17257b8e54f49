/** The stories in which one archive gets several pasts. `model.ts` states their promise. */

import { drawQuiet } from '../draw-plan.ts';
import type { Plan } from '../plan.ts';
import { type PlanChanges, type Story, variant } from '../story.ts';
import { restartTheChain } from './chains.ts';
import { outliveTheClone, outliveTwoBranches } from './clones.ts';
import {
  lagAfterErasure,
  lagAfterRestore,
  lagBeforeBranch,
  lagBehindDrill,
  lagBetweenBases,
  lagBeyondRetention,
  outlastTheLender,
  startAfterDrill,
} from './lags.ts';
import { borrowBesideDamage, recoverBehindBorrower } from './lenders.ts';
import { tellAtRandom } from './random.ts';
import { BranchScene } from './scene.ts';
import {
  changeKeyAtFork,
  eraseAfterSetBack,
  eraseTheProof,
  finishTheCopy,
  forkAfterDeletion,
  giveUpWithoutBases,
  interruptDeletion,
  loseAtOnce,
  outliveTheDrop,
  outliveTheErasure,
  outliveTheSwap,
  preferTheNode,
  recoverAfterDeletion,
  recoverAfterOneWrite,
  recoverInOutage,
  recoverTwoSurvivors,
  repeatTheRecovery,
  repeatTheTime,
  restartInDrill,
  restoreInTurn,
  restoreWithoutRoom,
  serveBetweenSuccessors,
  takeTheReported,
  tryWithNewKey,
  turnToSecondSurvivor,
  writeBeside,
  writeOneInDrill,
} from './scripts.ts';
import { startAfterOlderGap, startWithSleepers } from './starts.ts';
import { partWithinTenure } from './tenures.ts';

/** The scene makes the machines, because several clusters use the same groups at the same time. */
const PLAN: Partial<Plan> = {
  roles: [],
  clones: [],
  hasArchive: true,
  retentionMs: 3_600_000,
  isScripted: true,
  skipsViews: true,
  scrub: { scrubBytesPerSecond: 0, scrubPauseMs: 60_000 },
  losses: 0,
  recoveries: 0,
};

const EXPIRING: Partial<Plan> = { retentionMs: 30_000 };

const TEAMS: Partial<Plan> = { teams: { zones: 1, replaceAfterMs: 3_600_000 } };

const ANY_RETENTION: PlanChanges = (draw) => draw.pick([{}, EXPIRING, EXPIRING]);

/** The random stories, and the scripted ones. */
export const BRANCH_STORIES: readonly Story[] = [
  { ...storyOf('random', { size: 1, tell: tellAtRandom }, ANY_RETENTION), weight: 9 },
  storyOf('three-nodes', { size: 3, tell: tellAtRandom }, ANY_RETENTION),
  storyOf('erased-proof', { size: 1, tell: eraseTheProof }),
  storyOf('outage', { size: 1, tell: recoverInOutage }),
  storyOf('repeated-recovery', { size: 1, tell: repeatTheRecovery }),
  storyOf('prefer-node', { size: 1, tell: (scene) => preferTheNode(scene, 'own') }),
  storyOf('prefer-old-node', { size: 1, tell: (scene) => preferTheNode(scene, 'restored') }),
  storyOf('one-write', { size: 3, tell: recoverAfterOneWrite }),
  storyOf('undone-drop', { size: 1, tell: outliveTheDrop }),
  storyOf('undone-erasure', { size: 1, tell: outliveTheErasure }),
  storyOf('set-back-erasure', { size: 1, tell: eraseAfterSetBack }),
  storyOf('within-tenure', { size: 1, tell: partWithinTenure }),
  storyOf('undone-swap', { size: 1, tell: outliveTheSwap }),
  storyOf('lagging-file', { size: 1, tell: lagAfterRestore }, EXPIRING),
  storyOf('lagging-metadata', { size: 1, tell: lagBetweenBases }),
  storyOf('expired-lender', { size: 1, tell: outlastTheLender }, EXPIRING),
  storyOf('due-lender', { size: 1, tell: lagBeyondRetention }, EXPIRING),
  storyOf('damaged-lender', { size: 1, tell: borrowBesideDamage }),
  storyOf('borrower-settings', { size: 1, tell: recoverBehindBorrower }),
  storyOf('lagging-branch', { size: 1, tell: lagBeforeBranch }),
  storyOf('later-drill', { size: 1, tell: lagBehindDrill }),
  storyOf('drill-before-start', { size: 1, tell: startAfterDrill }),
  storyOf('lagging-erasure', { size: 1, tell: lagAfterErasure }),
  storyOf('no-room', { size: 1, tell: restoreWithoutRoom }),
  storyOf('lost-at-once', { size: 1, tell: loseAtOnce }),
  storyOf('three-lost-at-once', { size: 3, tell: loseAtOnce }),
  storyOf('repeated-time', { size: 1, tell: (scene) => repeatTheTime(scene, 'all') }, EXPIRING),
  storyOf('repeated-sql', { size: 1, tell: (one) => repeatTheTime(one, 'databases') }, EXPIRING),
  storyOf('unfinished-copy', { size: 1, tell: finishTheCopy }),
  storyOf('drill', { size: 1, tell: (scene) => writeBeside(scene, 'drill') }, EXPIRING),
  storyOf('clone', { size: 1, tell: (scene) => writeBeside(scene, 'clone') }, EXPIRING),
  storyOf('after-clone', { size: 1, tell: outliveTheClone }),
  storyOf('two-branch-clone', { size: 1, tell: outliveTwoBranches }),
  storyOf('restart-in-drill', { size: 1, tell: restartInDrill }),
  storyOf('restarted-chain', { size: 3, tell: restartTheChain }),
  storyOf('older-gap', { size: 1, tell: startAfterOlderGap }),
  storyOf('sleepers', { size: 4, tell: startWithSleepers }, TEAMS),
  storyOf('second-survivor', { size: 3, tell: turnToSecondSurvivor }),
  storyOf('two-survivors', { size: 1, tell: recoverTwoSurvivors }),
  storyOf('no-bases', { size: 1, tell: giveUpWithoutBases }),
  storyOf('key-at-fork', { size: 1, tell: changeKeyAtFork }),
  storyOf('trial-key', { size: 1, tell: tryWithNewKey }),
  storyOf('taken-loss', { size: 1, tell: takeTheReported }),
  storyOf('drill-writes', { size: 1, tell: writeOneInDrill }),
  storyOf('after-deletion', { size: 1, tell: forkAfterDeletion }, EXPIRING),
  storyOf('deletion', { size: 1, tell: (scene) => interruptDeletion(scene, 'base') }, EXPIRING),
  storyOf('deleted-log', { size: 1, tell: (scene) => interruptDeletion(scene, 'log') }, EXPIRING),
  storyOf('deleted-keys', { size: 1, tell: (scene) => interruptDeletion(scene, 'keys') }, EXPIRING),
  storyOf('deleted-survivor', { size: 1, tell: recoverAfterDeletion }, EXPIRING),
  storyOf('between-successors', { size: 1, tell: serveBetweenSuccessors }),
  storyOf('between-later', { size: 1, tell: serveBetweenSuccessors }, EXPIRING),
  storyOf('in-turn', { size: 1, tell: restoreInTurn }, EXPIRING),
];

function storyOf(
  name: string,
  { size, tell }: { readonly size: number; readonly tell: (scene: BranchScene) => Promise<void> },
  ...changes: readonly PlanChanges[]
): Story {
  const script: Story['script'] = async (cluster) => {
    const scene = new BranchScene(cluster, size);
    await scene.production.start();
    await tell(scene);
  };
  return variant({ plan: drawQuiet, script }, `branches/${name}`, PLAN, ...changes);
}
