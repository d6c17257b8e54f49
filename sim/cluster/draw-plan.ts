/** The parts from which stories draw their plans. */

import type { Role } from '../../src/base/pure/role.ts';
import type { SyncMode } from '../../src/replication/journal/sync-policy.ts';
import type { Draw } from '../common/random.ts';
import {
  type BucketTraits,
  type Fault,
  FAULT_KINDS,
  type FaultKind,
  PHASES,
  type Plan,
} from './plan.ts';

/** A few undos of the stories of `space/` fit into this. */
export const TIGHT_HISTORY_BYTES = 600_000;

/** A busy run has several times as much history. */
const LITTLE_HISTORY_BYTES = 150_000;

const SYNC_MODES: readonly SyncMode[] = ['adaptive', 'inline', 'background'];

/** The usual clusters. The first four have only voters and witnesses. */
export const CLUSTERS: readonly (readonly Role[])[] = [
  ['voter'],
  ['voter', 'voter', 'voter'],
  ['voter', 'voter', 'voter'],
  ['voter', 'voter', 'witness'],
  ['voter', 'voter', 'voter', 'replica'],
  ['voter', 'voter', 'voter', 'replica'],
  ['voter', 'voter', 'voter', 'standby'],
];

/** The faults that take no history from a disk. */
export const MILD_FAULTS: readonly FaultKind[] = [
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

/** Returns a plan with three voters and no fault. */
export function drawQuiet(seed: number, draw: Draw): Plan {
  return {
    seed,
    roles: voters(3),
    sync: draw.pick(SYNC_MODES),
    sleepAfterMs: 2000,
    workMs: 20_000,
    thinkMs: 500,
    hasChains: false,
    application: null,
    hasArchive: false,
    bucket: { ...bucketOf(draw.below(12)), losesObjects: false },
    giveUpPercent: 0,
    isCalm: false,
    faults: [],
    ambushes: [],
    aim: null,
    disasters: [],
  };
}

/** Returns a plan without faults, whose pace varies. */
export function drawPaced(seed: number, draw: Draw): Plan {
  return {
    ...drawQuiet(seed, draw),
    sleepAfterMs: draw.pick([2000, 10_000]),
    workMs: draw.pick([20_000, 30_000]),
    thinkMs: 200,
    giveUpPercent: draw.pick([0, 20]),
  };
}

/** Returns any plan. It uses only some kinds of fault, so that rare ones get their turn. */
export function drawMixed(seed: number, draw: Draw): Plan {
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
    ...(seed % 7 === 6 && { historyBytesMax: LITTLE_HISTORY_BYTES }),
    giveUpPercent: isCalm ? 0 : ([0, 5, 20, 60][seed % 4] as number),
    isCalm,
    faults: faultsUntil(draw.between(1, 10), workMs).sort((a, b) => a.atMs - b.atMs),
    ambushes: faultsUntil(draw.below(8), draw.pick([1, 5, 50, 500])),
    aim: draw.percent(60) ? draw.pick(PHASES) : null,
    disasters: [],
    // Replicas keep their databases awake, so most runs have none.
    ...(draw.percent(33) && { replicas: drawReplicas(draw) }),
  };
  const isConverting = plan.aim?.startsWith('convert') === true && !roles.includes('witness');
  if (!isCalm) return { ...plan, hasChains: plan.hasChains || isConverting };
  const lasting = { atMs: 0, forMs: workMs, node: draw.below(3), other: 0 };
  const faults = (['cut-replica', 'slow-sql'] as const).map((kind) => ({ ...lasting, kind }));
  return { ...plan, faults, ambushes: [], aim: null };
}

/** Returns small limits and slow links for some of the plans that have random faults. */
export function drawHardships(draw: Draw, plan: Plan): Partial<Plan> {
  if (plan.faults.length === 0 || plan.isCalm || plan.isScripted) return {};
  const count = draw.pick([0, 0, 1, 2]);
  const links = drawFaults(draw, ['slow-link'], { count, untilMs: plan.workMs });
  const faults = [...plan.faults, ...links];
  if (draw.percent(50)) return { faults };
  return {
    faults,
    trailingBytes: plan.trailingBytes ?? draw.pick([0, 512, 8192]),
    compactBytes: plan.compactBytes ?? draw.pick([4096, 16_384, 65_536]),
    missedBytesMax: plan.missedBytesMax ?? draw.pick([0, 1_000_000]),
  };
}

/** Returns how the replicas of clients behave. */
export function drawReplicas(draw: Draw): NonNullable<Plan['replicas']> {
  return draw.pick(['staying', 'moving', 'replaced', 'displaced'] as const);
}

/** Returns the roles of a cluster that has only voters. */
export function voters(count: number): Role[] {
  return Array<Role>(count).fill('voter');
}

/** Returns faults that begin before `untilMs`, in the order of time. */
export function drawFaults(
  draw: Draw,
  kinds: readonly FaultKind[],
  { count, untilMs, longestMs = Infinity }: { count: number; untilMs: number; longestMs?: number },
): Fault[] {
  return Array.from({ length: count }, () => drawFault(draw, kinds, untilMs))
    .map((fault) => ({ ...fault, forMs: Math.min(fault.forMs, longestMs) }))
    .sort((a, b) => a.atMs - b.atMs);
}

/** Returns a fault at a fixed time. Its nodes are random unless they are given. */
export function faultAt(
  draw: Draw,
  kind: FaultKind,
  fixed: Pick<Fault, 'atMs' | 'forMs'> & Partial<Fault>,
): Fault {
  return { ...drawFault(draw, [kind], 0), ...fixed };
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
