/**
 * Runs `work` and returns the CPU time that it used in user mode, in milliseconds. Tests use this
 * to detect quadratic algorithms. Unlike elapsed time, it excludes waiting for a busy machine.
 * Choose a limit that is at least ten times the usual result.
 */
export function cpuMsOf(work: () => void): number {
  const before = process.threadCpuUsage();
  work();
  return process.threadCpuUsage(before).user / 1000;
}
