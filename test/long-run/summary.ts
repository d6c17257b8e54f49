import { medianOf } from '../../bench/statistics.ts';
import { formatDuration } from '../../src/base/pure/duration.ts';
import type { RunRecord } from './long-run.ts';
import { type Measure, MEASURES } from './samples.ts';
import { STEADY_NODE } from './testbed.ts';

/** Returns the result of a run as plain text. Its last lines say whether the run has passed. */
export function summarize(record: RunRecord): string {
  const { options, findings, faults, seconds } = record;
  const kinds = [...Map.groupBy(faults, ({ name }) => name)];
  const broken = options.isBroken ? ', the last one broken' : '';
  const failures = findings.failures();
  return [
    `${options.nodes} nodes${broken}, seed ${options.seed}, ` +
      `${formatDuration(Math.round(seconds) * 1000)}, round trips of ${options.roundTripMs} ms\n` +
      `Faults: ${kinds.map(([name, all]) => `${all.length} ${name}`).join(', ') || 'none'}`,
    table([
      ['operation', 'succeeded', 'failed', 'in calm', 'errors'],
      ...[...findings.tallies.values()].map((tally) => [
        tally.name,
        tally.succeeded,
        tally.failed,
        tally.failedInCalm,
        [...tally.failures].map(([code, count]) => `${count} ${code}`).join(', '),
      ]),
    ]),
    table([
      ['check', 'judged', 'violated'],
      ...[...findings.checks.values()].map(({ name, judged, violations }) => [
        name,
        judged,
        violations,
      ]),
    ]),
    table([
      ['trend in the second half', 'node', 'third quarter', 'last quarter', 'per hour'],
      ...trends(record),
    ]),
    failures.length === 0 ? 'PASSED' : failures.map((reason) => `FAILED: ${reason}`).join('\n'),
  ].join('\n\n');
}

/** Returns the name of a node in the summary and in the report. */
export function labelOf(node: string, at: number): string {
  return at === STEADY_NODE ? `${node} (never killed)` : node;
}

/** Compares the medians of the last two quarters, because faults hardly move a median. */
function trends({ nodes, samples, seconds }: RunRecord): readonly (readonly (string | number)[])[] {
  const quarterS = seconds / 4;
  return Object.entries(MEASURES).flatMap(([measure, title]) =>
    nodes.map((node, at) => {
      const medianIn = (quarter: number): number | null =>
        medianOf(
          samples.filter((one) => one.node === node && Math.floor(one.atS / quarterS) === quarter),
          (sample) => sample[measure as Measure],
        );
      const third = medianIn(2);
      const last = medianIn(3);
      const perHour = third === null || last === null ? null : ((last - third) * 3600) / quarterS;
      const figures = [third, last, perHour].map((value) => value?.toFixed(1) ?? '-');
      return [at === 0 ? title : '', labelOf(node, at), ...figures];
    }),
  );
}

/** Aligns the columns: to the right if they have only numbers below the first row. */
export function table(rows: readonly (readonly (string | number)[])[]): string {
  const pad = (cell: string | number, column: number): string => {
    const cells = rows.map((row) => String(row[column]));
    const width = Math.max(...cells.map(({ length }) => length));
    const isNumeric = cells.slice(1).every((one) => /^[-\d.]+$/.test(one));
    return isNumeric ? String(cell).padStart(width) : String(cell).padEnd(width);
  };
  return rows.map((row) => row.map(pad).join('  ').trimEnd()).join('\n');
}
