import type { ByWorkKind, WorkSummary } from '../../cluster/background/reports.ts';
import type { Exposition, Sample } from './exposition.ts';

/** Writes the metrics of background work. They have no series for single databases. */
export function writeBackgroundMetrics(out: Exposition, summaries: ByWorkKind<WorkSummary>): void {
  const each = (valueOf: (summary: WorkSummary) => number): Sample[] =>
    Object.entries(summaries).map(([work, summary]) => [{ work }, valueOf(summary)]);
  out.write(
    'quorlite_background_waiting',
    each(({ waiting }) => waiting),
  );
  out.write(
    'quorlite_background_overdue',
    each(({ overdue }) => overdue),
  );
  out.write(
    'quorlite_background_lag_seconds',
    each(({ lagMs }) => lagMs / 1000),
  );
}
