import { availableParallelism, cpus } from 'node:os';

import type { MachineCores } from '../service/tenures/start-turns.ts';

/** Returns the processors of this machine. */
export function machineCores(): MachineCores {
  return { count: availableParallelism(), busyMs };
}

function busyMs(): number {
  const cores = cpus();
  return cores.reduce((mean, { times }) => mean + (times.user + times.sys) / cores.length, 0);
}
