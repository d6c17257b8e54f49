import { INSERTS, TRANSACTIONS } from './inserts.ts';
import { POINT_READS, SCANS } from './reads.ts';
import type { Workload } from './workload.ts';

/** All workloads except failover, in the order of the result table. */
export const WORKLOADS: readonly Workload[] = [
  ...INSERTS,
  ...TRANSACTIONS,
  ...POINT_READS,
  ...SCANS,
];

/** The name that selects the failover measurement. */
export const FAILOVER = 'failover';

/** The names that select the measurements of memory, and of the large tables. */
const MEMORY = 'memory';
const LARGE = 'large';

/** The workloads to measure. */
export interface Selection {
  readonly workloads: readonly Workload[];
  readonly failover: boolean;
  readonly memory: boolean;
  readonly large: boolean;
}

/**
 * Selects the workloads that start with one of `names`, such as `insert` or `read/none/text/64`. If
 * `names` is empty, selects all workloads, or the quick subset if `quick` is set.
 *
 * @throws {Error} if a name matches no workload
 */
export function selectRows(names: readonly string[], quick: boolean): Selection {
  if (names.length === 0) {
    const workloads = WORKLOADS.filter((each) => each.quick || !quick);
    return { workloads, failover: true, memory: !quick, large: !quick };
  }
  const begins = (row: string, name: string): boolean => `${row}/`.startsWith(`${name}/`);
  const rows = [...WORKLOADS.map((each) => each.name), FAILOVER, MEMORY, LARGE];
  for (const name of names) {
    if (rows.some((row) => begins(row, name))) continue;
    throw new Error(`No workload matches ${name}: choose from ${rows.join(', ')}`);
  }
  return {
    workloads: WORKLOADS.filter((each) => names.some((name) => begins(each.name, name))),
    failover: names.some((name) => begins(FAILOVER, name)),
    memory: names.includes(MEMORY),
    large: names.includes(LARGE),
  };
}
