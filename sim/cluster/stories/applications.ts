/** The stories of an application on the drivers, with and without an operator. */

import type { Draw } from '../../common/random.ts';
import { CLUSTERS, drawFaults, drawPaced, drawQuiet, voters } from '../draw-plan.ts';
import { FAULT_KINDS, type Plan } from '../plan.ts';
import { type Story, variant } from '../story.ts';
import { tellWork } from '../work.ts';

const LIFECYCLE: Story = { name: 'lifecycle', weight: 50, plan: drawLifecycle, script: tellWork };

const ONE = variant({ plan: drawQuiet, script: tellWork }, 'application/one', {
  application: 'one',
  clients: ['application'],
  thinkMs: 200,
});

/** In all of them, faults also meet the transactions of the application. */
export const APPLICATION_STORIES: readonly Story[] = [
  ONE,
  variant(ONE, 'application/all', { application: 'all', workMs: 10_000 }),
  LIFECYCLE,
  variant(LIFECYCLE, 'lifecycle/calm', { roles: voters(3), faults: [], clients: [] }),
];

function drawLifecycle(seed: number, draw: Draw): Plan {
  const workMs = 60_000;
  const some = draw.shuffle(FAULT_KINDS).slice(0, 4);
  const kinds = [...some, 'kill', 'pause', 'isolate', 'deaf-catalog', 'slow-catalog'] as const;
  return {
    ...drawPaced(seed, draw),
    roles: draw.pick(CLUSTERS),
    workMs,
    thinkMs: 1500,
    application: 'one',
    hasOperator: true,
    faults: drawFaults(draw, kinds, { count: draw.between(1, 8), untilMs: workMs }),
  };
}
