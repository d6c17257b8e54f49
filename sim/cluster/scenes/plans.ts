/** The plans of scenes: short runs in which a script aims the faults, in place of chance. */

import type { Plan } from '../plan.ts';

/** The name of a script of `scripts.ts`. */
export type Scene =
  | 'absent owner'
  | 'lost host'
  | 'lagging successor'
  | 'late fence'
  | 'unanswered commit'
  | 'replica host'
  | 'busy scripts'
  | 'many databases';

const USUAL: Omit<Plan, 'seed' | 'sync'> = {
  roles: ['voter', 'voter', 'voter'],
  sleepAfterMs: 2000,
  workMs: 20_000,
  thinkMs: 500,
  hasChains: false,
  application: null,
  hasArchive: false,
  bucket: { conditions: 'obeys', isSorted: true, losesObjects: false },
  hasLittleHistory: false,
  giveUpPercent: 0,
  isCalm: false,
  faults: [],
  ambushes: [],
  clients: [],
  aim: null,
  disasters: [],
  tight: null,
};

const APPLICATION: Partial<Plan> = { application: 'one', clients: ['application'] };

const PLANS: Readonly<Record<Scene, Partial<Plan>>> = {
  'absent owner': APPLICATION,
  'lost host': APPLICATION,
  'lagging successor': APPLICATION,
  'late fence': APPLICATION,
  'unanswered commit': APPLICATION,
  'replica host': { ...APPLICATION, roles: ['voter', 'replica'] },
  'busy scripts': { clients: ['scripts'], thinkMs: 20, workMs: 2000 },
  'many databases': { roles: ['voter'] },
};

/** All scenes, in the order of their seeds. */
export const SCENES = Object.keys(PLANS) as readonly Scene[];

/** Returns the plan of a seed of `--scenes`. Each scene comes in turn. */
export function planOfScene(seed: number, sync: Plan['sync']): Plan {
  const scene = SCENES[Math.floor(seed / 40) % SCENES.length] as Scene;
  return { seed, sync, scene, ...USUAL, ...PLANS[scene] };
}
