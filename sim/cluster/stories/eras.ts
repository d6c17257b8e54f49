/** The stories in which one cluster follows another. */

import type { Draw } from '../../common/random.ts';
import { CLUSTERS, drawFaults, drawPaced, faultAt, MILD_FAULTS, voters } from '../draw-plan.ts';
import { tellEras } from '../eras/story.ts';
import { type Disaster, PHASES, type Plan } from '../plan.ts';
import { type PlanChanges, type Story, variant } from '../story.ts';

const ERAS: Story = { name: 'eras', weight: 200, plan: drawEras, script: tellEras };

/** One node without faults, which is recovered once. */
const SHORT = variant(ERAS, 'eras/short', {
  roles: voters(1),
  workMs: 6000,
  hasArchive: false,
  hasTenants: false,
  giveUpPercent: 0,
  faults: [],
  aim: null,
  disasters: ['recover'],
});

const ARCHIVED: Partial<Plan> = { hasArchive: true, disasters: ['restore'] };
const THREE: Partial<Plan> = { roles: voters(3), workMs: 3000 };

/** Values of a fault's `other` that select a jump in `faults.ts`. */
const JUMP = { weekAhead: 1, weekBack: 4 };

/** The story with all faults, and short ones with a single subject. */
export const ERA_STORIES: readonly Story[] = [
  ERAS,
  SHORT,
  variant(SHORT, 'eras/tenants', { hasTenants: true }),
  variant(SHORT, 'eras/archive', ARCHIVED, { workMs: 3000 }),
  variant(SHORT, 'eras/restore', ARCHIVED, THREE),
  variant(SHORT, 'eras/recover', THREE),
  variant(SHORT, 'eras/wrong-clock', THREE, { workMs: 6000 }, jump('clock', JUMP.weekAhead)),
  variant(SHORT, 'eras/jump-ahead', jump('all-clocks', JUMP.weekAhead)),
  variant(SHORT, 'eras/jump-back', ARCHIVED, jump('all-clocks', JUMP.weekBack)),
];

function jump(kind: 'clock' | 'all-clocks', other: number): PlanChanges {
  return (draw) => ({
    faults: [faultAt(draw, kind, { atMs: draw.between(500, 1500), forMs: 3000, other })],
  });
}

function drawEras(seed: number, draw: Draw): Plan {
  const plan = drawPaced(seed, draw);
  const hasArchive = draw.percent(70);
  const kinds = draw.shuffle(MILD_FAULTS).slice(0, 3);
  const faults = drawFaults(draw, kinds, { count: draw.below(4), untilMs: plan.workMs });
  const jumps = drawFaults(draw, ['clock', 'all-clocks'], {
    count: draw.pick([0, 1, 1, 2]),
    untilMs: plan.workMs / 2,
  });
  const ends: Disaster[] = hasArchive ? ['recover', 'restore', 'restore-at'] : ['recover'];
  return {
    ...plan,
    roles: draw.pick(CLUSTERS.slice(0, 4)),
    hasArchive,
    hasTenants: draw.percent(50),
    faults: [...faults, ...jumps],
    aim: draw.percent(30) ? draw.pick(PHASES) : null,
    disasters: Array.from({ length: draw.between(1, 2) }, () => draw.pick(ends)),
  };
}
