/** Compares the CPU times of a run with the stored ones, so that a cost cannot grow unseen. */

import { must } from '../../src/base/pure/assert.ts';
import type { CpuSeconds } from './cpu-seconds.ts';

/** Fewer files say nothing about the speed of a machine, because they may all have changed. */
const COMPARED_FILES_MIN = 10;

/** A shorter time is mostly the start of a process, and its rounding. */
const COMPARED_SECONDS_MIN = 5;

/** Two runs of a file differ by up to a half, and an election more or less adds seconds. */
const GROWTH_FACTOR_MAX = 2;
const GROWTH_SECONDS_MAX = 15;

/**
 * Returns the measured times as the machine of the stored times would have them. The median of the
 * files' ratios says how much slower this machine is.
 */
export function inStoredSeconds(measured: CpuSeconds, stored: CpuSeconds): CpuSeconds {
  const ratios: number[] = [];
  for (const [file, seconds] of measured) {
    const before = stored.get(file);
    if (before !== undefined && before >= COMPARED_SECONDS_MIN) ratios.push(seconds / before);
  }
  if (ratios.length < COMPARED_FILES_MIN) return measured;
  const median = must(ratios.toSorted((a, b) => a - b)[ratios.length >> 1], () => 'No ratio');
  return new Map([...measured].map(([file, seconds]) => [file, seconds / median]));
}

/** Returns a line for each file that costs far more than its stored time. */
export function describeGrowth(costs: CpuSeconds, stored: CpuSeconds): string[] {
  return [...costs].flatMap(([file, seconds]) => {
    const before = stored.get(file);
    if (before === undefined || seconds <= GROWTH_FACTOR_MAX * before + GROWTH_SECONDS_MAX)
      return [];
    const growth = `${file} has grown from ${before} to ${Math.round(seconds)} s of CPU.`;
    return `${growth} Make it cheaper, or run: npm test -- --record ${file}`;
  });
}

/** Returns a line with the CPU minutes of each folder, and their sum. */
export function describeCosts(measured: CpuSeconds): string {
  const folders = Map.groupBy(measured, ([file]) => folderOf(file));
  const minutesOf = (times: Iterable<readonly [string, number]>): string =>
    ([...times].reduce((sum, [, seconds]) => sum + seconds, 0) / 60).toFixed(1);
  const parts = [...folders].map(([folder, times]) => `${folder} ${minutesOf(times)}`);
  return `ℹ ${minutesOf(measured)} CPU minutes in files that passed: ${parts.sort().join(', ')}`;
}

/** Returns a folder of `test` or `sim`, or else the top folder. */
function folderOf(path: string): string {
  return path.split('/', /^(?:test|sim)\//.test(path) ? 2 : 1).join('/');
}
