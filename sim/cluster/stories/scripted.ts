/** Short stories in which a script aims a fault at a moment that chance seldom meets. */

import { storyOf } from '../blobs/stories.ts';
import { drawQuiet, voters } from '../draw-plan.ts';
import type { BucketTraits, Plan } from '../plan.ts';
import { fillHistoryDisk, giveUpHistory, outgrowHistory } from '../problems/history.ts';
import { loseAndDismiss } from '../problems/script.ts';
import {
  failEachStart,
  fenceLate,
  loseAnswers,
  loseHost,
  moveToLaggard,
  moveToReplica,
  startWithoutOwner,
} from '../scripted/application.ts';
import {
  breakLog,
  changeWriters,
  dropDuringUpload,
  forkDuringUpload,
  hangUploads,
  loseObject,
  loseUploadAnswers,
  meetRival,
  recoverAfterOutage,
  recoverBehindArchive,
  renewSlowly,
  restartLateWriter,
  uploadLate,
  writeDuringLongTurn,
  writeDuringTakeOver,
  writeDuringUpload,
} from '../scripted/archive.ts';
import {
  abortConversion,
  copySlowly,
  createMany,
  deafenLeader,
  delayLimits,
  fillDisks,
  listBesideSickDisk,
  refuseSnapshots,
  recoverEmptyDatabase,
  restartAfterSettings,
  restartDuringCopy,
  sleepWithoutNode,
  transactAfterLoad,
  useDuringConversion,
  writeToOldName,
} from '../scripted/databases.ts';
import { keepOldPages, loseOldPages } from '../scripted/kept-versions.ts';
import {
  claimLate,
  deployAfterClaim,
  hangInInspection,
  inspectSlowly,
  lockAfterRestart,
  moveToLostHost,
  moveWhileStopped,
  probeWithoutMajority,
} from '../scripted/lifecycle.ts';
import { stopStandbys } from '../scripted/orderly-stops.ts';
import {
  createPlannedName,
  recoverAhead,
  recoverDuringLoad,
  retryAfterRestore,
  retryInRestoredCluster,
  useLostIndex,
} from '../scripted/past.ts';
import { syncAcrossSnapshot, syncAfterRestore, syncWithTwin } from '../scripted/replicas.ts';
import { returnToLarge } from '../scripted/snapshots.ts';
import { changeLeaderAtCommit, giveWayAfterChange } from '../scripted/staged-commits.ts';
import {
  drainLeader,
  leaveWhileSpreading,
  loseVoter,
  readArrivingCopy,
  readThroughOldLeader,
} from '../scripted/teams.ts';
import {
  becomeStrict,
  cutBacklog,
  endAfterCommit,
  growAndShrink,
  storeDurability,
  takeBackCut,
  writeAfterStaging,
} from '../scripted/volume-commits.ts';
import {
  confirmAfterWrite,
  cutOffBefore,
  cutOffWithFsync,
  delayOwner,
  loseMetadataReplies,
  readOwnWrite,
  regrowBlock,
} from '../scripted/volumes.ts';
import { shiftClocks, starve, stopQuietly } from '../scripted/warnings.ts';
import { type PlanChanges, type Story, variant } from '../story.ts';
import { type FaultScript, tellWork } from '../work.ts';

const APPLICATION: Partial<Plan> = { application: 'one', clients: ['application'] };
const ARCHIVE: Partial<Plan> = { roles: ['voter'], hasArchive: true, clients: ['ledger'] };
const TEAMS: Partial<Plan> = {
  roles: voters(4),
  teams: { zones: 1, replaceAfterMs: 6000 },
};
const VOLUME: Partial<Plan> = {
  volume: { journalModes: ['WAL'], handlesFiles: false },
  thinkMs: 100,
};

/** The seed varies only the timing and the clients' requests. */
export const SCRIPTED_STORIES: readonly Story[] = [
  scripted('script/absent-owner', APPLICATION, startWithoutOwner),
  scripted('script/lost-host', APPLICATION, loseHost),
  scripted('script/lagging-successor', APPLICATION, moveToLaggard),
  scripted('script/late-fence', APPLICATION, fenceLate),
  scripted('script/unanswered-commit', APPLICATION, loseAnswers),
  scripted('script/replica-host', { ...APPLICATION, roles: ['voter', 'replica'] }, moveToReplica),
  scripted('script/stopped-move', {}, moveWhileStopped),
  scripted('script/lost-target', {}, moveToLostHost),
  scripted('script/late-claim', {}, claimLate),
  scripted('script/late-deployment', {}, deployAfterClaim),
  scripted('script/slow-inspection', {}, inspectSlowly),
  scripted('script/slow-single-node', { roles: ['voter'] }, inspectSlowly),
  scripted('script/hung-inspection', {}, hangInInspection),
  scripted('script/wrong-clocks', {}, shiftClocks),
  scripted('script/starved', {}, starve),
  scripted('script/losses', { roles: ['voter', 'voter', 'witness', 'replica'] }, loseAndDismiss),
  scripted(
    'script/history-limit',
    { roles: ['voter', 'voter', 'voter'], historyBytesMax: 600_000, compactBytes: 65_536 },
    outgrowHistory,
  ),
  scripted(
    'script/history-error',
    { roles: ['voter', 'voter', 'voter'], historyBytesMax: 2 ** 30 },
    giveUpHistory,
  ),
  scripted(
    'script/history-disk',
    { roles: ['voter'], historyBytesMax: 2 ** 30, compactBytes: 65_536 },
    fillHistoryDisk,
  ),
  scripted('script/quiet-stop', {}, stopQuietly),
  scripted('script/cut-off-probe', {}, probeWithoutMajority),
  scripted('script/late-lock', { roles: ['voter'] }, lockAfterRestart),
  scripted('script/busy-conversion', { hasChains: true }, useDuringConversion),
  scripted('script/missed-rename', {}, writeToOldName),
  scripted('script/late-limits', { clients: ['limits'], thinkMs: 50 }, delayLimits),
  scripted(
    'script/sick-peer',
    { roles: [...voters(3), 'witness'], sync: 'background' },
    listBesideSickDisk,
  ),
  scripted('script/planned-name', { ...ARCHIVE, clients: [] }, createPlannedName),
  scripted('script/recovery-ahead', { ...ARCHIVE, clients: [] }, recoverAhead),
  scripted('script/twin-replica', { roles: ['voter'] }, syncWithTwin),
  storyOf('script/late-ctime', confirmAfterWrite, { roles: voters(3) }),
  storyOf('script/cut-off-fsync', cutOffWithFsync, { roles: voters(3), durability: 'fsync' }),
  storyOf('script/stop-standbys', stopStandbys, { roles: voters(3), durability: 'fsync' }),
  storyOf('script/cut-backlog', cutBacklog, { roles: ['voter'], durability: 'fsync' }),
  storyOf('script/cut-gated-backlog', cutBacklog, { roles: ['voter'], proxy: 'gate' }),
  storyOf('script/become-strict', becomeStrict, { roles: ['voter'], durability: 'fsync' }),
  storyOf('script/write-after-staging', writeAfterStaging, {
    roles: ['voter'],
    hasLargeCommits: true,
  }),
  storyOf('script/leader-at-staged-commit', changeLeaderAtCommit, {
    roles: voters(3),
    hasLargeCommits: true,
    durability: 'fsync',
  }),
  storyOf('script/header-after-staging', giveWayAfterChange, {
    roles: ['voter'],
    hasLargeCommits: true,
  }),
  storyOf('script/kept-version', keepOldPages, {
    roles: ['voter'],
    hasLargeCommits: true,
    sleepAfterMs: 10_000,
  }),
  storyOf('script/lost-version', loseOldPages, { roles: voters(3), hasLargeCommits: true }),
  storyOf('script/grow-and-shrink', growAndShrink, { roles: ['voter'], durability: 'fsync' }),
  storyOf('script/stored-durability', storeDurability, { roles: voters(3) }),
  storyOf('script/cut-taken-back', takeBackCut, { roles: ['voter'] }),
  storyOf('script/end-after-commit', endAfterCommit, { roles: ['voter'] }),
  storyOf('script/read-own-write', readOwnWrite, { roles: ['voter'], durability: 'fsync' }),
  storyOf('script/regrown-block', regrowBlock, { roles: ['voter'] }),
  storyOf('script/lost-replies', loseMetadataReplies, { roles: ['voter'] }),
  scripted('script/busy-scripts', { clients: ['scripts'], thinkMs: 20, workMs: 2000 }),
  scripted('script/many-databases', { roles: ['voter'], skipsViews: false }, createMany),
  scripted('script/slow-copy', { roles: ['voter', 'voter', 'voter', 'replica'] }, copySlowly),
  scripted('script/aborted-conversion', {}, abortConversion),
  scripted('script/deaf-leader', { clients: ['limits'], thinkMs: 50 }, deafenLeader),
  scripted('script/silent-node', {}, sleepWithoutNode),
  scripted('script/expired-keys', {}, transactAfterLoad),
  scripted('script/busy-connection', { roles: ['voter'], clients: ['connection'], thinkMs: 20 }),
  scripted('script/replaced-marks', {}, syncAcrossSnapshot),
  scripted('script/restored-positions', { roles: ['voter'] }, syncAfterRestore),
  scripted(
    'script/short-retention',
    { ...ARCHIVE, retentionMs: 10_000, thinkMs: 200, workMs: 40_000 },
    renewSlowly,
  ),
  scripted('script/late-upload', withBucket({ ...ARCHIVE, roles: voters(3) }, 'obeys'), uploadLate),
  scripted(
    'script/late-overwrite',
    withBucket({ ...ARCHIVE, roles: voters(3) }, 'ignores'),
    uploadLate,
  ),
  scripted('script/hung-store', ARCHIVE, hangUploads),
  scripted('script/lost-base', ARCHIVE, (steps) => loseObject(steps, 'base/')),
  scripted('script/lost-keys', ARCHIVE, (steps) => loseObject(steps, 'keys/')),
  scripted('script/lost-log', withBucket(ARCHIVE, 'obeys'), breakLog),
  scripted('script/slow-log', { ...ARCHIVE, clients: [] }, writeDuringUpload),
  scripted('script/long-turn', { ...ARCHIVE, clients: [] }, writeDuringLongTurn),
  scripted('script/restarted-writer', { ...ARCHIVE, clients: [] }, restartLateWriter),
  scripted('script/rival-writer', { ...ARCHIVE, clients: [] }, meetRival),
  scripted('script/unanswered-uploads', { ...ARCHIVE, clients: [] }, loseUploadAnswers),
  scripted('script/archived-names', {
    ...ARCHIVE,
    clients: ['names', 'users'],
    thinkMs: 200,
    workMs: 8000,
  }),
  scripted('script/retry-after-a-restore', {}, retryAfterRestore),
  scripted('script/abandoned-load', {}, recoverDuringLoad),
  scripted('script/lost-index', {}, useLostIndex),
  scripted('script/retry-in-a-new-cluster', { ...ARCHIVE, clients: [] }, retryInRestoredCluster),
  scripted('script/early-drop', { ...ARCHIVE, clients: [] }, dropDuringUpload),
  scripted('script/unarchived-writes', { ...ARCHIVE, clients: [] }, recoverAfterOutage),
  scripted('script/new-writers', ARCHIVE, changeWriters),
  scripted('script/restarted-copy', { roles: ['voter'] }, restartDuringCopy),
  scripted('script/restarted-settings', { roles: ['voter'] }, restartAfterSettings),
  scripted('script/empty-survivor', { roles: ['voter'] }, recoverEmptyDatabase),
  scripted('script/drained-leader', TEAMS, drainLeader),
  scripted('script/lost-voter', { roles: [...voters(3), 'standby'] }, loseVoter),
  scripted('script/hung-writer', { ...TEAMS, hasArchive: true }, writeDuringTakeOver),
  scripted('script/old-leader', TEAMS, readThroughOldLeader),
  scripted('script/arriving-copy', TEAMS, readArrivingCopy),
  scripted('script/newer-archive', { hasArchive: true }, recoverBehindArchive),
  scripted('script/leaving-voter', { ...TEAMS, roles: voters(3) }, leaveWhileSpreading),
  scripted('script/late-fork', { ...ARCHIVE, clients: [] }, forkDuringUpload),
  scripted('script/late-owner', VOLUME, delayOwner),
  scripted('script/cut-off-close', VOLUME, (steps) => cutOffBefore(steps, 'close')),
  scripted('script/cut-off-rename', VOLUME, (steps) => cutOffBefore(steps, 'rename')),
  scripted('script/full-disk', { sleepAfterMs: 10_000 }, fillDisks),
  scripted('script/failing-starts', { roles: ['voter'] }, failEachStart),
  scripted('script/refused-snapshots', {}, refuseSnapshots),
  scripted(
    'script/returning-node',
    (_draw, { seed }) => ({
      roles: seed % 3 === 2 ? [...voters(3), 'witness'] : voters(3),
      hasChains: seed % 3 === 0,
    }),
    returnToLarge,
  ),
];

function scripted(name: string, changes: PlanChanges, aim?: FaultScript): Story {
  const script: Story['script'] = (cluster, states) => tellWork(cluster, states, aim);
  const usual = { isScripted: true, trailingBytes: 0, clients: [] };
  return variant({ plan: drawQuiet, script }, name, usual, changes);
}

function withBucket(changes: Partial<Plan>, conditions: BucketTraits['conditions']): PlanChanges {
  return (_draw, { bucket }) => ({ ...changes, bucket: { ...bucket, conditions } });
}
