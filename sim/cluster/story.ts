import { FIRST_SEED } from '../common/beats.ts';
import { type Draw, Randomness, STREAM } from '../common/random.ts';
import type { Cluster } from './cluster.ts';
import { drawHardships } from './draw-plan.ts';
import type { Plan } from './plan.ts';
import type { States } from './states.ts';

/** How many branches a run has, if it has any. */
const LOSSES = 3;

/** How many copies of a disk are recovered in a run, if any are. */
const RECOVERIES = 2;

const BROAD_WEIGHT = 10;

/** A kind of run. Its name and a seed determine a run, whatever other stories exist. */
export interface Story {
  /** `family` or `family/variant`. */
  readonly name: string;
  /** How often a random search takes this story, relative to the others. */
  readonly weight: number;
  /** Draws the cluster, its settings and its random faults. */
  readonly plan: (seed: number, draw: Draw) => Plan;
  /** Drives the cluster, and reports broken promises to its world. */
  readonly script: (cluster: Cluster, states: States) => Promise<void>;
}

/** Parts of a plan, fixed or drawn. */
export type PlanChanges = Partial<Plan> | ((draw: Draw, plan: Plan) => Partial<Plan>);

/** Returns the plan that a story has with a seed. */
export function planOf(story: Story, seed: number): Plan {
  const randomness = new Randomness(seed);
  const isDrawn = seed >= FIRST_SEED && randomness.stream(STREAM.plan, 20).percent(25);
  const plan = {
    ...((isDrawn || story.name.startsWith('recovery/')) && { recoveries: RECOVERIES }),
    ...story.plan(seed, randomness.stream(STREAM.plan, 0)),
  };
  if (seed < FIRST_SEED) return plan;
  const draw = randomness.stream(STREAM.plan, 1);
  const losses = draw.pick([0, LOSSES]);
  // A story of little weight has one subject, and its checks rely on its limits and its faults.
  const hardships = story.weight >= BROAD_WEIGHT ? drawHardships(draw, plan) : {};
  const copiedFileBytes = randomness.stream(STREAM.plan, 2).pick([16_384, 16_777_216]);
  const appendedStateBytes = randomness.stream(STREAM.plan, 9).pick([0, 65_536]);
  return { losses, copiedFileBytes, appendedStateBytes, ...plan, ...hardships };
}

/** Returns a story of weight 1 that differs from `base` in parts of its plan. */
export function variant(
  base: Pick<Story, 'plan' | 'script'>,
  name: string,
  ...changes: readonly PlanChanges[]
): Story {
  const plan: Story['plan'] = (seed, draw) => {
    let drawn = base.plan(seed, draw);
    for (const change of changes)
      drawn = { ...drawn, ...(typeof change === 'function' ? change(draw, drawn) : change) };
    return drawn;
  };
  return { name, weight: 1, plan, script: base.script };
}
