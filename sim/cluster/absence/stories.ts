/** The stories in which one node is away while databases are written, sleep and change leaders. */

import { drawQuiet, voters } from '../draw-plan.ts';
import { Faults } from '../faults.ts';
import type { Plan } from '../plan.ts';
import { type PlanChanges, type Story, variant } from '../story.ts';
import { ROWS, SurvivalScene } from '../survival/scene.ts';
import { setUp } from '../work.ts';
import {
  type AbsenceStep,
  anySteps,
  awaitCheckpoints,
  chooseNonVoter,
  comeBack,
  damageKept,
  expectEmptyLogs,
  expectKept,
  expectNoSnapshot,
  expectNothingKept,
  fillDisks,
  leave,
  losePower,
  makeChain,
  removeAbsent,
  rest,
  restartOthers,
  write,
  writeFiles,
  writeMain,
  writeSteadily,
} from './steps.ts';

const USUAL: Partial<Plan> = {
  volume: { journalModes: [], handlesFiles: false },
  isScripted: true,
  skipsViews: true,
  // History would keep the blobs too.
  historyBytesMax: 0,
  missedBytesMax: 100_000_000,
};

const TEAMS: Partial<Plan> = { roles: voters(5), teams: { zones: 1, replaceAfterMs: 3_600_000 } };
const SHORT_LOGS: Partial<Plan> = { trailingBytes: 512, compactBytes: 65_536 };

const MISS_ROWS = [rest, leave, write(ROWS, 2), rest, expectKept];
const RETURN = [comeBack, expectNoSnapshot];
const RANDOM = [...MISS_ROWS, anySteps, ...RETURN];
const CHECKPOINT = [writeMain, awaitCheckpoints];
const OUTGROW = [write(ROWS, 12), rest, expectNothingKept, comeBack];

/** Stories with random steps, or with a single subject. */
export const ABSENCE_STORIES: readonly Story[] = [
  { ...storyOf('absence', RANDOM), weight: 8 },
  storyOf('absence/witness', RANDOM, { roles: ['voter', 'voter', 'witness'] }),
  storyOf('absence/teams', RANDOM, TEAMS),
  storyOf('absence/non-voter', [chooseNonVoter, ...RANDOM], (draw) => ({
    roles: [...voters(3), draw.pick(['replica', 'standby'] as const)],
  })),
  storyOf('absence/restarts', [
    ...MISS_ROWS,
    restartOthers,
    write(ROWS, 1),
    rest,
    restartOthers,
    ...RETURN,
  ]),
  storyOf('absence/files', [rest, leave, writeFiles, rest, writeFiles, rest, ...RETURN]),
  storyOf(
    'absence/chain',
    [
      write(ROWS, 10),
      makeChain,
      rest,
      write(ROWS, 1),
      rest,
      losePower,
      write(ROWS, 4),
      awaitCheckpoints,
      expectKept,
      restartOthers,
      ...RETURN,
    ],
    { ...SHORT_LOGS, hasChains: true },
  ),
  storyOf('absence/long', [write(ROWS, 6), ...MISS_ROWS, ...OUTGROW], SHORT_LOGS),
  storyOf('absence/limit', [...MISS_ROWS, ...OUTGROW], { missedBytesMax: 300_000 }),
  storyOf('absence/damage', [...MISS_ROWS, damageKept, comeBack]),
  storyOf('absence/full-disk', [...MISS_ROWS, fillDisks, comeBack]),
  storyOf('absence/removal', [...MISS_ROWS, removeAbsent, expectNothingKept]),
  // No file fits beside the log, so only the trailing entries spare the standby a snapshot.
  storyOf(
    'absence/trailing',
    [...CHECKPOINT, expectEmptyLogs, leave, ...CHECKPOINT, ...RETURN],
    (draw) => ({
      roles: draw.pick([
        voters(3),
        ['voter', 'voter', 'witness'],
        [...voters(3), 'replica'],
      ] as const),
      missedBytesMax: 1,
    }),
  ),
  storyOf('absence/steady', [rest, leave, writeSteadily, ...RETURN], { awaitsCommits: true }),
];

function storyOf(name: string, steps: readonly AbsenceStep[], changes: PlanChanges = {}): Story {
  const script: Story['script'] = async (cluster, states) => {
    await setUp(cluster);
    const scene = new SurvivalScene(cluster, states, new Faults(cluster));
    await scene.prepare();
    for (const step of steps) await step(scene);
    // The node that was away must have everything.
    scene.active =
      scene.standbys.find(({ role, running }) => running && role === 'voter') ?? scene.active;
    await scene.checkAll();
  };
  return variant({ plan: drawQuiet, script }, name, USUAL, changes);
}
