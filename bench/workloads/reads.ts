import {
  type Operation,
  OVERLOAD_CLIENTS,
  type ReadForm,
  type ReadLevel,
  type Workload,
} from './workload.ts';

/** The lowest acceptable ratio of quorlite's throughput to rqlite's, by number of clients. */
const RATIO_MIN: Readonly<Record<number, number>> = { 1: 1.15, 64: 2.8 };
const LINEARIZABLE_RATIO_MIN: Readonly<Record<number, number>> = { 64: 9 };
const SCAN_RATIO_MIN = 4;

/**
 * Workloads that read one row by primary key. The consistency levels `none` and `weak` are measured
 * on the leader. `linearizable` is measured on a follower, where such reads are slowest.
 *
 * rqlite 8.26 treats `linearizable` as `weak`. For a fair comparison, the `linearizable` workloads
 * use rqlite's level `strong`, which does give linearizable reads.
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
    rqliteOperation: { kind: 'scan', level: 'none' },
    ratioMin: SCAN_RATIO_MIN,
    quick: true,
  },
];

function pointRead(level: ReadLevel, form: ReadForm, clients: number): Workload {
  const atLevel = (asked: ReadLevel): Operation => ({ kind: 'point-read', level: asked, form });
  const linearizable = level === 'linearizable';
  return {
    name: `read/${level}/${form}/${clients}`,
    role: linearizable ? 'follower' : 'leader',
    clients,
    operation: atLevel(level),
    rqliteOperation: atLevel(linearizable ? 'strong' : level),
    ratioMin: (linearizable ? LINEARIZABLE_RATIO_MIN : RATIO_MIN)[clients] ?? null,
    quick: form === 'text' && clients === 64,
  };
}
