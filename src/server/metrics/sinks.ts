import type { SinkReport } from '../../cluster/sinks/sinks.ts';
import type { Exposition, Sample } from './exposition.ts';

/** Writes the metrics of sinks. All nodes have the counters; followers lack the gauges. */
export function writeSinks(out: Exposition, reports: readonly SinkReport[]): void {
  const each = (valueOf: (report: SinkReport) => number | null): readonly Sample[] =>
    reports.flatMap((report) => {
      const [{ database, sink }, value] = [report, valueOf(report)];
      return value === null ? [] : [[{ database, sink }, value]];
    });
  out.write(
    'quorlite_sink_sent_total',
    each(({ totals }) => totals.sent),
  );
  out.write(
    'quorlite_sink_failures_total',
    each(({ totals }) => totals.failed),
  );
  out.write(
    'quorlite_sink_lost_total',
    each(({ totals }) => totals.lost),
  );
  out.write(
    'quorlite_sink_failing',
    each(({ delivery }) => delivery && Number(delivery.failures > 0)),
  );
  out.write(
    'quorlite_sink_lag_seconds',
    each(({ delivery }) => delivery && delivery.lagMs / 1000),
  );
}
