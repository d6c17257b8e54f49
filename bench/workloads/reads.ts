import { OVERLOAD_CLIENTS, type ReadForm, type ReadLevel, type Workload } from './workload.ts';

/**
 * Workloads that read one row by primary key. The consistency levels `none` and `weak` are measured
 * on the leader. `linearizable` is measured on a follower, where such reads are slowest.
 */
export const POINT_READS: readonly Workload[] = (['none', 'weak', 'linearizable'] as const).flatMap(
  (level) =>
    (['text', 'bound'] as const).flatMap((form) =>
      [1, 64, ...(form === 'bound' ? [OVERLOAD_CLIENTS] : [])].map((clients) =>
        pointRead(level, form, clients),
      ),
    ),
);

/** Queries that return 1,000 rows each. */
export const SCANS: readonly Workload[] = [
  {
    name: 'scan/4',
    role: 'leader',
    clients: 4,
    operation: { kind: 'scan', level: 'none' },
    quick: true,
  },
];

function pointRead(level: ReadLevel, form: ReadForm, clients: number): Workload {
  return {
    name: `read/${level}/${form}/${clients}`,
    role: level === 'linearizable' ? 'follower' : 'leader',
    clients,
    operation: { kind: 'point-read', level, form },
    quick: form === 'text' && clients === 64,
  };
}
