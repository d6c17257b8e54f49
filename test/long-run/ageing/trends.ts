/**
 * Compares the last quarter of an ageing run with the second. The first one warms up. All quarters
 * have the same schedule, so a difference comes from age.
 */
import { median } from '../../../bench/statistics.ts';
import { BUSY_EVERY_MS_MAX, CONTROL_PLAN, MACHINE_IDS, VOLUME_PLANS } from './plan.ts';
import type { AgeingSample, Readings } from './recording.ts';

/** One quantity in the course of a run. */
export interface AgeingTrend {
  readonly name: string;
  /** The value in each of the four quarters, or null if that has no samples. */
  readonly values: readonly (number | null)[];
  /** The most that the last quarter may have. Null if a value for the comparison is missing. */
  readonly limit: number | null;
}

/** The samples of each quarter. */
export type Quarters = readonly (readonly AgeingSample[])[];

/** A value may grow by a `share` of itself, `plus` an amount. */
interface Tolerance {
  readonly share: number;
  readonly plus: number;
}

const MIB = 1024 * 1024;

/** The readings whose medians are compared. The first match counts. */
const LEVELS: readonly (readonly [RegExp, Tolerance])[] = [
  // Heaps and allocators grow in steps, and give memory back late.
  [/\.memoryMib$/, { share: 0.1, plus: 8 }],
  [/^metric\.nodejs_heap_size_used_bytes$/, { share: 0.1, plus: 8 * MIB }],
  // A busy log grows by 16 MiB between compactions, and a segment of the journal has that size.
  [/^metric\.quorlite_log_bytes$/, { share: 0.1, plus: 16 * MIB }],
  [/^journal\.diskMib$/, { share: 0.1, plus: 16 }],
  // Purges and expiry delete in batches: here, two large uploads.
  [/\.(?:disk|deleted)Mib$/, { share: 0.1, plus: 4 }],
  [/^history\.files$/, { share: 0.1, plus: 4 }],
  // Ten backups and 52 takeovers lie between the quarters. One leak for each should show.
  [/\.(?:files|descriptors|series)$/, { share: 0.02, plus: 4 }],
  // Worker threads start on demand.
  [/\.threads$/, { share: 0, plus: 4 }],
  [/\.(?:processes|mountPoints)$/, { share: 0, plus: 1 }],
];

/** The counters whose increase in a minute is compared. Shared cores change the cost of work. */
const RATES: readonly (readonly [string, Tolerance])[] = [
  ['node.cpuS', { share: 0.3, plus: 0.3 }],
  ['node.writtenMib', { share: 0.25, plus: 1 }],
];

/** The quantiles of latency that are compared. The slow writes depend most on other programs. */
const LATENCIES: readonly (readonly [number, Tolerance])[] = [
  [0.5, { share: 0.25, plus: 1 }],
  [0.95, { share: 1, plus: 5 }],
];

/** Returns all quantities that must not keep growing. */
export function trendsOf(quarters: Quarters): AgeingTrend[] {
  return [...MACHINE_IDS.flatMap((id) => machineTrends(quarters, id)), ...latencyTrends(quarters)];
}

/** Returns a quantile of the writes of some volumes, or null if there were none. */
export function latencyOf(
  samples: readonly AgeingSample[],
  volumes: readonly string[],
  quantile: number,
): number | null {
  const all = samples.flatMap(({ latenciesMs }) =>
    volumes.flatMap((one) => latenciesMs[one] ?? []),
  );
  return all.toSorted((a, b) => a - b)[Math.floor(all.length * quantile)] ?? null;
}

/** Returns the readings of a machine from the times when it was up. */
export function readingsOf(samples: readonly AgeingSample[], id: string): Readings[] {
  return samples.map(({ machines }) => machines[id]).filter((one) => one !== undefined);
}

function machineTrends(quarters: Quarters, id: string): AgeingTrend[] {
  const readings = quarters.map((samples) => readingsOf(samples, id));
  const names = new Set(readings.flat().flatMap((one) => Object.keys(one)));
  const levels = [...names].toSorted().flatMap((name) => {
    const tolerance = LEVELS.find(([pattern]) => pattern.test(name))?.[1];
    if (tolerance === undefined) return [];
    // A sample has no readings for a kind of process or file of which there is none.
    const values = readings.map((all) => median(all.map((one) => one[name] ?? 0)));
    return { name: `${id} ${name}`, values, limit: limitOf(values, tolerance) };
  });
  const rates = RATES.map(([name, tolerance]) => {
    const values = quarters.map((samples) => rateOf(samples, id, name));
    return { name: `${id} ${name} a minute`, values, limit: limitOf(values, tolerance) };
  });
  return [...levels, ...rates];
}

/** Returns the mean increase in a minute, without the intervals in which the node has restarted. */
function rateOf(samples: readonly AgeingSample[], id: string, name: string): number | null {
  let increase = 0;
  let seconds = 0;
  for (const [at, sample] of samples.entries()) {
    const former = samples[at - 1];
    const from = former?.machines[id]?.[name];
    const to = sample.machines[id]?.[name];
    if (former === undefined || from === undefined || to === undefined || to < from) continue;
    increase += to - from;
    seconds += sample.atS - former.atS;
  }
  return seconds === 0 ? null : (60 * increase) / seconds;
}

/** The limits move with the latency of the control, in both directions. */
function latencyTrends(quarters: Quarters): AgeingTrend[] {
  const groups = Map.groupBy(VOLUME_PLANS, ({ name, everyMs }) =>
    everyMs <= BUSY_EVERY_MS_MAX ? name : 'rare writers',
  );
  return LATENCIES.flatMap(([quantile, tolerance]) => {
    const valuesOf = (volumes: readonly string[]): (number | null)[] =>
      quarters.map((samples) => latencyOf(samples, volumes, quantile));
    const [, before = null, , after = null] = valuesOf([CONTROL_PLAN.name]);
    return [...groups].map(([group, plans]) => {
      const values = valuesOf(plans.map(({ name }) => name));
      const plain = limitOf(values, tolerance);
      const isKnown = plain !== null && before !== null && after !== null;
      const limit = isKnown ? (plain * after) / before : null;
      return { name: `${group} p${100 * quantile} ms`, values, limit };
    });
  });
}

function limitOf(
  [, second = null]: AgeingTrend['values'],
  { share, plus }: Tolerance,
): number | null {
  return second === null ? null : second * (1 + share) + plus;
}
