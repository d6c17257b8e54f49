import type { ActivityReport } from '../../cluster/volume/activity.ts';
import type { NodeVolumeReport } from '../../cluster/volume/reports.ts';
import type { Waiting } from '../../cluster/volume/waiting-paths.ts';
import { RESOURCE_KEYS, type ResourceAmounts, RESOURCES } from '../../volume/core/figures.ts';
import type { Exposition, Sample } from './exposition.ts';
import type { MetricName } from './table.ts';

type Name = MetricName<'counter' | 'gauge'>;
type Series<Source> = (source: Source) => number | readonly Sample[];

/** Writes the metrics of volumes, of which some are `open` to all users. No label has a path. */
export function writeVolumeMetrics(
  out: Exposition,
  reports: readonly NodeVolumeReport[],
  open: readonly { readonly volume: string }[],
): void {
  const each = (name: Name, of: Series<NodeVolumeReport>): void =>
    out.write(
      name,
      reports.flatMap((report) => labeled(report.volume, of(report))),
    );
  const mounted = (name: Name, of: Series<ActivityReport>): void =>
    each(name, ({ activity }) => (activity === null ? [] : of(activity)));
  const waits = (name: Name, of: (one: Waiting) => number): void =>
    mounted(name, ({ waiting }) => byKind(waiting, of));
  each('quorlite_volume_mounted', ({ activity }) => Number(activity !== null));
  mounted('quorlite_volume_used', ({ usage }) => byResource(usage));
  each('quorlite_volume_limit', ({ limits }) => byResource(limits));
  each('quorlite_volume_room_bytes', ({ room }) => room?.bytes ?? []);
  each('quorlite_volume_lost_blobs', ({ damage }) => damage.lost);
  each('quorlite_volume_blob_repairs_total', ({ damage }) => damage.repairs);
  mounted('quorlite_volume_backlog_bytes', ({ backlog }) => backlog.bytes);
  mounted('quorlite_volume_backlog_seconds', ({ backlog }) => backlog.ageMs / 1000);
  mounted('quorlite_volume_calls_total', ({ calls }) => byKind(calls, Number));
  waits('quorlite_volume_waits_total', (one) => one.waits);
  waits('quorlite_volume_wait_seconds_total', (one) => one.waitedMs / 1000);
  each('quorlite_volume_history_start_time_seconds', ({ oldestMs }) =>
    oldestMs === null ? [] : oldestMs / 1000,
  );
  each('quorlite_volume_open_to_all', ({ volume }) =>
    Number(open.some((one) => one.volume === volume)),
  );
}

function labeled(volume: string, samples: number | readonly Sample[]): Sample[] {
  if (typeof samples === 'number') return [[{ volume }, samples]];
  return samples.map(([labels, value]) => [{ volume, ...labels }, value]);
}

function byResource(amounts: ResourceAmounts): Sample[] {
  return RESOURCE_KEYS.map((key) => [{ resource: RESOURCES[key] }, amounts[key]]);
}

function byKind<T>(all: Readonly<Record<string, T>>, valueOf: (one: T) => number): Sample[] {
  return Object.entries(all).map(([kind, one]) => [{ kind }, valueOf(one)]);
}
