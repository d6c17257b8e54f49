/** Turns a seed into a plan. The remainders of the seed choose its story. */

import type { Role } from '../../src/base/pure/role.ts';
import type { SyncMode } from '../../src/replication/journal/sync-policy.ts';
import { type Draw, Randomness, STREAM } from '../common/random.ts';
import { drawHabits } from '../volume/programs.ts';
import { planOfDrill } from './drills/plans.ts';
import {
  type BucketTraits,
  type Crowding,
  type Disaster,
  type DiskTrouble,
  type Fault,
  FAULT_KINDS,
  type FaultKind,
  MOVE_PHASES,
  type Outage,
  PHASES,
  type Plan,
  starvesVolume,
} from './plan.ts';
import { mishapOf } from './renewal/mishap-names.ts';

const CROWDINGS = ['drains', 'full disk', 'no room', 'stall', 'crashes'] as const;

const DISK_TROUBLES: readonly DiskTrouble[] = [
  ...(['leader', 'all', 'application', 'follower'] as const).flatMap((of): DiskTrouble[] => [
    { kind: 'hang', of },
    { kind: 'crawl', of },
  ]),
  { kind: 'stall', of: 'follower' },
];

/** The searches for other deliberate bugs rely on the seeds below this. */
const VOLUME_SEEDS_FROM = 10_000;
const CROWDED_SEEDS_FROM = 60_000;
const CLONE_SEEDS_FROM = 60_000;
const RENEWAL_SEEDS_FROM = 60_000;
const GATE_SEEDS_FROM = 20_000;
const BACKGROUND_SEEDS_FROM = 60_000;
const RESTORE_SEEDS_FROM = 50_000;
const DISK_SEEDS_FROM = 60_000;
const DRILL_SEEDS_FROM = 60_000;

const SYNC_MODES: readonly SyncMode[] = ['adaptive', 'inline', 'background'];

const CLUSTERS: readonly (readonly Role[])[] = [
  ['voter'],
  ['voter', 'voter', 'voter'],
  ['voter', 'voter', 'voter'],
  ['voter', 'voter', 'witness'],
  ['voter', 'voter', 'voter', 'replica'],
  ['voter', 'voter', 'voter', 'replica'],
  ['voter', 'voter', 'voter', 'standby'],
];

/**
 * Returns the plan of a seed. It uses only some kinds of fault, so that rare ones get their turn.
 */
export function drawPlan(seed: number): Plan {
  const draw = new Randomness(seed).stream(STREAM.plan, 0);
  if (seed % 20 === 6 && seed > CLONE_SEEDS_FROM) return drawClones(seed, draw);
  if (seed % 40 === 22 && seed > BACKGROUND_SEEDS_FROM) return drawBackground(seed, draw);
  if (seed % 5 === 0) return drawEras(seed, draw);
  if (seed % 40 === 29 && seed > RENEWAL_SEEDS_FROM) return drawRenewal(seed, draw);
  if (seed % 10 === 8) return drawSpace(seed, draw);
  if (seed % 40 === 39 && seed > CROWDED_SEEDS_FROM) return drawCrowded(seed, draw);
  if (seed % 10 === 7 || seed % 20 === 19) return drawTeams(seed, draw);
  if (seed % 40 === 13 && seed > RESTORE_SEEDS_FROM) return drawRestores(seed, draw);
  if (seed % 10 === 3 && seed > VOLUME_SEEDS_FROM) return drawVolume(seed, draw);
  if (seed % 20 === 1 && seed > VOLUME_SEEDS_FROM) return drawLifecycle(seed, draw);
  if (seed % 40 === 14 && seed > DISK_SEEDS_FROM) return drawDisks(seed, draw);
  if (seed % 40 === 31 && seed > DRILL_SEEDS_FROM) return drawDrill(seed, draw);
  return drawUsual(seed, draw);
}

function drawUsual(seed: number, draw: Draw): Plan {
  const roles = draw.pick(CLUSTERS);
  const isCalm = roles.includes('replica') && draw.percent(30);
  const some = draw.shuffle(FAULT_KINDS).slice(0, draw.between(2, 8));
  const kinds = [...some, 'blackout', 'deaf-catalog', 'slow-catalog'] as const;
  const workMs = draw.pick([20_000, 40_000, 80_000]);
  const faultsUntil = (count: number, untilMs: number): Fault[] =>
    Array.from({ length: count }, () => drawFault(draw, kinds, untilMs));
  const plan = {
    seed,
    roles,
    sync: draw.pick(SYNC_MODES),
    sleepAfterMs: draw.pick([2000, 10_000]),
    workMs,
    thinkMs: draw.pick([500, 1500, 4000]),
    hasChains: !isCalm && !roles.includes('witness') && draw.percent(30),
    application: ([null, 'one', 'one', null, 'all'] as const)[seed % 5] ?? null,
    hasArchive: seed % 3 === 2,
    bucket: bucketOf(Math.floor(seed / 3)),
    hasLittleHistory: seed % 7 === 6,
    giveUpPercent: isCalm ? 0 : ([0, 5, 20, 60][seed % 4] as number),
    isCalm,
    faults: faultsUntil(draw.between(1, 10), workMs).sort((a, b) => a.atMs - b.atMs),
    ambushes: faultsUntil(draw.below(8), draw.pick([1, 5, 50, 500])),
    aim: draw.percent(60) ? draw.pick(PHASES) : null,
    disasters: [],
    tight: null,
  };
  const isConverting = plan.aim?.startsWith('convert') === true && !roles.includes('witness');
  if (!isCalm) return { ...plan, hasChains: plan.hasChains || isConverting };
  const lasting = { atMs: 0, forMs: workMs, node: draw.below(3), other: 0 };
  const faults = (['cut-replica', 'slow-sql'] as const).map((kind) => ({ ...lasting, kind }));
  return { ...plan, faults, ambushes: [], aim: null };
}

/** The faults of eras. None of them takes history from a disk. */
const ERA_FAULTS: readonly FaultKind[] = [
  'kill',
  'power',
  'blackout',
  'restart',
  'pause',
  'cut',
  'isolate',
  'loss',
  'deaf-catalog',
  'slow-catalog',
  'transfer',
];

function drawEras(seed: number, draw: Draw): Plan {
  const roles = draw.pick(CLUSTERS.slice(0, 4));
  const hasArchive = draw.percent(70);
  const workMs = draw.pick([20_000, 30_000]);
  const kinds = draw.shuffle(ERA_FAULTS).slice(0, 3);
  const faults = Array.from({ length: draw.below(4) }, () => drawFault(draw, kinds, workMs));
  const jumps = Array.from({ length: draw.pick([0, 1, 1, 2]) }, () =>
    drawFault(draw, ['clock', 'all-clocks'], workMs / 2),
  );
  const ends: Disaster[] = hasArchive ? ['recover', 'restore', 'restore-at'] : ['recover'];
  return {
    seed,
    roles,
    sync: draw.pick(SYNC_MODES),
    sleepAfterMs: draw.pick([2000, 10_000]),
    workMs,
    thinkMs: 200,
    hasChains: false,
    application: null,
    hasArchive,
    bucket: { ...bucketOf(Math.floor(seed / 5)), losesObjects: false },
    hasLittleHistory: false,
    giveUpPercent: draw.pick([0, 20]),
    isCalm: false,
    faults: [...faults, ...jumps].sort((a, b) => a.atMs - b.atMs),
    ambushes: [],
    aim: draw.percent(30) ? draw.pick(PHASES) : null,
    disasters: Array.from({ length: draw.between(1, 2) }, () => draw.pick(ends)),
    tight: null,
  };
}

function drawBackground(seed: number, draw: Draw): Plan {
  const turn = Math.floor(seed / 40) % 5;
  const outage = (['none', 'kill', 'cut', 'isolate', 'none'] as const)[turn] as Outage;
  const workMs = 4000;
  const faults = Array.from({ length: 2 }, () => drawFault(draw, ERA_FAULTS, workMs));
  return {
    ...drawEras(seed, draw),
    roles: Array<Role>(outage === 'none' ? 1 : 5).fill('voter'),
    sleepAfterMs: 2000,
    workMs,
    // Without the archive and backups, nothing else wakes a database for its sink.
    hasArchive: turn > 0,
    giveUpPercent: 0,
    faults: faults.map((fault) => ({ ...fault, forMs: Math.min(fault.forMs, workMs) })),
    aim: null,
    disasters: [],
    outage,
  };
}

function drawRenewal(seed: number, draw: Draw): Plan {
  const mishap = mishapOf(seed);
  const faults = Array.from({ length: draw.below(5) }, () => ({
    ...drawFault(draw, ERA_FAULTS, 20_000),
    forMs: draw.pick([100, 1000, 3000]),
  }));
  return {
    ...drawEras(seed, draw),
    roles: ['voter', 'voter', 'voter'],
    sleepAfterMs: 2000,
    hasArchive: false,
    giveUpPercent: 0,
    faults: faults.sort((a, b) => a.atMs - b.atMs),
    aim: null,
    disasters: [],
    renewal: draw.pick(['moves', 'removals', 'losses'] as const),
    ...(mishap && { renewal: mishap, roles: ['voter'], faults: [] }),
  };
}

function drawSpace(seed: number, draw: Draw): Plan {
  const plan = drawEras(seed, draw);
  return {
    ...plan,
    roles: draw.pick(CLUSTERS.slice(0, 2)),
    hasArchive: false,
    faults: plan.faults.filter(({ kind }) => ERA_FAULTS.includes(kind)),
    disasters: [],
    tight: seed % 20 === 8 ? 'limit' : 'disk',
  };
}

function drawClones(seed: number, draw: Draw): Plan {
  const rare = (['loners', 'separate', 'snapshot', 'founder'] as const).filter(
    (_, at) => at === Math.floor(seed / 20) % 4,
  );
  const last = (['update', 'old directory'] as const).filter(
    (_, at) => at === Math.floor(seed / 20) % 3,
  );
  return {
    ...drawEras(seed, draw),
    roles: ['voter', 'voter', 'voter'],
    hasArchive: rare.includes('separate'),
    giveUpPercent: 0,
    faults: [],
    aim: null,
    disasters: [],
    clones: [...draw.shuffle(['clone', 'clone', 'move', ...rare] as const), ...last],
  };
}

function drawTeams(seed: number, draw: Draw): Plan {
  const plan = drawEras(seed, draw);
  const roles = Array<Role>(draw.pick([4, 4, 5, 5, 6, 6, 9])).fill('voter');
  if (draw.percent(20)) roles.push(draw.pick(['replica', 'standby', 'witness'] as const));
  const some = draw
    .shuffle([...FAULT_KINDS.filter((kind) => kind !== 'clock'), 'lose', 'lose', 'lose'] as const)
    .slice(0, 4);
  const kinds = [...some, 'power', 'isolate', 'deaf-catalog', 'slow-catalog'] as const;
  const faultsUntil = (count: number, untilMs: number): Fault[] =>
    Array.from({ length: count }, () => drawFault(draw, kinds, untilMs));
  return {
    ...plan,
    roles: roles.slice(-9),
    thinkMs: draw.pick([500, 1500]),
    hasArchive: draw.percent(40),
    faults: faultsUntil(draw.between(1, 7), plan.workMs).sort((a, b) => a.atMs - b.atMs),
    ambushes: faultsUntil(draw.below(5), draw.pick([1, 5, 50, 500])),
    aim: draw.percent(80) ? draw.pick(MOVE_PHASES) : null,
    disasters: [],
    teams: { zones: draw.pick([1, 1, 2, 3]), replaceAfterMs: draw.pick([2000, 6000]) },
  };
}

/** Each kind of crowding comes in turn, once without other faults and twice with them. */
function drawCrowded(seed: number, draw: Draw): Plan {
  const turn = Math.floor(seed / 40);
  const workMs = 10_000;
  const count = Math.floor(turn / CROWDINGS.length) % 3 === 0 ? 0 : draw.between(1, 3);
  const faults = Array.from({ length: count }, () => drawFault(draw, ERA_FAULTS, workMs / 2));
  return {
    ...drawEras(seed, draw),
    roles: Array<Role>(5).fill('voter'),
    sleepAfterMs: 2000,
    workMs,
    hasArchive: false,
    faults: faults.map((fault) => ({ ...fault, forMs: Math.min(fault.forMs, workMs / 2) })),
    aim: null,
    disasters: [],
    teams: { zones: 1, replaceAfterMs: 4000 },
    crowding: CROWDINGS[turn % CROWDINGS.length] as Crowding,
  };
}

function drawVolume(seed: number, draw: Draw): Plan {
  const isGated = seed > GATE_SEEDS_FROM && seed % 20 === 3;
  const isHeld = seed > GATE_SEEDS_FROM && seed % 80 === 33;
  const plan: Plan = {
    ...drawEras(seed, draw),
    // Calls that do not wait do more in less time.
    ...(isGated && { proxy: 'gate', workMs: 10_000 }),
    ...(isHeld && { proxy: 'hold' }),
  };
  const kinds = [...draw.shuffle(FAULT_KINDS).slice(0, draw.between(2, 8)), 'blackout'] as const;
  const faults = Array.from({ length: draw.between(1, 6) }, () =>
    drawFault(draw, kinds, plan.workMs),
  );
  // This one meets the move into the volume.
  if (draw.percent(40))
    faults.push({ ...drawFault(draw, ['kill', 'power', 'blackout'], 150), forMs: 1000 });
  return {
    ...plan,
    roles: draw.pick(CLUSTERS),
    thinkMs: 100,
    hasArchive: draw.percent(20) && !starvesVolume(plan),
    faults: starvesVolume(plan) ? [] : faults.sort((a, b) => a.atMs - b.atMs),
    aim: draw.percent(50)
      ? draw.pick(PHASES.filter((phase) => /^(?:drop|rename|configure)/.test(phase)))
      : null,
    disasters: [],
    volume: drawHabits(draw),
  };
}

function drawRestores(seed: number, draw: Draw): Plan {
  const plan = drawVolume(seed, draw);
  return {
    ...plan,
    workMs: 10_000,
    faults: plan.faults.map((fault) => ({ ...fault, atMs: fault.atMs % 10_000 })),
    hasArchive: draw.percent(40) && !starvesVolume(plan),
    aim: draw.percent(60) ? draw.pick(PHASES.filter((phase) => phase.startsWith('load'))) : null,
    // The nodes correct only clocks that differ by two seconds.
    restores: { skewMs: draw.pick([0, 0, 30, 700]) },
  };
}

function drawLifecycle(seed: number, draw: Draw): Plan {
  const workMs = 60_000;
  const some = draw.shuffle(FAULT_KINDS).slice(0, 4);
  const kinds = [...some, 'kill', 'pause', 'isolate', 'deaf-catalog', 'slow-catalog'] as const;
  const faults = Array.from({ length: draw.between(1, 8) }, () => drawFault(draw, kinds, workMs));
  return {
    ...drawEras(seed, draw),
    roles: draw.pick(CLUSTERS),
    workMs,
    thinkMs: 1500,
    application: 'one',
    hasOperator: true,
    hasArchive: false,
    faults: faults.sort((a, b) => a.atMs - b.atMs),
    aim: null,
    disasters: [],
  };
}

/** Each trouble comes in turn: first on three nodes with a chain, and then on teams of four. */
function drawDisks(seed: number, draw: Draw): Plan {
  const turn = Math.floor((seed - DISK_SEEDS_FROM) / 40);
  const hasTeams = Math.floor(turn / DISK_TROUBLES.length) % 2 === 1;
  return {
    ...drawEras(seed, draw),
    roles: Array<Role>(hasTeams ? 4 : 3).fill('voter'),
    // A sync on the main thread that hangs is the fault `pause`.
    sync: 'background',
    sleepAfterMs: 2000,
    thinkMs: 4000,
    hasChains: !hasTeams,
    application: 'one',
    hasArchive: false,
    giveUpPercent: 0,
    faults: [],
    aim: null,
    disasters: [],
    disks: DISK_TROUBLES[turn % DISK_TROUBLES.length] as DiskTrouble,
  };
}

function drawDrill(seed: number, draw: Draw): Plan {
  const bucket = { ...bucketOf(draw.below(12)), losesObjects: false };
  return planOfDrill(Math.floor(seed / 40), { seed, bucket, sync: draw.pick(SYNC_MODES) });
}

function bucketOf(number: number): BucketTraits {
  const conditions = number % 2 === 0 ? 'obeys' : number % 4 === 1 ? 'ignores' : 'rejects';
  return { conditions, isSorted: number % 3 !== 1, losesObjects: number % 5 >= 3 };
}

function drawFault(draw: Draw, kinds: readonly FaultKind[], untilMs: number): Fault {
  return {
    atMs: draw.below(untilMs),
    kind: draw.pick(kinds),
    forMs: draw.pick([100, 1000, 3000, 8000, 20_000]),
    node: draw.below(60),
    other: draw.below(60),
  };
}
