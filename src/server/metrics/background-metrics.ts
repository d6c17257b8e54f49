import type { ByWorkKind, WorkSummary } from '../../cluster/background/reports.ts';
import type { Exposition, Sample } from './exposition.ts';

/** Writes the metrics of background work. They have no series for single databases. */
export function writeBackgroundMetrics(out: Exposition, summaries: ByWorkKind<WorkSummary>): void {
  const each = (valueOf: (summary: WorkSummary) => number): Sample[] =>
    Object.entries(summaries).map(([work, summary]) => [{ work }, valueOf(summary)]);
  out.gauge(
    'quorlite_background_waiting',
    'Databases with work that is due, by work: sinks, backup, archive, past.',
    each(({ waiting }) => waiting),
  );
  out.gauge(
    'quorlite_background_overdue',
    'Databases whose work has waited for over a minute; a backup, also for over its interval.',
    each(({ overdue }) => overdue),
  );
  out.gauge(
    'quorlite_background_lag_seconds',
    'The longest time that the work of a database has been due without a success.',
    each(({ lagMs }) => lagMs / 1000),
  );
}
