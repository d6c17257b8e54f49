import { hasCode, messageOf } from '../pure/errors.ts';
import { problemsOf } from '../pure/problems/list.ts';
import type { Scope } from './scope.ts';

/** An attempt may download a whole database before it fails, so the pauses become long. */
const PAUSES = { pauseMs: 1000, pauseMsMax: 30_000 };

/**
 * Repeats a step of a restore or a recovery while it fails with `disk-full`, and reports that as a
 * problem. Rejects with any other failure, or after a stop.
 */
export async function restoreWhenRoom<T>(scope: Scope, step: () => Promise<T>): Promise<T> {
  const problems = problemsOf(scope.logger);
  const lacksRoom = (error: unknown): boolean => {
    if (!hasCode(error, 'disk-full')) return false;
    problems.raise({ kind: 'restore-lacks-room', message: messageOf(error) }, step);
    return true;
  };
  try {
    return await scope.retry(PAUSES, lacksRoom, step);
  } finally {
    problems.replace(step, []);
  }
}
