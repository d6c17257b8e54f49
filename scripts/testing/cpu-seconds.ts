/** The stored CPU time of each long test file. `npm test -- --record` measures it. */

import { readFileSync, writeFileSync } from 'node:fs';

import { listTests } from './tiers.ts';

/** Seconds of CPU, by the path of a test file. */
export type CpuSeconds = ReadonlyMap<string, number>;

const FILE = new URL('./cpu-seconds.json', import.meta.url);

/** A file without a stored time is quick or new, and counts as this short. */
const UNMEASURED_SECONDS = 1;

/** Reads the stored times. */
export function readCpuSeconds(): CpuSeconds {
  const stored = JSON.parse(readFileSync(FILE, 'utf8')) as Record<string, number>;
  return new Map(Object.entries(stored));
}

/** Stores the measured times of long files, and forgets the files that are gone. */
export function recordCpuSeconds(measured: CpuSeconds): void {
  const all = new Map([...readCpuSeconds(), ...measured]);
  const entries = listTests('')
    .filter(({ path, tier }) => tier === 'long' && all.has(path))
    .map(({ path }) => [path, Math.ceil(secondsOf([path], all))]);
  writeFileSync(FILE, `${JSON.stringify(Object.fromEntries(entries), null, 2)}\n`);
}

/** Returns the expected CPU time of some files together. */
export function secondsOf(files: readonly string[], times: CpuSeconds): number {
  return files.reduce((sum, file) => sum + (times.get(file) ?? UNMEASURED_SECONDS), 0);
}

/** Sorts files so that the slowest comes first. */
export function slowestFirst(files: readonly string[], times: CpuSeconds): string[] {
  return files.toSorted((a, b) => secondsOf([b], times) - secondsOf([a], times));
}

/** Divides files into `count` shares of about equal CPU time. */
export function divideByTime(
  files: readonly string[],
  count: number,
  times: CpuSeconds,
): string[][] {
  const shares = Array.from({ length: count }, (): string[] => []);
  for (const file of slowestFirst(files, times)) {
    const lightest = shares.reduce((a, b) => (secondsOf(b, times) < secondsOf(a, times) ? b : a));
    lightest.push(file);
  }
  return shares;
}
