import type { ClusterClock } from '../../cluster/clock/cluster-clock.ts';
import type { Exposition } from './exposition.ts';

/** Writes the metrics of the cluster's time. `clock` is null until the node is a member. */
export function writeClockMetrics(
  out: Exposition,
  clock: Pick<ClusterClock, 'agreement' | 'stepsBack'> | null,
): void {
  out.gauge(
    'quorlite_clock_offset_seconds',
    "How far this node's clock is ahead of the majority's, or without one of the furthest voter's.",
    clock === null ? [] : [[{}, Math.round(clock.agreement.aheadMs) / 1000]],
  );
  out.counter(
    'quorlite_clock_steps_back_total',
    "Times that the cluster's time has jumped back by more than five seconds.",
    clock === null ? [] : [[{}, clock.stepsBack]],
  );
}
