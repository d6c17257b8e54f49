/** Counts the results of the trial by row. */

import { columnLines } from '../../src/cli/output.ts';
import type { TrialClusterOptions } from './cluster.ts';
import type { SurvivorCopy } from './copier.ts';
import type { CopyRecovery } from './recovery.ts';
import { type CopyVerdict, WRONG_VERDICTS } from './verdict.ts';

/** A copy with its result. */
export interface JudgedCopy extends Pick<TrialClusterOptions, 'row' | 'durability'> {
  readonly copy: SurvivorCopy;
  readonly recovery: CopyRecovery;
  readonly verdict: CopyVerdict;
}

type Column = readonly [title: string, count: (copies: readonly JudgedCopy[]) => number];

const COVERAGE: readonly Column[] = [
  counted('copies', () => true),
  counted('fsync', ({ durability }) => durability === 'fsync'),
  counted('behind', ({ copy }) => copy.isBehind),
  ['catch-ups', (copies) => new Set(copies.map(roundOf)).size],
  counted(
    'with a loss',
    ({ recovery: { result } }) => 'losses' in result && result.losses.length > 0,
  ),
  counted(
    'with a plan',
    ({ recovery: { result } }) => 'printed' in result && 'plan' in result.printed,
  ),
  counted('dry runs', ({ recovery }) => recovery.hasDryRun),
  counted('asked', ({ recovery }) => recovery.hasAsked),
];

const VERDICTS = ['right', 'pin gave way', ...WRONG_VERDICTS].map((kind) =>
  counted(kind, ({ verdict }) => verdict.kind === kind),
);

/** Formats what was tried, and the verdicts. */
export function tableOf(judged: readonly JudgedCopy[]): string {
  const groups = [...Map.groupBy(judged, ({ row }) => row.name), ['all', judged] as const];
  const format = (columns: readonly Column[]): string =>
    columnLines([
      ['row', ...columns.map(([title]) => title)],
      ...groups.map(([name, copies]) => [name, ...columns.map(([, count]) => `${count(copies)}`)]),
    ]).join('\n');
  return `${format(COVERAGE)}\n\n${format(VERDICTS)}`;
}

function counted(title: string, holds: (judged: JudgedCopy) => boolean): Column {
  return [title, (copies) => copies.filter(holds).length];
}

function roundOf({ row, durability, copy }: JudgedCopy): string {
  return `${row.name} ${durability} ${copy.round}`;
}
