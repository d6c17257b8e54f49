import { type Logger, silentLogger } from '../logger.ts';
import { ManualClock } from '../manual-clock.ts';
import { problemsOf, withProblems } from './list.ts';
import type { ProblemKind } from './table.ts';

/** A logger with a list of problems, whose patience and expiry follow `clock`. */
export class WatchedProblems {
  readonly clock: ManualClock = new ManualClock();
  readonly logger: Logger;

  constructor(lines: Logger = silentLogger) {
    this.logger = withProblems(lines, this.clock);
  }

  /** Returns the messages of one kind, each on a line, or '' if there is no such problem. */
  of(kind: ProblemKind): string {
    const found = problemsOf(this.logger)
      .current()
      .filter((one) => one.kind === kind);
    return found.map(({ message }) => message).join('\n');
  }
}
