import { type CopyReport, isReadyStandby } from '../../base/pure/application-report.ts';
import type { Application } from '../../cluster/application/application.ts';
import type { Exposition, Sample } from './exposition.ts';

/** Writes this node's share in the application. A node without a command has no such samples. */
export function writeApplicationMetrics(out: Exposition, application: Application): void {
  const { copy, isStopped, unprotected } = application;
  const sample = (valueOf: (own: CopyReport) => number | boolean): number | Sample[] =>
    copy === null ? [] : Number(valueOf(copy));
  out.gauge(
    'quorlite_unprotected_files',
    'Files of the application whose content the cluster does not have.',
    unprotected.all.length,
  );
  out.gauge(
    'quorlite_application_serving',
    '1 if the application serves on this node.',
    sample(({ state }) => state === 'serving'),
  );
  out.gauge(
    'quorlite_application_standby_ready',
    '1 if this node stands by, and could take the application over.',
    sample(isReadyStandby),
  );
  out.gauge(
    'quorlite_application_blocked',
    '1 if something would keep this node from starting the application.',
    sample(({ obstacle }) => obstacle !== null),
  );
  out.gauge(
    'quorlite_application_warnings',
    "Other programs at the application's ports, and options that differ from the active node's.",
    sample(({ warnings = [] }) => warnings.length),
  );
  out.gauge(
    'quorlite_application_stopped',
    '1 if an operator has stopped the application.',
    sample(() => isStopped),
  );
  out.counter(
    'quorlite_application_failures_total',
    'Crashes, failed starts and failed health checks of the application on this node.',
    sample(({ failures }) => failures),
  );
}
