/** Formats the results of bench/volume/chores.ts. Its ratios compare costs: below 1 is cheaper. */

import { must } from '../../../src/base/pure/assert.ts';
import { columnLines } from '../../../src/cli/output.ts';
import { median, ratioText } from '../../statistics.ts';
import { figureText } from '../files/results.ts';
import { ALL_CPU, type ChoreFigures, type ChoreSample } from './measure.ts';
import { type ChoreSource, FILE_ROW } from './rows.ts';

/** The rounds of one system at one size. Each has its samples by row. */
export interface ChoreSeries {
  readonly system: string;
  readonly source: ChoreSource;
  readonly rounds: ReadonlyMap<string, ChoreSample>[];
}

/** The row that adds up all rows of SQLite. */
export const SUM_ROW = 'sum';

const RATIOS = [
  ['strict', 'before'],
  ['fsync', 'before-fsync'],
  ['strict', 'local'],
  ['fsync', 'local'],
] as const;

/** Returns the sample of `SUM_ROW`. */
export function sumOf(samples: ReadonlyMap<string, ChoreSample>): ChoreSample {
  const costs: Record<string, number> = {};
  for (const [row, sample] of samples) {
    if (row === FILE_ROW) continue;
    for (const [title, value] of Object.entries(sample.costs))
      costs[title] = (costs[title] ?? 0) + value;
  }
  return { costs, growth: {}, peaks: {} };
}

/** Returns the main figures of one round. */
export function sampleText({ costs, growth }: ChoreSample): string {
  const times = ['s', ALL_CPU].map((title) => `${figureText(Number(costs[title]))} ${title}`);
  const grown = Object.values(growth).map(figureText).join(' ');
  return [...times, ...(grown === '' ? [] : [`growth ${grown} MB`])].join(', ');
}

/** Returns the table of a row at one size: the largest of the peaks, and otherwise medians. */
export function rowLines(row: string, series: readonly ChoreSeries[]): string[] {
  const { source } = must(series[0], () => 'There is no system');
  const systems = series.map(({ system }) => system);
  const pairs = RATIOS.filter((pair) => pair.every((system) => systems.includes(system)));
  const lines = [[`${row}, ${source.mb} MB`, ...systems, ...pairs.map((pair) => pair.join('/'))]];
  for (const [title, values] of figuresOf(series, row, 'costs')) {
    const of = (system: string): number[] => values[systems.indexOf(system)] ?? [];
    const ratios = pairs.map(([own, base]) => ratioText(quotients(of(own), of(base))));
    lines.push([title, ...values.map(median).map(figureText), ...ratios]);
  }
  for (const [node, values] of figuresOf(series, row, 'growth')) {
    const multiples = values.map((mbs) => mbs.map((mb) => (mb * 1e6) / source.bytes));
    lines.push([`peak growth MB, ${node}`, ...values.map(median).map(figureText)]);
    lines.push(['  times the size', ...multiples.map((own) => ratioText(own))]);
  }
  for (const [title, values] of figuresOf(series, row, 'peaks')) {
    const peaks = values.map((own) => (own.length === 0 ? null : Math.max(...own)));
    lines.push([title, ...peaks.map(figureText)]);
  }
  return columnLines(lines);
}

/** Returns a table of each row's CPU time per MB at a size, over that at the size `base`. */
export function scalingLines(
  rows: readonly string[],
  { series, base }: Record<'series' | 'base', readonly ChoreSeries[]>,
): string[] {
  const perMb = (one: ChoreSeries | undefined, row: string): number[] => {
    const { source, rounds } = must(one, () => 'A system lacks a size');
    return rounds.map((samples) => Number(samples.get(row)?.costs[ALL_CPU]) / source.mb);
  };
  const title = `CPU per MB, ${series[0]?.source.mb} over ${base[0]?.source.mb} MB`;
  const lines = rows.map((row) => [
    row,
    ...series.map((one, at) => ratioText(quotients(perMb(one, row), perMb(base[at], row)))),
  ]);
  return columnLines([[title, ...series.map(({ system }) => system)], ...lines]);
}

/** Returns the values of each figure, by system and then by round. */
function figuresOf(
  series: readonly ChoreSeries[],
  row: string,
  kind: keyof ChoreSample,
): [title: string, values: number[][]][] {
  const all: ChoreFigures[][] = series.map(({ rounds }) =>
    rounds.map((samples) => must(samples.get(row), () => `A round lacks ${row}`)[kind]),
  );
  const titles = new Set(all.flat().flatMap((figures) => Object.keys(figures)));
  return [...titles].map((title) => [
    title,
    all.map((rounds) => rounds.flatMap((figures) => figures[title] ?? [])),
  ]);
}

function quotients(values: readonly number[], bases: readonly number[]): number[] {
  return values.map((value, round) => value / Number(bases[round])).filter(Number.isFinite);
}
