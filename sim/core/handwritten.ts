import type { Fault, Plan, Setup } from './plan.ts';

/** The default setup: three healthy nodes under steady load. Tests override what they need. */
const DEFAULT_SETUP: Setup = {
  nodes: 3,
  spares: 0,
  groups: 1,
  machine: 'model',
  safetyMs: 8000,
  livenessMs: 8000,
  clients: 3,
  thinkMs: 50,
  keys: 3,
  electionTimeoutMs: 500,
  heartbeatIntervalMs: 50,
  executeMs: 0,
  machineMs: 0.5,
  longPercent: 5,
  appendBytesMax: 1_048_576,
  uncommittedBytesMax: 67_108_864,
  compactBytes: 1_000_000,
  trailingBytes: 0,
  segmentBytes: 16_384,
  snapshotPieceBytes: 1_048_576,
  sync: 'adaptive',
  syncMs: 1,
  delayMsMin: 0.5,
  delayMsMean: 1,
  leases: false,
};

/** Builds a plan with explicit faults. The seed decides only details such as timing. */
export function planOf(
  seed: number,
  setup: Partial<Setup>,
  faults: readonly Fault[] | ((at: number) => readonly Fault[]),
): Plan {
  const whole = { ...DEFAULT_SETUP, ...setup };
  const drawn = typeof faults === 'function' ? every(whole.safetyMs, faults) : faults;
  return { seed, setup: whole, faults: drawn.toSorted((left, right) => left.at - right.at) };
}

/**
 * Calls `faults` for each simulated second and collects the results. Skips the first two seconds,
 * in which the cluster is still forming.
 */
function every(safetyMs: number, faults: (at: number) => readonly Fault[]): Fault[] {
  const all: Fault[] = [];
  for (let at = 2000; at < safetyMs; at += 1000) all.push(...faults(at));
  return all.filter(({ at }) => at < safetyMs);
}
