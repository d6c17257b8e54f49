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

/** The names of the measurements that have clusters of their own. A quick run has none of them. */
const SEPARATE = ['start', 'network', 'cost', 'memory', 'large'] as const;

/** The workloads to measure. */
export interface Selection {
  readonly workloads: readonly Workload[];
  readonly failover: boolean;
  readonly separate: ReadonlySet<(typeof SEPARATE)[number]>;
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
    return { workloads, failover: true, separate: new Set(quick ? [] : SEPARATE) };
  }
  const begins = (row: string, name: string): boolean => `${row}/`.startsWith(`${name}/`);
  const rows = [...WORKLOADS.map((each) => each.name), FAILOVER, ...SEPARATE];
  for (const name of names) {
    if (rows.some((row) => begins(row, name))) continue;
    throw new Error(`No workload matches ${name}: choose from ${rows.join(', ')}`);
  }
  return {
    workloads: WORKLOADS.filter((each) => names.some((name) => begins(each.name, name))),
    failover: names.some((name) => begins(FAILOVER, name)),
    separate: new Set(SEPARATE.filter((name) => names.includes(name))),
  };
}
