/** Turns the problems that a node lists into findings. */

import { type Problem, problemText } from '../../base/pure/problems/problem.ts';
import type { Finding } from './finding.ts';

/** Needs no row of the table, so it also shows the kinds of a later release. */
export function findingOfProblem(problem: Omit<Problem, 'since'>): Finding {
  const { level, check, kind, subject, file, advice, id } = problem;
  const path = check === 'files' && subject.startsWith('/') ? subject : file?.path;
  return {
    level,
    check,
    kind,
    ...(subject !== '' && { subject }),
    message: problemText(problem),
    ...(path !== undefined && { path }),
    advice: id === undefined ? advice : `${advice} Then run: quorlite dismiss ${id}`,
    ...(id !== undefined && { id }),
  };
}
