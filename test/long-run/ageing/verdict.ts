import { median } from '../../../bench/statistics.ts';
import { table } from '../summary.ts';
import {
  CONTROL_PLAN,
  MACHINE_IDS,
  sampleSecondsOf,
  STEADY_MACHINE,
  VOLUME_PLANS,
} from './plan.ts';
import type { AgeingEvent, AgeingRecord, AgeingSample, Readings } from './recording.ts';
import { type AgeingTrend, latencyOf, type Quarters, readingsOf, trendsOf } from './trends.ts';

/** The result of an ageing run. It has passed if there is no failure. */
export interface AgeingVerdict {
  readonly failures: readonly string[];
  /** Plain text, whose last lines say whether the run has passed. */
  readonly summary: string;
}

/** The schedule keeps a machine down for a sixth of the time at most. */
const SAMPLED_SHARE_MIN = 0.7;
/** Further errors and losses are only counted. */
const EVENTS_SHOWN_MAX = 5;

/** The rows of the table of needs. Each adds up the readings that match. */
const NEEDS = {
  'memory of the node, MiB': /^node\.memoryMib$/,
  'memory of the mounts, MiB': /^mounts\.memoryMib$/,
  'memory of the mount commands, MiB': /^commands\.memoryMib$/,
  'memory of all processes, MiB': /\.memoryMib$/,
  'descriptors of the node': /^node\.descriptors$/,
  'descriptors of all processes': /\.descriptors$/,
  'threads of all processes': /\.threads$/,
  'databases and blobs, MiB': /^(?:databases|blobs)\.diskMib$/,
  'journal, MiB': /^journal\.diskMib$/,
  'history, MiB': /^history\.diskMib$/,
  'all disk space, MiB': /\.(?:disk|deleted)Mib$/,
};

/** Judges a run by its files. One that has not ended fails, but has a summary. */
export function judgeAgeing({ samples, events }: AgeingRecord): AgeingVerdict {
  const begin = events.find((event) => event.kind === 'begin');
  if (begin === undefined) throw new Error('the cluster has not started. See its events.log');
  const quarterS = begin.durationS / 4;
  const quarters = [0, 1, 2, 3].map((quarter) =>
    samples.filter(({ atS }) => Math.floor(atS / quarterS) === quarter),
  );
  const trends = trendsOf(quarters);
  const hasEnded = events.some(({ kind }) => kind === 'end');
  const failures = [
    ...failedEvents(events, 'loss'),
    ...failedEvents(events, 'error'),
    ...(hasEnded ? gapsOf(quarters, quarterS) : ['it has not ended']),
    ...trends.filter(({ values }) => hasEnded || values[3] !== null).flatMap(growthOf),
  ];
  const checks = events.filter(({ kind }) => kind === 'verified').length;
  const summary = [
    `${VOLUME_PLANS.length} volumes, ${samples.length} samples, ${checks} checks of their records`,
    trendTable([...trends, ...surroundingsOf(quarters)]),
    needsTable(quarters.slice(1).flat()),
    failures.length === 0 ? 'PASSED' : failures.map((reason) => `FAILED: ${reason}`).join('\n'),
  ];
  return { failures, summary: summary.join('\n\n') };
}

function failedEvents(events: readonly AgeingEvent[], kind: 'loss' | 'error'): string[] {
  const texts = events.flatMap((event) => (event.kind === kind ? event.text : []));
  const shown = texts.slice(0, EVENTS_SHOWN_MAX);
  return shown.map((text, at) => `${kind} ${at + 1} of ${texts.length}: ${text}`);
}

function gapsOf(quarters: Quarters, quarterS: number): string[] {
  return quarters.flatMap((samples, at) =>
    MACHINE_IDS.flatMap((id) => {
      const { length } = readingsOf(samples, id).filter((one) => 'node.memoryMib' in one);
      const isEnough = length >= (SAMPLED_SHARE_MIN * quarterS) / sampleSecondsOf(4 * quarterS);
      return isEnough ? [] : `${id} has only ${length} samples in quarter ${at + 1}`;
    }),
  );
}

function growthOf({ name, values, limit }: AgeingTrend): string[] {
  const last = values[3] ?? null;
  if (last === null || limit === null) return [`${name} cannot be compared`];
  if (last <= limit) return [];
  return [`${name} grows: ${values.slice(1).map(figureOf).join(', ')} (limit ${figureOf(limit)})`];
}

/** These rows show whether other programs have disturbed the run. */
function surroundingsOf(quarters: Quarters): AgeingTrend[] {
  const control = [0.5, 0.95].map((quantile) => ({
    name: `control p${100 * quantile} ms`,
    values: quarters.map((samples) => latencyOf(samples, [CONTROL_PLAN.name], quantile)),
    limit: null,
  }));
  const loads = quarters.map((samples) => median(samples.map(({ load }) => load)));
  return [...control, { name: 'load average', values: loads, limit: null }];
}

function trendTable(trends: readonly AgeingTrend[]): string {
  return table([
    ['quarter', 'first', 'second', 'third', 'last', 'limit'],
    ...trends.map(({ name, values, limit }) => [name, ...[...values, limit].map(figureOf)]),
  ]);
}

/** Returns the steady machine's medians with its own volumes and with all, and its peaks. */
function needsTable(samples: readonly AgeingSample[]): string {
  const all = readingsOf(samples, STEADY_MACHINE);
  const own = VOLUME_PLANS.filter(({ home }) => home === STEADY_MACHINE);
  const counts = [own.length, VOLUME_PLANS.length];
  const rows = Object.entries(NEEDS).map(([title, pattern]) => {
    const totalOf = (readings: Readings): number =>
      Object.entries(readings).reduce(
        (sum, [name, one]) => (pattern.test(name) ? sum + one : sum),
        0,
      );
    const medians = counts.map((count) =>
      median(all.filter((one) => one['commands.processes'] === count).map(totalOf)),
    );
    const peak = all.reduce((most, one) => Math.max(most, totalOf(one)), 0);
    return [title, ...[...medians, peak].map(figureOf)];
  });
  const heads = counts.map((count) => `holds ${count}`);
  return table([[`${STEADY_MACHINE} after the first quarter`, ...heads, 'peak'], ...rows]);
}

function figureOf(value: number | null): string {
  return value?.toFixed(1) ?? '-';
}
