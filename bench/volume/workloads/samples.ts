/** Measures the rounds of a row, and formats their medians. */

import { columnLines } from '../../../src/cli/output.ts';
import { median, ratioText } from '../../statistics.ts';
import { figureText } from '../files/results.ts';
import { sum } from '../processes.ts';
import type { WorkSystem } from './systems.ts';
import type { WorkRow } from './work.ts';

/** One round of a row on one system. */
export interface WorkSample {
  readonly rate: number;
  readonly locked: number | undefined;
  /** For each operation, by unit. */
  readonly costs: Readonly<Record<string, number>>;
}

/** The rounds of a row, by the name of their system. */
export type RowSamples = ReadonlyMap<string, readonly WorkSample[]>;

/** Each is the rate of the first system over that of the second. */
const RATIOS = [
  ['strict', 'before'],
  ['fsync', 'before'],
  ['fsync', 'before-fsync'],
  ['strict', 'local'],
  ['fsync', 'local'],
] as const;

/** Runs and checks one round. */
export async function sampleWork(
  system: WorkSystem,
  row: WorkRow,
  ms: number,
): Promise<WorkSample> {
  await row.before?.();
  const before = system.costs?.() ?? {};
  const done = await row.run(ms);
  const costs: Record<string, number> = {};
  for (const [unit, after] of Object.entries(system.costs?.() ?? {}))
    costs[unit] = (after - Number(before[unit])) / done.count;
  await row.check?.();
  return { rate: (1000 * done.count) / done.ms, locked: done.locked, costs };
}

/** Returns the rate of each round, the errors of all, and the median costs of an operation. */
export function roundsText(samples: readonly WorkSample[]): string {
  const parts = [`${samples.map(({ rate }) => figureText(rate)).join(' ')} /s`];
  const locked = samples.flatMap((sample) => sample.locked ?? []);
  if (locked.length > 0) parts.push(`${sum(locked)} locked`);
  for (const unit of Object.keys(samples[0]?.costs ?? {}))
    parts.push(`${figureText(median(samples.map(({ costs }) => Number(costs[unit]))))} ${unit}`);
  return parts.join(', ');
}

/** Returns a table of the median rates, and the medians of the rounds' ratios. */
export function rateLines(
  systems: readonly string[],
  rows: ReadonlyMap<string, RowSamples>,
): string[] {
  const ratios = RATIOS.filter((pair) => pair.every((name) => systems.includes(name)));
  const lines = [...rows].map(([row, samples]) => {
    const ratesOf = (name: string): number[] => samples.get(name)?.map(({ rate }) => rate) ?? [];
    const quotients = ratios.map(([own, base]) =>
      ratioText(ratesOf(own).map((rate, round) => rate / Number(ratesOf(base)[round]))),
    );
    return [row, ...systems.map(ratesOf).map(median).map(figureText), ...quotients];
  });
  return columnLines([
    ['per second', ...systems, ...ratios.map((pair) => pair.join('/'))],
    ...lines,
  ]);
}
