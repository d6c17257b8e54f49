/** Turns a report on redundancy into problems. The console loads this file. */

import type { NodeId } from '../../base/pure/ids.ts';
import type { ProblemReport } from '../../base/pure/problems/problem.ts';
import type { RedundancyReport } from '../../base/pure/redundancy.ts';
import { redundancyProblemsOf } from './advice.ts';

/** `node` is the witness whose disk causes the problem. */
export type CopyProblem = ProblemReport & { readonly node?: NodeId };

/** Returns one problem for each state that is known to be bad, the worst first. */
export function copyProblemsOf(report: RedundancyReport): CopyProblem[] {
  return redundancyProblemsOf(report).flatMap((problem): CopyProblem | [] => {
    const { state, groups, effect, message, remedy } = problem;
    const causes = groups.flatMap((one) => one.causes);
    if (state === 'unknown') return [];
    if (state === 'unavailable' && groups.some(({ catalog }) => catalog))
      return { kind: 'no-majority', message, remedy };
    if (state === 'unavailable' || state === 'damaged') return { kind: state, message, remedy };
    if (state === 'at-risk') {
      const node = causes.find(({ kind }) => kind === 'no-room')?.node;
      return { kind: state, message, remedy, ...(node !== undefined && { node }) };
    }
    // Other problems name the nodes that are down or sick. Only this one names damage.
    if (causes.some(({ kind }) => kind === 'damaged'))
      return { kind: 'copy-damaged', message, remedy };
    return { kind: 'degraded', message: effect, remedy };
  });
}
