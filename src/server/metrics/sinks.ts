import type { SinkReport } from '../../cluster/sinks/sinks.ts';
import type { Exposition, Sample } from './exposition.ts';

/** Writes the metrics of sinks. All nodes have the counters; followers lack the gauges. */
export function writeSinks(out: Exposition, reports: readonly SinkReport[]): void {
  const each = (valueOf: (report: SinkReport) => number | null): readonly Sample[] =>
    reports.flatMap((report) => {
      const [{ database, sink }, value] = [report, valueOf(report)];
      return value === null ? [] : [[{ database, sink }, value]];
    });
  out.counter(
    'quorlite_sink_sent_total',
    'Messages that the receiver of a sink has accepted.',
    each(({ totals }) => totals.sent),
  );
  out.counter(
    'quorlite_sink_failures_total',
    'Failed attempts to send changes to a sink.',
    each(({ totals }) => totals.failed),
  );
  out.counter(
    'quorlite_sink_lost_total',
    'Times that a sink skipped changes, or sent a change without its values.',
    each(({ totals }) => totals.lost),
  );
  out.gauge(
    'quorlite_sink_failing',
    '1 while the last attempt of a sink has failed; not reported by followers.',
    each(({ delivery }) => delivery && Number(delivery.failures > 0)),
  );
  out.gauge(
    'quorlite_sink_lag_seconds',
    'Age of the oldest change that a sink is sending, or how long it has waited for a leader.',
    each(({ delivery }) => delivery && delivery.lagMs / 1000),
  );
}
