import type { ProblemDefinition } from '../../src/base/pure/problems/definition.ts';
import { PROBLEMS } from '../../src/base/pure/problems/table.ts';
import { escaped, tableOf } from './markdown.ts';

/** Returns docs/reference/problems.md. */
export function problemsPage(): string {
  const rows = Object.entries(PROBLEMS)
    .toSorted(([a], [b]) => (a < b ? -1 : 1))
    .map(([kind, definition]) => [
      `\`${kind}\`${definition.isSeenByClient ? ' †' : ''}`,
      definition.level,
      `\`${definition.check}\``,
      escaped(definition.title),
      escaped(definition.remedy),
      escaped(endingText(definition)),
    ]);
  return [
    '# Problems',
    '',
    'A problem is a state that you should act on. ' +
      '[Monitoring](../production/monitoring.md) says where problems appear.',
    'No node can see the kinds with a †, so only `status`, `doctor` and the console show them.',
    '',
    tableOf(['kind', 'level', 'check', 'what is wrong', 'what to do', 'it ends'], rows),
  ].join('\n');
}

function endingText({ ends }: ProblemDefinition): string {
  if (ends.by === 'cause') return `when ${ends.when}`;
  if (ends.by === 'dismissal') return 'when you dismiss it';
  return `${durationText(ends.afterMs / 1000)} after its last sign`;
}

function durationText(seconds: number): string {
  if (seconds % 3600 === 0) return `${seconds / 3600} h`;
  return seconds % 60 === 0 ? `${seconds / 60} min` : `${seconds} s`;
}
