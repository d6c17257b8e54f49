/**
 * Runs `work` and returns the CPU time that it used in user mode, in milliseconds. Tests use this
 * to detect quadratic algorithms. Unlike elapsed time, it excludes waiting for a busy machine.
 * A test that checks the result should allow at least ten times the usual value.
 */
export function cpuMsOf(work: () => void): number {
  const before = process.threadCpuUsage();
  work();
  return process.threadCpuUsage(before).user / 1000;
}
