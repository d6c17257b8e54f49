/** The stories of volumes that nodes attach on request. */

import type { Draw } from '../../common/random.ts';
import { drawHabits } from '../../volume/programs.ts';
import { CLUSTERS, drawFaults, drawQuiet, MILD_FAULTS, voters } from '../draw-plan.ts';
import { Faults } from '../faults.ts';
import type { Plan } from '../plan.ts';
import { recoverDamaged, recoverMixed } from '../recovery/attached.ts';
import { RECOVERY_CASES, SHORT_LOGS } from '../recovery/cases.ts';
import { Era } from '../recovery/era.ts';
import {
  recoverAfterGap,
  recoverAfterMoveIn,
  recoverAfterSnapshot,
  recoverInReload,
  recoverInUndrop,
} from '../recovery/missed.ts';
import { RecoveryModel } from '../recovery/model.ts';
import { recoverFirstUse, recoverInRestore } from '../recovery/operations.ts';
import { recoverAtRandom } from '../recovery/random.ts';
import { SUBJECTS } from '../recovery/subjects.ts';
import { type PlanChanges, type Story, variant } from '../story.ts';
import { setUp } from '../work.ts';
import { copyBesideHungDisk, copyBesideSlowDisk, restoreWithoutNode } from './absent-node.ts';
import { shareRoom, stageWithoutVote } from './large-commits.ts';
import { holdWithoutVote } from './non-voters.ts';
import { compete } from './random.ts';
import { AttachScene } from './scene.ts';
import {
  abandon,
  avoidUnfit,
  cutOff,
  failOver,
  leave,
  passBothWays,
  recoverBehind,
  refuse,
  restoreCluster,
  spareNeighbors,
  noteFormatLate,
  upgrade,
} from './scripts.ts';
import { awaitCreation, competeForSets, moveTogether, restoreTogether } from './sets.ts';
import { pauseHolders, pauseLeader, replaceHolders, resetConnections } from './silences.ts';
import { changeBeforeTurn, failOverInTurns } from './turns.ts';
import { deployAtRandom, guardVersions, moveByRestart } from './versions.ts';

const SCRIPTED: Partial<Plan> = {
  volume: { journalModes: [], handlesFiles: false },
  isScripted: true,
};

const UNARCHIVED: Partial<Plan> = { hasArchive: false, skipsViews: true };
const WITH_RUN: Partial<Plan> = { application: 'one' };
const WITNESSED: Partial<Plan> = { roles: ['voter', 'voter', 'witness'] };
const USUAL_TIMEOUT: Partial<Plan> = { electionTimeoutMs: 1000, skipsViews: true };
const LONG_TIMEOUT: Partial<Plan> = { electionTimeoutMs: 15_000, skipsViews: true };

/** The stories with random callers, and the scripted ones. */
export const ATTACH_STORIES: readonly Story[] = [
  { ...storyOf('attach', compete, busy, underFaults), weight: 40 },
  { ...storyOf('attach/run', compete, busy, underFaults, WITH_RUN), weight: 25 },
  { ...storyOf('attach/calm', compete, busy, WITH_RUN), weight: 10 },
  { ...storyOf('attach/sets', competeForSets, busy, underFaults), weight: 25 },
  storyOf('attach/sets/moves', moveTogether),
  storyOf('attach/sets/restores', restoreTogether),
  storyOf('attach/sets/unfinished', awaitCreation),
  storyOf('attach/refusals', refuse),
  storyOf('attach/abandoned', abandon),
  storyOf(
    'attach/failover',
    (scene) => failOver(scene, 3),
    (draw) => draw.pick([{}, WITNESSED]),
  ),
  storyOf('attach/thirty', (scene) => failOver(scene, 30), { skipsViews: true }),
  storyOf('attach/turns/failover', failOverInTurns, { skipsViews: true }),
  storyOf('attach/turns/changes', changeBeforeTurn, { skipsViews: true }),
  storyOf('attach/cut-off', cutOff),
  storyOf('attach/pauses', pauseHolders, mixedRoles, USUAL_TIMEOUT),
  storyOf('attach/long-pauses', pauseHolders, mixedRoles, LONG_TIMEOUT),
  storyOf('attach/resets', resetConnections, mixedRoles, USUAL_TIMEOUT),
  storyOf('attach/paused-leader', pauseLeader, { roles: ['voter', 'replica'] }, LONG_TIMEOUT),
  storyOf('attach/replaced', replaceHolders, LONG_TIMEOUT),
  storyOf('attach/unfit', avoidUnfit, { sync: 'background' }),
  storyOf('attach/passing', passBothWays),
  storyOf('attach/neighbors', spareNeighbors),
  storyOf('attach/leaving', leave, { roles: [...voters(3), 'witness'] }),
  storyOf('attach/non-voters', holdWithoutVote, (draw) => ({
    roles: [...voters(2), draw.pick(['voter', 'witness'] as const), 'replica', 'standby'],
    skipsViews: true,
  })),
  storyOf('attach/large-room', shareRoom, { roles: voters(3), hasLargeCommits: true }),
  storyOf('attach/large-commits', stageWithoutVote, {
    roles: [...voters(2), 'witness', 'replica'],
    hasLargeCommits: true,
    compactBytes: 16_384,
    trailingBytes: 0,
  }),
  storyOf('attach/hung-standby', copyBesideHungDisk, { ...WITNESSED, sync: 'background' }),
  storyOf('attach/slow-standby', copyBesideSlowDisk, { ...WITNESSED, sync: 'background' }),
  storyOf('attach/versions', guardVersions),
  storyOf('attach/restarts', moveByRestart, { skipsViews: true }),
  storyOf('attach/deployments', deployAtRandom, busy, underFaults),
  storyOf('attach/absent-restore', restoreWithoutNode, WITNESSED),
  storyOf('attach/upgrade', upgrade),
  storyOf('attach/late-format', noteFormatLate),
  storyOf('attach/recover', recoverBehind),
  storyOf('recovery/attached', recoverMixed, {
    skipsViews: true,
    hasArchive: true,
    retentionMs: 3_600_000,
  }),
  { ...storyOf('recovery/random', recoverAtRandom, lagging), weight: 9 },
  ...Object.entries(RECOVERY_CASES).map(([name, [work, ...changes]]) =>
    storyOf(
      `recovery/cases/${name}`,
      (scene) => new Era(scene, new RecoveryModel(SUBJECTS)).run(work),
      UNARCHIVED,
      { losses: 0 },
      ...changes,
    ),
  ),
  storyOf('recovery/damaged-file', recoverDamaged, UNARCHIVED, { trailingBytes: 0 }),
  storyOf('recovery/first-use', recoverFirstUse, UNARCHIVED),
  storyOf('recovery/after-move-in', recoverAfterMoveIn, UNARCHIVED),
  storyOf('recovery/after-gap', recoverAfterGap, UNARCHIVED),
  storyOf('recovery/after-snapshot', recoverAfterSnapshot, UNARCHIVED, {
    trailingBytes: 0,
    compactBytes: 4096,
  }),
  storyOf('recovery/reload', recoverInReload, UNARCHIVED),
  storyOf('recovery/undrop', recoverInUndrop, UNARCHIVED),
  ...(['metadata', 'file'] as const).flatMap((lacks) =>
    [true, false].map((hasEnded) =>
      storyOf(
        `recovery/${hasEnded ? 'ended' : 'decided'}-restore-${lacks}`,
        (scene) => recoverInRestore(scene, { lacks, hasEnded }),
        UNARCHIVED,
      ),
    ),
  ),
  storyOf(
    'recovery/unarchived-restore',
    (scene) => recoverInRestore(scene, { lacks: 'file', hasEnded: true }),
    { skipsViews: true, hasArchive: true, retentionMs: 3_600_000 },
  ),
  storyOf('attach/archive', restoreCluster, { roles: voters(1), hasArchive: true }),
];

/** Returns a story whose script uses attached volumes. */
export function storyOf(
  name: string,
  tell: (scene: AttachScene) => Promise<unknown>,
  ...changes: readonly PlanChanges[]
): Story {
  const script: Story['script'] = async (cluster, states) => {
    if (tell !== upgrade && tell !== noteFormatLate) await setUp(cluster);
    using scene = new AttachScene(cluster, states, new Faults(cluster));
    await tell(scene);
  };
  return variant({ plan: drawQuiet, script }, name, SCRIPTED, ...changes);
}

function mixedRoles(draw: Draw): Partial<Plan> {
  return { roles: [...voters(draw.pick([1, 3])), 'replica'] };
}

function lagging(draw: Draw): Partial<Plan> {
  return {
    ...draw.pick([{}, {}, WITNESSED]),
    scrub: { scrubBytesPerSecond: 0, scrubPauseMs: 60_000 },
    ...draw.pick([{}, SHORT_LOGS]),
    hasArchive: draw.percent(50),
    retentionMs: 3_600_000,
    copiedFileBytes: draw.pick([16_384, 16_777_216]),
    skipsViews: true,
    losses: 0,
  };
}

function busy(draw: Draw): Partial<Plan> {
  return { roles: draw.pick(CLUSTERS), volume: drawHabits(draw), workMs: 15_000, thinkMs: 300 };
}

function underFaults(draw: Draw, { workMs }: Plan): Partial<Plan> {
  const kinds = [...MILD_FAULTS, 'slow-disk', 'full-disk', 'add', 'remove'] as const;
  const faults = drawFaults(draw, kinds, { count: draw.between(1, 5), untilMs: workMs });
  return { faults, isScripted: false };
}
