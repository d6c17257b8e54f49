import { readFileSync } from 'node:fs';

/** /proc counts CPU time in hundredths of a second (USER_HZ), whatever the kernel's tick rate. */
const MICROSECONDS_PER_TICK = 10_000;
/**
 * The index of `utime` in /proc/PID/stat, counted from the field after the process name. See
 * proc_pid_stat(5).
 */
const USER_FIELD = 11;
/** The index of `stime`, the field that follows `utime`. */
const SYSTEM_FIELD = 12;

/** Returns the CPU time used by all threads of a process, or null if /proc cannot be read. */
export function readCpuMicroseconds(pid: number): number | null {
  let text: string;
  try {
    text = readFileSync(`/proc/${pid}/stat`, 'latin1');
  } catch {
    // This is not Linux, or the process has exited. The result table shows null as a dash.
    return null;
  }
  return parseCpuMicroseconds(text);
}

/** Returns user plus system time from the content of /proc/PID/stat, or null if malformed. */
export function parseCpuMicroseconds(stat: string): number | null {
  // The process name is in parentheses and may itself contain spaces and parentheses.
  const fields = stat.slice(stat.lastIndexOf(')') + 2).split(' ');
  const ticks = Number(fields[USER_FIELD]) + Number(fields[SYSTEM_FIELD]);
  return Number.isNaN(ticks) ? null : ticks * MICROSECONDS_PER_TICK;
}
