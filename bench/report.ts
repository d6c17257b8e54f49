import { formatMs, formatNumber, formatRate, formatTable } from '../src/cli/bench/table.ts';
import type { Failovers } from './failover.ts';
import type { LoadResult } from './load/job.ts';
import type { PlainSamples } from './plain.ts';
import type { RowSamples } from './rounds.ts';
import { median, medianOf } from './statistics.ts';
import { rowsPerRequest } from './workloads/workload.ts';

/** The names of the two clusters that a table compares. `rival` is null if there is only one. */
export interface Pair {
  readonly ours: string;
  readonly rival: string | null;
}

/** Whether a workload met its throughput target. */
export type Verdict = 'pass' | 'FAIL' | '';

/** The medians over all rounds for one cluster and workload. */
export interface Medians {
  /** Throughput in rows (not requests) per second. */
  readonly perSecond: number | null;
  readonly p50Ms: number | null;
  readonly p99Ms: number | null;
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
    cpuMicroseconds: Array.from({ length: nodes }, (_, node) =>
      medianOf(results, ({ cpuMicroseconds }) => cpuMicroseconds[node]),
    ),
    loadMicroseconds: medianOf(results, ({ loadMicroseconds }) => loadMicroseconds),
    spread: middle === null ? null : (Math.max(...rates) - Math.min(...rates)) / middle,
  };
}

/** Returns our throughput divided by the other cluster's, as the median over all rounds. */
export function ratioOf(row: RowSamples, { ours, rival }: Pair): number | null {
  const rate = (round: number, cluster: string | null): number | null => {
    const sample = row.samples.find((each) => each.round === round && each.cluster === cluster);
    return sample?.result ? perSecond(row, sample.result) : null;
  };
  const rounds = [...new Set(row.samples.map(({ round }) => round))];
  return medianOf(rounds, (round) => {
    const [our, their] = [rate(round, ours), rate(round, rival)];
    return our === null || their === null ? null : our / their;
  });
}

/**
 * Returns whether a workload met its target, which is a minimum ratio between the throughputs of
 * two clusters. Returns '' if there is no target, or if the ratio was not measured.
 */
export function verdictOf(row: RowSamples, pair: Pair): Verdict {
  const ratio = ratioOf(row, pair);
  const { ratioMin } = row.workload;
  if (ratio === null || ratioMin === null) return '';
  return ratio >= ratioMin ? 'pass' : 'FAIL';
}

/**
 * Formats the benchmark results as a table, followed by the errors of any failed runs. If `wanted`
 * is true, the table also shows each workload's throughput target.
 */
export function formatRows(rows: readonly RowSamples[], pair: Pair, wanted: boolean): string {
  const compared = pair.rival !== null;
  const head = ['row', ...clusterHead(pair.ours), 'load us'];
  if (pair.rival !== null) head.push(...clusterHead(pair.rival), 'ratio');
  if (compared && wanted) head.push('wanted', '');
  const lines = rows.map((row) => {
    const ours = mediansOf(row, pair.ours);
    const cells = [row.workload.name, ...clusterCells(ours)];
    cells.push(formatNumber(ours.loadMicroseconds, 0));
    if (pair.rival !== null) cells.push(...clusterCells(mediansOf(row, pair.rival)));
    if (compared) cells.push(formatNumber(ratioOf(row, pair), 2));
    if (compared && wanted) cells.push(wantedCell(row), verdictOf(row, pair));
    return cells;
  });
  return [formatTable(head, lines), ...problemsOf(rows)].join('\n');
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

function clusterHead(name: string): readonly string[] {
  return [`${name} rows/s`, 'p50 ms', 'p99 ms', 'CPU us'];
}

function clusterCells(medians: Medians): readonly string[] {
  const cpu = medians.cpuMicroseconds.map((value) => formatNumber(value, 0)).join(' + ');
  return [
    formatRate(medians.perSecond),
    formatMs(medians.p50Ms),
    formatMs(medians.p99Ms),
    cpu === '' ? '-' : cpu,
  ];
}

function wantedCell({ workload }: RowSamples): string {
  return workload.ratioMin === null ? '' : workload.ratioMin.toFixed(1);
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
