import type { ReleasePart } from './part.ts';
import type { ReleaseResults } from './results.ts';

/** Whether the chosen parts allow a release, and the lines that say so. */
export interface Verdict {
  readonly hasPassed: boolean;
  readonly lines: readonly string[];
}

/**
 * Judges the chosen parts. A report never blocks. No machine can run every part, so an unavailable
 * one blocks only if it is among `demanded`, the names on the command line.
 */
export function verdictOf(
  chosen: readonly ReleasePart[],
  demanded: readonly string[],
  results: ReleaseResults,
): Verdict {
  const open = chosen.filter((part) => !results.hasPassed(part));
  const { reports, unavailable, blocking } = Object.groupBy(open, (part) => {
    if (part.name.startsWith('report/')) return 'reports';
    const isExcused = results.outcomeOf(part) === 'unavailable' && !demanded.includes(part.name);
    return isExcused ? 'unavailable' : 'blocking';
  });
  const lines: string[] = [];
  if (reports !== undefined)
    lines.push(`These reports have not passed, and do not block: ${namesOf(reports)}`);
  if (unavailable !== undefined)
    lines.push(`This machine cannot run these parts. Run them on another: ${namesOf(unavailable)}`);
  if (blocking !== undefined)
    lines.push(`✖ ${blocking.length} of the chosen parts have not passed.`);
  return { hasPassed: blocking === undefined, lines };
}

function namesOf(parts: readonly ReleasePart[]): string {
  return parts.map(({ name }) => name).join(' ');
}
