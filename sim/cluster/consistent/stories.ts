/** The stories in which the copies of `copies.ts` often meet a node that is behind. */

import { must } from '../../../src/base/pure/assert.ts';
import type { Draw } from '../../common/random.ts';
import { storyOf } from '../attach/stories.ts';
import { drawFaults, voters } from '../draw-plan.ts';
import type { Plan } from '../plan.ts';
import { SHORT_LOGS } from '../recovery/cases.ts';
import { VOLUME_STORIES } from '../stories/volumes.ts';
import { type PlanChanges, type Story, variant } from '../story.ts';
import {
  catchUpFromWitness,
  deleteOnFullDisks,
  giveWay,
  needShortNode,
  outlastWitness,
  spareShortNode,
  stayBehind,
} from './full-disks.ts';
import {
  beginInstallation,
  leaveIdle,
  missDeletedBlob,
  outrunFiles,
  outrunMetadata,
  outrunNote,
  replaceFiles,
  replaceUnstoredFiles,
  retireGroups,
} from './gates.ts';
import { type Lag, LagScene, type MissedOperation } from './lags.ts';
import {
  acceptAfterRecovery,
  acceptInRestoredCluster,
  acceptOneOfTwo,
  loseRestoreOfLeftOut,
  recoverLeftOutAgain,
  restoreIncompleteFork,
  restoreLeftOutVolume,
  useLeftOutVolume,
} from './left-out.ts';

const COPIED: Partial<Plan> = { recoveries: 4, losses: 0, skipsViews: true };

/** The script chooses the moment of its copies. */
const AIMED: Partial<Plan> = { ...SHORT_LOGS, recoveries: 1, hasArchive: false };

/** Only the pin keeps an earlier state. */
const NO_HISTORY: Partial<Plan> = { historyBytesMax: 0 };

const LEFT_OUT: Partial<Plan> = { ...AIMED, recoveries: 0, sleepAfterMs: 600_000 };

const ARCHIVED: Partial<Plan> = { hasArchive: true, retentionMs: 3_600_000 };

const WITNESSED: Partial<Plan> = { roles: [...voters(2), 'witness'] };

const MISSED: readonly MissedOperation[] = [
  'file load',
  'fork',
  'restore',
  'large commit',
  'undrop',
  'load',
];

/** These need no history. */
const MISSED_LOADS: readonly MissedOperation[] = ['file load', 'large commit', 'load'];

/** The family `consistent/`. */
export const CONSISTENT_STORIES: readonly Story[] = [
  lagStory('keeps-up', (lags) => lags.work(6), anyLogs),
  lagStory('by-log', (lags) => lags.lag({})),
  lagStory('by-snapshots', (lags) => lags.lag({}), SHORT_LOGS),
  lagStory('interrupted', (lags) => lags.lag({ isInterrupted: true }), anyLogs),
  ...MISSED.map((missed) =>
    lagStory(`missed-${missed.replace(' ', '-')}`, (lags) => lags.lag({ missed }), anyLogs),
  ),
  lagStory('no-history', (lags) => lags.lag(drawLag(lags, MISSED_LOADS)), anyLogs, NO_HISTORY),
  lagStory('history-off', (lags) => lagWithWindow(lags, 0), anyLogs),
  lagStory('after-window', (lags) => lagWithWindow(lags, 1000), anyLogs),
  lagStory('witness', (lags) => lags.lag(drawLag(lags, MISSED)), anyLogs, WITNESSED),
  { ...lagStory('twice', lagTwice, anyLogs), weight: 5 },
  lagStory('full-disk/spared', spareShortNode, anyLogs),
  lagStory('full-disk/needed', needShortNode),
  lagStory('full-disk/deletions', deleteOnFullDisks, anyLogs),
  lagStory('full-disk/behind', stayBehind, AIMED, NO_HISTORY),
  lagStory('full-disk/gives-way', giveWay, AIMED, NO_HISTORY),
  lagStory('full-disk/witness-supplies', catchUpFromWitness, AIMED, NO_HISTORY, WITNESSED),
  lagStory('full-disk/witness-lacks', outlastWitness, AIMED, NO_HISTORY, WITNESSED),
  lagStory('left-out/commands', useLeftOutVolume, LEFT_OUT),
  lagStory('left-out/recovered', recoverLeftOutAgain, LEFT_OUT, ARCHIVED),
  lagStory('left-out/restored', restoreLeftOutVolume, LEFT_OUT, ARCHIVED),
  lagStory('left-out/incomplete-fork', restoreIncompleteFork, LEFT_OUT, ARCHIVED),
  lagStory('left-out/replaced', loseRestoreOfLeftOut, LEFT_OUT),
  lagStory('left-out/accepted', acceptOneOfTwo, LEFT_OUT),
  lagStory('left-out/accepted-recovered', acceptAfterRecovery, LEFT_OUT, ARCHIVED),
  lagStory('left-out/accepted-restored', acceptInRestoredCluster, LEFT_OUT, ARCHIVED),
  lagStory('aimed/checkpoint', outrunMetadata, AIMED, NO_HISTORY),
  lagStory('aimed/snapshot', replaceFiles, AIMED, NO_HISTORY),
  lagStory('aimed/unstored', replaceUnstoredFiles, AIMED, NO_HISTORY),
  lagStory('aimed/note', outrunNote, AIMED, NO_HISTORY),
  lagStory('aimed/installation', beginInstallation, AIMED, NO_HISTORY),
  lagStory('aimed/retirement', retireGroups, AIMED, NO_HISTORY),
  lagStory('aimed/collection', outrunFiles, AIMED, NO_HISTORY),
  lagStory('aimed/deleted-blob', missDeletedBlob, AIMED),
  lagStory('aimed/idle', leaveIdle, AIMED),
  applicationStory('strict', 'volume'),
  applicationStory('fsync', 'volume/fsync'),
];

function lagStory(
  name: string,
  tell: (lags: LagScene) => Promise<void>,
  ...changes: readonly PlanChanges[]
): Story {
  const script: Parameters<typeof storyOf>[1] = async (scene) => {
    using lags = new LagScene(scene);
    await lags.begin();
    await tell(lags);
  };
  return storyOf(`consistent/${name}`, script, COPIED, ...changes);
}

/** An application with either durability works on, while nodes fall behind by chance. */
function applicationStory(name: string, base: string): Story {
  const story = VOLUME_STORIES.find((one) => one.name === base);
  const lagging = (draw: Draw, { workMs }: Plan): Partial<Plan> => ({
    roles: voters(3),
    faults: drawFaults(draw, ['kill', 'power', 'restart', 'slow-link'], {
      count: 3,
      untilMs: workMs,
    }),
  });
  const found = must(story, () => `There is no story ${base}`);
  return variant(found, `consistent/${name}`, COPIED, SHORT_LOGS, lagging);
}

async function lagTwice(lags: LagScene): Promise<void> {
  await lags.lag(drawLag(lags, MISSED));
  await lags.lag(drawLag(lags, MISSED_LOADS));
}

async function lagWithWindow(lags: LagScene, historyMs: number): Promise<void> {
  await lags.keepHistoryFor(historyMs);
  await lags.lag({ ...drawLag(lags, MISSED_LOADS), idleMs: 70_000 });
}

function drawLag({ scene: { draw } }: LagScene, among: readonly MissedOperation[]): Lag {
  const isInterrupted = draw.percent(30);
  return draw.percent(70) ? { isInterrupted, missed: draw.pick(among) } : { isInterrupted };
}

function anyLogs(draw: Draw): Partial<Plan> {
  return draw.pick([{}, SHORT_LOGS, SHORT_LOGS]);
}
