import type { ClusterClock } from '../../cluster/clock/cluster-clock.ts';
import type { Exposition } from './exposition.ts';

/** Writes the metrics of the cluster's time. `clock` is null until the node is a member. */
export function writeClockMetrics(
  out: Exposition,
  clock: Pick<ClusterClock, 'agreement' | 'stepsBack'> | null,
): void {
  out.write(
    'quorlite_clock_offset_seconds',
    clock === null ? [] : [[{}, Math.round(clock.agreement.aheadMs) / 1000]],
  );
  out.write('quorlite_clock_steps_back_total', clock === null ? [] : [[{}, clock.stepsBack]]);
}
