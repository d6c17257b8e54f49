/** The stories in which a minority is destroyed while other members are far behind. */

import type { Draw } from '../../common/random.ts';
import { drawQuiet, voters } from '../draw-plan.ts';
import { Faults } from '../faults.ts';
import type { Plan } from '../plan.ts';
import { type PlanChanges, type Story, variant } from '../story.ts';
import { setUp } from '../work.ts';
import { damageOnWitness } from './decay.ts';
import { SurvivalScene } from './scene.ts';
import {
  anySteps,
  catchUp,
  catchUpUnseen,
  destroy,
  expectAlarm,
  expectNoAlarm,
  expectVolumeAlarm,
  expectWithinRoom,
  forkRows,
  interruptHandover,
  lagWitness,
  makeDatabases,
  outrunStandbys,
  readAmongBusy,
  rest,
  restartStandbys,
  restartWitness,
  restoreVolume,
  shrinkDisk,
  slowStandbys,
  stopStandbys,
  type SurvivalStep,
  uploadFiles,
  writeFiles,
  writeLittle,
  writeRows,
} from './scripts.ts';
import { WitnessWatch } from './witness-watch.ts';

const TEAMS: Partial<Plan> = { roles: voters(5), teams: { zones: 1, replaceAfterMs: 6000 } };

/** The checks of `losses/` judge these stories at any seed. */
const BRANCHED: Partial<Plan> = { losses: 3 };

/** The witness needs some seconds to notice that a machine has lost power. */
const SHORT_OF_ROOM = [stopStandbys, shrinkDisk];

const RECOVER = [catchUp, rest, expectNoAlarm, destroy];

const OVERFILL = [writeRows, writeLittle, writeRows, writeLittle, expectWithinRoom];

/** Stories with random steps, or with a single subject. Most have two voters and a witness. */
export const SURVIVAL_STORIES: readonly Story[] = [
  { ...storyOf('survival', [anySteps], (draw) => ({ thinkMs: draw.pick([0, 100]) })), weight: 40 },
  { ...storyOf('survival/three', [anySteps], { roles: voters(3) }), weight: 5 },
  { ...storyOf('survival/five', [anySteps], { roles: [...voters(4), 'witness'] }), weight: 10 },
  { ...storyOf('survival/teams', [anySteps], TEAMS), weight: 5 },
  storyOf('survival/rows', [stopStandbys, writeRows, expectNoAlarm, destroy]),
  storyOf('survival/files', [stopStandbys, writeFiles, rest, expectNoAlarm, destroy]),
  storyOf('survival/databases', [stopStandbys, makeDatabases, expectNoAlarm, destroy]),
  // With seed 1, the witness must wake more groups than it may keep in memory.
  storyOf('survival/crowded', [readAmongBusy], { sleepAfterMs: 2000 }),
  storyOf('survival/slow', [
    slowStandbys,
    writeFiles,
    makeDatabases,
    writeRows,
    expectNoAlarm,
    destroy,
  ]),
  storyOf('survival/asleep', [stopStandbys, writeLittle, rest, writeLittle, rest, destroy], {
    sleepAfterMs: 2000,
  }),
  storyOf('survival/restarts', [
    stopStandbys,
    writeLittle,
    restartWitness,
    writeRows,
    restartStandbys,
    writeLittle,
    restartWitness,
    destroy,
  ]),
  storyOf('survival/in-turn', [stopStandbys, writeLittle, lagWitness, writeLittle, destroy]),
  storyOf('survival/handover', [stopStandbys, writeRows, writeFiles, destroy, interruptHandover]),
  storyOf('survival/caught-up', [stopStandbys, writeRows, writeFiles, rest, catchUp, destroy]),
  storyOf('survival/decayed-blobs', [
    stopStandbys,
    writeFiles,
    rest,
    damageOnWitness(/\/blobs\//),
    expectNoAlarm,
    destroy,
  ]),
  storyOf('survival/decayed-entries', [
    stopStandbys,
    writeRows,
    rest,
    damageOnWitness(/\/handoff\//),
    expectAlarm,
    ...RECOVER,
  ]),
  storyOf('survival/decayed-base', [
    stopStandbys,
    forkRows,
    damageOnWitness(/\/snapshots\/.*db$/),
    expectAlarm,
    ...RECOVER,
  ]),
  storyOf('survival/restore', [stopStandbys, restoreVolume, rest, expectNoAlarm, destroy]),
  storyOf('survival/small-slow', [outrunStandbys, destroy], { thinkMs: 30 }),
  storyOf('survival/small-stopped', [...SHORT_OF_ROOM, ...OVERFILL, expectAlarm, ...RECOVER]),
  storyOf('survival/small-fork', [writeRows, ...SHORT_OF_ROOM, forkRows, expectAlarm, ...RECOVER]),
  storyOf('survival/past-gap', [
    ...SHORT_OF_ROOM,
    ...OVERFILL,
    expectAlarm,
    catchUpUnseen,
    writeRows,
    destroy,
  ]),
  storyOf('survival/warned-rows', [...SHORT_OF_ROOM, ...OVERFILL, catchUp], BRANCHED),
  storyOf(
    'survival/warned-files',
    [...SHORT_OF_ROOM, writeFiles, rest, writeFiles, writeFiles, rest],
    BRANCHED,
  ),
  // The volume's SQLite file is safe, and only its other files are at risk.
  storyOf('survival/warned-uploads', [
    writeLittle,
    rest,
    ...SHORT_OF_ROOM,
    uploadFiles,
    rest,
    uploadFiles,
    expectVolumeAlarm,
    catchUp,
  ]),
  storyOf('survival/no-alarm', [rest, slowStandbys, writeRows, writeFiles], BRANCHED),
];

function storyOf(name: string, steps: readonly SurvivalStep[], changes: PlanChanges = {}): Story {
  const script: Story['script'] = async (cluster, states) => {
    await setUp(cluster);
    const scene = new SurvivalScene(cluster, states, new Faults(cluster));
    await scene.prepare();
    const witness = cluster.members.find(({ role }) => role === 'witness');
    const watch = witness === undefined ? null : new WitnessWatch(scene, witness);
    for (const step of steps) await step(scene, watch);
    await scene.checkAll();
  };
  return variant({ plan: drawQuiet, script }, name, drawUsual, changes);
}

function drawUsual(draw: Draw): Partial<Plan> {
  return {
    roles: ['voter', 'voter', 'witness'],
    volume: { journalModes: [], handlesFiles: false },
    isScripted: true,
    skipsViews: true,
    thinkMs: 100,
    sleepAfterMs: draw.pick([2000, 600_000]),
    trailingBytes: draw.pick([0, 512, 50_000]),
    compactBytes: draw.pick([16_384, 65_536]),
  };
}
