import { readFileSync } from 'node:fs';

/** The unit of CPU times in /proc. */
const TICK_MS = 10;

/** Returns the CPU time of this process and of its children that have ended. Only Linux has it. */
export function cpuMsWithChildren(): number | null {
  if (process.platform !== 'linux') return null;
  const stat = readFileSync('/proc/self/stat', 'utf8');
  // These are utime, stime, cutime and cstime of proc_pid_stat(5).
  const ticks = stat.slice(stat.lastIndexOf(')')).split(' ').slice(12, 16);
  return ticks.reduce((sum, field) => sum + Number(field) * TICK_MS, 0);
}

/** Formats a duration, such as `4.0 s` or `4.0 s, 2.5 s of CPU`. */
export function describeTime(elapsedMs: number, cpuMs: number | null): string {
  const seconds = (ms: number): string => `${(ms / 1000).toFixed(1)} s`;
  return cpuMs === null ? seconds(elapsedMs) : `${seconds(elapsedMs)}, ${seconds(cpuMs)} of CPU`;
}
