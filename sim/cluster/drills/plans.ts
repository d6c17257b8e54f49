/** The plans of drills: short runs in which a script aims the faults, in place of chance. */

import type { Plan } from '../plan.ts';

/** What differs between the seeds of one drill, besides the timing. */
type Drawn = Pick<Plan, 'seed' | 'sync' | 'bucket'>;

/** The name of a script of `scripts.ts`. */
export type Drill =
  | 'absent owner'
  | 'lost host'
  | 'lagging successor'
  | 'late fence'
  | 'unanswered commit'
  | 'replica host'
  | 'busy scripts'
  | 'many databases'
  | 'slow copy'
  | 'aborted conversion'
  | 'deaf leader'
  | 'silent node'
  | 'expired keys'
  | 'busy connection'
  | 'replaced marks'
  | 'restored positions'
  | 'short retention'
  | 'late upload'
  | 'hung store'
  | 'lost base'
  | 'lost keys'
  | 'lost log'
  | 'slow log'
  | 'archived names'
  | 'retry after a restore'
  | 'abandoned load'
  | 'drained leader'
  | 'lost voter'
  | 'old leader'
  | 'arriving copy'
  | 'late fork'
  | 'late owner'
  | 'cut-off close'
  | 'cut-off rename'
  | 'full disk'
  | 'failing starts'
  | 'refused snapshots';

const USUAL: Omit<Plan, keyof Drawn> = {
  roles: ['voter', 'voter', 'voter'],
  sleepAfterMs: 2000,
  workMs: 20_000,
  thinkMs: 500,
  hasChains: false,
  application: null,
  hasArchive: false,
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
const ARCHIVE: Partial<Plan> = { roles: ['voter'], hasArchive: true, clients: ['ledger'] };
const TEAMS: Partial<Plan> = {
  roles: [...USUAL.roles, 'voter'],
  teams: { zones: 1, replaceAfterMs: 6000 },
};
const VOLUME: Partial<Plan> = {
  volume: { journalModes: ['WAL'], handlesFiles: false },
  thinkMs: 100,
};

const PLANS: Readonly<Record<Drill, Partial<Plan>>> = {
  'absent owner': APPLICATION,
  'lost host': APPLICATION,
  'lagging successor': APPLICATION,
  'late fence': APPLICATION,
  'unanswered commit': APPLICATION,
  'replica host': { ...APPLICATION, roles: ['voter', 'replica'] },
  'busy scripts': { clients: ['scripts'], thinkMs: 20, workMs: 2000 },
  'many databases': { roles: ['voter'] },
  'slow copy': { roles: ['voter', 'voter', 'voter', 'replica'] },
  'aborted conversion': {},
  'deaf leader': { clients: ['limits'], thinkMs: 50 },
  'silent node': {},
  'expired keys': {},
  'busy connection': { roles: ['voter'], clients: ['connection'], thinkMs: 20 },
  'replaced marks': {},
  'restored positions': { roles: ['voter'] },
  'short retention': { ...ARCHIVE, retentionMs: 10_000, thinkMs: 200, workMs: 40_000 },
  'late upload': { ...ARCHIVE, roles: USUAL.roles },
  'hung store': ARCHIVE,
  'lost base': ARCHIVE,
  'lost keys': ARCHIVE,
  'lost log': ARCHIVE,
  'slow log': { ...ARCHIVE, clients: [] },
  'archived names': { ...ARCHIVE, clients: ['names', 'users'], thinkMs: 200, workMs: 8000 },
  'retry after a restore': {},
  'abandoned load': {},
  'drained leader': TEAMS,
  'lost voter': { roles: [...USUAL.roles, 'standby'] },
  'old leader': TEAMS,
  'arriving copy': TEAMS,
  'late fork': { ...ARCHIVE, clients: [] },
  'late owner': VOLUME,
  'cut-off close': VOLUME,
  'cut-off rename': VOLUME,
  'full disk': { sleepAfterMs: 10_000 },
  'failing starts': { roles: ['voter'] },
  'refused snapshots': {},
};

/** All drills, in the order of their seeds. */
export const DRILLS = Object.keys(PLANS) as readonly Drill[];

/** Returns the plan of a seed of `--drills`. Each drill comes in turn. */
export function planOfDrill(turn: number, drawn: Drawn): Plan {
  const drill = DRILLS[turn % DRILLS.length] as Drill;
  return { ...drawn, drill, ...USUAL, ...PLANS[drill] };
}
