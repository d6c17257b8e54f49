import { columnLines } from '../../../src/cli/output.ts';
import { median, ratioText } from '../../statistics.ts';
import type { RowFigures } from './rows.ts';

/** The figures of one round. */
export interface RoundResult {
  readonly row: string;
  readonly system: string;
  readonly round: number;
  readonly figures: RowFigures;
}

/** Compares a figure with that of another system or row in the same round. Above 1 is faster. */
type Ratio = readonly [row: string, unit: string, over: { system: string } | { row: string }];

const RATIOS: readonly Ratio[] = [
  ['upload', 'CPU ms', { system: 'gluster' }],
  ['big', 'CPU ms/MiB', { system: 'gluster' }],
  ['big', 'CPU ms/MiB', { system: 'floor' }],
  ['cold', 'CPU ms/MiB', { system: 'gluster' }],
  ['beside', 'ms p99', { row: 'commit' }],
  ['untar-5ms', '/s', { row: 'small-5ms' }],
  ['commit4-5ms', '/s', { row: 'commit-5ms' }],
  ['readdir', '/s', { system: 'local' }],
];

/** Returns a table with the medians of all figures and ratios, and a column for each system. */
export function resultLines(results: readonly RoundResult[]): string[] {
  const systems = [...Map.groupBy(results, ({ system }) => system)];
  const lineOf =
    (format: (values: readonly number[]) => string) =>
    (title: string, row: string, read: (one: RoundResult) => number | undefined) => [
      title,
      ...systems.map(([, own]) =>
        format(own.flatMap((one) => (one.row === row ? (read(one) ?? []) : []))),
      ),
    ];
  const line = lineOf((values) => figureText(median(values)));
  const ratioLine = lineOf(ratioText);
  const figures = [...new Map(results.map((one) => [one.row, one.figures]))].flatMap(
    ([row, units]) =>
      Object.keys(units).map((unit) => line(`${row}: ${unit}`, row, (one) => one.figures[unit])),
  );
  const ratios = RATIOS.map(([row, unit, over]) =>
    ratioLine(`${row}: speed by ${unit}, times ${Object.values(over).join()}`, row, (one) => {
      const key = keyOf({ ...one, ...over });
      const base = results.find((other) => keyOf(other) === key);
      if (base === undefined) return undefined;
      const quotient = Number(one.figures[unit]) / Number(base.figures[unit]);
      const isRate = unit.endsWith('/s');
      return isRate ? quotient : 1 / quotient;
    }),
  );
  const known = ratios.filter((cells) => cells.slice(1).some((cell) => cell !== '-'));
  return columnLines([['median', ...systems.map(([name]) => name)], ...figures, [], ...known]);
}

/** Formats a figure with about three digits. */
export function figureText(value: number | null): string {
  if (value === null) return '-';
  return value >= 100 ? value.toFixed(0) : value.toPrecision(3);
}

function keyOf({ row, system, round }: RoundResult): string {
  return `${row} ${system} ${round}`;
}
