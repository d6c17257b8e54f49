import { METRICS } from '../../src/server/metrics/table.ts';

/** Returns docs/reference/metrics.md. */
export function metricsPage(): string {
  return [
    '# Metrics',
    '',
    'A node serves these at `GET /metrics`. ' +
      '[Monitoring](../guide/monitoring.md) says how to collect them.',
    '',
    '| metric | kind | what it says |',
    '| --- | --- | --- |',
    ...Object.entries(METRICS).map(([name, [kind, help]]) => `| \`${name}\` | ${kind} | ${help} |`),
    '',
  ].join('\n');
}
