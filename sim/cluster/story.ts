import { type Draw, Randomness, STREAM } from '../common/random.ts';
import type { Cluster } from './cluster.ts';
import type { Plan } from './plan.ts';
import type { States } from './states.ts';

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
  return story.plan(seed, new Randomness(seed).stream(STREAM.plan, 0));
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
