/** The stories in which databases move between nodes. */

import type { Draw } from '../../common/random.ts';
import { drawFaults, drawPaced, drawQuiet, drawReplicas, faultAt, voters } from '../draw-plan.ts';
import { FAULT_KINDS, MOVE_PHASES, type Plan } from '../plan.ts';
import { type Story, variant } from '../story.ts';
import { tellWork } from '../work.ts';

const TEAMS: Story = { name: 'teams', weight: 125, plan: drawTeams, script: tellWork };

/** Four nodes without faults. */
const MOVES = variant({ plan: drawQuiet, script: tellWork }, 'teams/moves', {
  roles: voters(4),
  workMs: 10_000,
  clients: ['wanderer', 'operator'],
  teams: { zones: 1, replaceAfterMs: 2000 },
});

/** The story with all faults, and short ones with a single subject. */
export const TEAM_STORIES: readonly Story[] = [
  TEAMS,
  MOVES,
  variant(MOVES, 'teams/zones', {
    workMs: 1000,
    clients: [],
    teams: { zones: 3, replaceAfterMs: 2000 },
  }),
  variant(MOVES, 'teams/six', {
    roles: voters(6),
    workMs: 1000,
    clients: [],
    teams: { zones: 2, replaceAfterMs: 2000 },
  }),
  variant(MOVES, 'teams/loss', { roles: voters(5), workMs: 3000, clients: [] }, (draw) => ({
    faults: [faultAt(draw, 'lose', { atMs: 1000, forMs: 100, node: 2 })],
  })),
  variant(MOVES, 'teams/relays', {
    clients: ['sessions', 'replicas'],
    replicas: 'moving',
    thinkMs: 200,
  }),
  variant(MOVES, 'teams/archive', {
    clients: ['ledger', 'recorded'],
    hasArchive: true,
    thinkMs: 3000,
  }),
];

function drawTeams(seed: number, draw: Draw): Plan {
  const plan = drawPaced(seed, draw);
  const roles = voters(draw.pick([4, 4, 5, 5, 6, 6, 9]));
  if (draw.percent(20)) roles.push(draw.pick(['replica', 'standby', 'witness'] as const));
  const some = draw
    .shuffle([...FAULT_KINDS.filter((kind) => kind !== 'clock'), 'lose', 'lose', 'lose'] as const)
    .slice(0, 4);
  const kinds = [...some, 'power', 'isolate', 'deaf-catalog', 'slow-catalog'] as const;
  return {
    ...plan,
    ...(draw.percent(40) && { replicas: drawReplicas(draw) }),
    roles: roles.slice(-9),
    thinkMs: draw.pick([500, 1500]),
    hasArchive: draw.percent(40),
    faults: drawFaults(draw, kinds, { count: draw.between(1, 7), untilMs: plan.workMs }),
    ambushes: drawFaults(draw, kinds, {
      count: draw.below(5),
      untilMs: draw.pick([1, 5, 50, 500]),
    }),
    aim: draw.percent(80) ? draw.pick(MOVE_PHASES) : null,
    teams: { zones: draw.pick([1, 1, 2, 3]), replaceAfterMs: draw.pick([2000, 6000]) },
  };
}
