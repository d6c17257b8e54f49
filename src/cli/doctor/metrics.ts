/** Reads a node's `/metrics`. A check can read only metrics whose absence is reported. */

import type { MetricName } from '../../server/metrics/table.ts';
import { type Finding, judge } from './finding.ts';
import type { Observation } from './observe.ts';

type Unprefixed<Name> = Name extends `quorlite_${infer Rest}` ? Rest : never;

const CHECKED = [
  'certificate_expiry_timestamp_seconds',
  'chain_members_missing',
  'clock_offset_seconds',
  'clock_steps_back_total',
  'cluster_secrets',
  'database_copy_missing',
  'disk_free_bytes',
  'disk_low',
  'disk_sick',
  'disk_wait_seconds',
  'identity_problem',
  'journal_sync_duration_seconds',
  'members',
  'members_connected',
  'placement_databases',
  'placement_lacking',
  'placement_remaining',
  'placement_stuck',
  'raft_has_leader',
  'raft_role',
  'raft_term',
  'replication_lag_entries',
] as const;

const OF_VOLUMES = [
  'volume_claim_info',
  'volume_holder_lost',
  'volume_tied_to_host',
  'volume_mounted',
  'volume_limit',
  'volume_room_bytes',
  'volume_lost_blobs',
  'volume_blob_repairs_total',
  'volume_used',
] as const;

/** Release 0.6 lacks these, which is no problem of a cluster that is being upgraded. */
type Recent = 'processor_starved' | 'volume_commands';

type Checked<Kind> = ((typeof CHECKED | typeof OF_VOLUMES)[number] | Recent) &
  Unprefixed<MetricName<Kind>>;

/** A series that a check may read, without `quorlite_`. */
export type CheckedSeries =
  | Checked<'counter' | 'gauge'>
  | `${Checked<'histogram'>}_${'count' | 'sum'}`;

/** One value of a metric. `database` is the label of that name, or empty if there is none. */
export interface Sample {
  readonly database: string;
  readonly labels: Readonly<Record<string, string>>;
  readonly value: number;
}

/** Extracts the samples of the metric `quorlite_<name>` from Prometheus text. */
export function samplesOf(metrics: string, name: CheckedSeries): readonly Sample[] {
  const pattern = new RegExp(`^quorlite_${name}(?:\\{(.*)\\})? (\\S+)$`, 'gm');
  return [...metrics.matchAll(pattern)].map(([, pairs = '', value]) => {
    const labels: Record<string, string> = {};
    for (const [, label = '', text = ''] of pairs.matchAll(/(\w+)="((?:[^"\\]|\\.)*)"/g))
      labels[label] = text.replaceAll(/\\(["\\])/g, '$1');
    return { database: labels['database'] ?? '', labels, value: Number(value) };
  });
}

/** Warns if a member of a cluster lacks a metric, because its check then finds no problem. */
export function judgeMetrics({ metrics, status }: Observation): Finding {
  const expected = [...CHECKED, ...(status.open_volumes === undefined ? [] : OF_VOLUMES)];
  const missing = expected
    .map((name): MetricName => `quorlite_${name}`)
    .filter((name) => !metrics.includes(`# TYPE ${name} `));
  return judge('metrics', `Some checks could not run: the node lacks ${missing.join(', ')}`, [
    missing.length > 0,
    'warning',
    'Use the same release of quorlite for this command and for the node.',
  ]);
}
