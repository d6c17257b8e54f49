import { formatMs, formatNumber, formatRate, formatTable } from '../src/cli/bench/table.ts';
import type { Failovers } from './failover.ts';
import type { LoadResult } from './load/job.ts';
import type { PlainSamples } from './plain.ts';
import type { RowSamples } from './rounds.ts';
import { median, medianOf, medianRatio, ratioText } from './statistics.ts';
import { rowsPerRequest } from './workloads/workload.ts';

/** The results of one benchmark stage, printed as one table. */
export interface Stage {
  /** The name of this checkout's cluster. */
  readonly ours: string;
  /** The names of the systems to compare it with. */
  readonly rivals: readonly string[];
  /** How the stage differs from the first, as the heading of its table. Empty for the first. */
  readonly condition: string;
  readonly rows: readonly RowSamples[];
}

/** Ratios between this and 1 are noise. */
const RATIO_MIN = 0.9;

/** The medians over all rounds for one cluster and workload. */
export interface Medians {
  /** Throughput in rows (not requests) per second. */
  readonly perSecond: number | null;
  readonly p50Ms: number | null;
  readonly p99Ms: number | null;
  readonly p999Ms: number | null;
  /**
   * CPU time per request on each node. The leader is first, then the follower that clients use,
   * then the other followers.
   */
  readonly cpuMicroseconds: readonly (number | null)[];
  readonly loadMicroseconds: number | null;
  /** The variation between rounds: (highest - lowest throughput) / median throughput. */
  readonly spread: number | null;
}

/** Returns one cluster's medians for a workload. */
export function mediansOf(row: RowSamples, cluster: string): Medians {
  const results = resultsOf(row, cluster);
  const rates = results.map((result) => perSecond(row, result));
  const middle = median(rates);
  const nodes = results[0]?.cpuMicroseconds.length ?? 0;
  return {
    perSecond: middle,
    p50Ms: medianOf(results, ({ p50Ms }) => p50Ms),
    p99Ms: medianOf(results, ({ p99Ms }) => p99Ms),
    p999Ms: medianOf(results, ({ p999Ms }) => p999Ms),
    cpuMicroseconds: Array.from({ length: nodes }, (_, node) =>
      medianOf(results, ({ cpuMicroseconds }) => cpuMicroseconds[node]),
    ),
    loadMicroseconds: medianOf(results, ({ loadMicroseconds }) => loadMicroseconds),
    spread: middle === null ? null : (Math.max(...rates) - Math.min(...rates)) / middle,
  };
}

/** Returns our throughput divided by the other cluster's, or null if there are too few rounds. */
export function ratioOf(row: RowSamples, ours: string, rival: string): number | null {
  return medianRatio(roundRatios(row, [ours, rival], (result) => perSecond(row, result)));
}

/** Returns the names of the workloads in which this checkout is clearly slower than `rival`. */
export function slowerRows({ ours, rows }: Stage, rival: string): readonly string[] {
  return rows
    .filter((row) => (ratioOf(row, ours, rival) ?? 1) < RATIO_MIN)
    .map(({ workload }) => workload.name);
}

/** Formats this checkout's results as a table, with the rate of each rival and the ratio to it. */
export function formatRows({ ours, rivals, rows }: Stage): string {
  const head = ['row', `${ours} rows/s`, 'p50 ms', 'p99 ms', 'p99.9 ms', 'CPU us', 'load us'];
  const lines = rows.map((row) => {
    const medians = mediansOf(row, ours);
    return [
      row.workload.name,
      formatRate(medians.perSecond),
      ...costCells(medians),
      formatNumber(medians.loadMicroseconds, 0),
      ...rivals.flatMap((rival) => [
        formatRate(mediansOf(row, rival).perSecond),
        ratioText(roundRatios(row, [ours, rival], (result) => perSecond(row, result))),
      ]),
    ];
  });
  return formatTable([...head, ...rivals.flatMap((name) => [`${name} rows/s`, 'ratio'])], lines);
}

/** Formats the latencies and CPU times of the rivals, and our nodes' CPU time over theirs. */
export function formatRivals({ ours, rivals, rows }: Stage): string {
  const head = ['p99 ms', 'p99.9 ms', 'CPU us', 'our CPU ratio'];
  return formatTable(
    ['row', ...rivals.flatMap((name) => [`${name} p50 ms`, ...head])],
    rows.map((row) => [
      row.workload.name,
      ...rivals.flatMap((rival) => [
        ...costCells(mediansOf(row, rival)),
        ratioText(roundRatios(row, [ours, rival], cpuOfNodes)),
      ]),
    ]),
  );
}

/** Returns one line of text for each failed sample. */
export function problemsOf(rows: readonly RowSamples[]): readonly string[] {
  return rows.flatMap(({ workload, samples }) =>
    samples
      .filter(({ problem }) => problem !== null)
      .map(({ cluster, round, problem }) => {
        const place = `${workload.name}, ${cluster}, round ${round + 1}`;
        return `${place} failed: ${String(problem)}`;
      }),
  );
}

/** Formats the results of plain SQLite as a table. */
export function formatPlain(samples: readonly PlainSamples[]): string {
  const head = ['operation', 'rows/s', 'p50 us', 'p99 us', 'CPU us'];
  const lines = samples.map(({ name, operation, results }) => {
    const rows = rowsPerRequest(operation);
    const rate = medianOf(results, ({ calls, elapsedMs }) => (calls * rows * 1e3) / elapsedMs);
    return [
      name,
      formatRate(rate),
      formatNumber(inMicroseconds(medianOf(results, ({ p50Ms }) => p50Ms)), 1),
      formatNumber(inMicroseconds(medianOf(results, ({ p99Ms }) => p99Ms)), 1),
      formatNumber(
        medianOf(results, ({ cpuMicroseconds }) => cpuMicroseconds),
        1,
      ),
    ];
  });
  return formatTable(head, lines);
}

/** Formats a table of failover times, from killing the leader to the next acknowledged write. */
export function formatFailovers(failovers: ReadonlyMap<string, Failovers>): string {
  const head = ['kill -9 of the leader', 'kills', 'median ms', 'max ms', 'lost'];
  const lines = [...failovers].map(([name, { outagesMs, lost }]) => [
    name,
    String(outagesMs.length),
    formatNumber(median(outagesMs), 0),
    formatNumber(Math.max(...outagesMs), 0),
    String(lost.length),
  ]);
  return formatTable(head, lines);
}

/** Returns, for each round, a figure of the first cluster divided by that of the second. */
function roundRatios(
  { samples }: RowSamples,
  clusters: readonly [string, string],
  read: (result: LoadResult) => number | null,
): (number | null)[] {
  return [...Map.groupBy(samples, ({ round }) => round).values()].map((round) => {
    const [our = null, their = null] = clusters.map((name) => {
      const result = round.find(({ cluster }) => cluster === name)?.result;
      return result ? read(result) : null;
    });
    return our === null || their === null ? null : our / their;
  });
}

function cpuOfNodes({ cpuMicroseconds }: LoadResult): number | null {
  const known = cpuMicroseconds.filter((value) => value !== null);
  if (known.length === 0 || known.length < cpuMicroseconds.length) return null;
  return known.reduce((total, value) => total + value);
}

function costCells({ p50Ms, p99Ms, p999Ms, cpuMicroseconds }: Medians): readonly string[] {
  const cpu = cpuMicroseconds.map((value) => formatNumber(value, 0)).join(' + ');
  return [formatMs(p50Ms), formatMs(p99Ms), formatMs(p999Ms), cpu === '' ? '-' : cpu];
}

function resultsOf({ samples }: RowSamples, cluster: string): readonly LoadResult[] {
  return samples
    .filter((sample) => sample.cluster === cluster)
    .map(({ result }) => result)
    .filter((result) => result !== null);
}

function perSecond({ workload }: RowSamples, { answers, elapsedMs }: LoadResult): number {
  return (answers * rowsPerRequest(workload.operation) * 1e3) / elapsedMs;
}

function inMicroseconds(valueMs: number | null): number | null {
  return valueMs === null ? null : valueMs * 1e3;
}
