import { claimName } from '../../volume/core/claim-name.ts';
import { RESOURCE_KEYS, type ResourceAmounts, RESOURCES } from '../../volume/core/figures.ts';
import type { NodeVolumeReport } from '../../volume/service/reports.ts';
import type { ActivityReport } from '../../volume/store/activity.ts';
import type { Waiting } from '../../volume/store/waiting-paths.ts';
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
  each('quorlite_volume_claim_info', ({ claim }) =>
    claim ? [[{ claim: claimName(claim) }, 1]] : [],
  );
  each('quorlite_volume_holder_lost', ({ state }) => Number(state === 'lost'));
  each('quorlite_volume_commands', commandsByState);
  each('quorlite_volume_tied_to_host', ({ kind, activity }) =>
    Number(kind === 'attached' && typeof activity?.pathWithHostName === 'string'),
  );
  each('quorlite_volume_used', usedBy);
  each('quorlite_volume_limit', ({ limits, maxBytes }) => byResource(limits, maxBytes));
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

function commandsByState({ commands }: NodeVolumeReport): Sample[] {
  const byState = Map.groupBy(commands, ({ state }) => state);
  return [...byState].map(([state, all]) => [{ state }, all.length]);
}

function usedBy({ activity, maxBytes, databaseBytes }: NodeVolumeReport): Sample[] {
  if (activity === null) return [];
  const { usage } = activity;
  return byResource(usage, maxBytes === null ? null : usage.bytes + databaseBytes);
}

/** Only a volume with a limit of its own has a `size`. */
function byResource(amounts: ResourceAmounts, size: number | null): Sample[] {
  const samples = RESOURCE_KEYS.map((key): Sample => [{ resource: RESOURCES[key] }, amounts[key]]);
  return size === null ? samples : [...samples, [{ resource: 'size' }, size]];
}

function byKind<T>(all: Readonly<Record<string, T>>, valueOf: (one: T) => number): Sample[] {
  return Object.entries(all).map(([kind, one]) => [{ kind }, valueOf(one)]);
}
