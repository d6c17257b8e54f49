/** Says for each database when each kind of work last succeeded, and for how long it has waited. */

import type { Clock } from '../../base/pure/clock.ts';
import type { ProblemReport } from '../../base/pure/problems/problem.ts';

/** Work is overdue when it has waited this long, unless its source allows more. */
export const OVERDUE_MS = 60_000;

/** A summary names at most this many databases. */
const LISTED_MAX = 10;

/** The kinds of work that protect a database. */
export type WorkKind = 'sinks' | 'backup' | 'archive' | 'past';

/** One kind of work for one database. The times are on the monotonic clock. */
export interface WorkState {
  readonly database: string;
  /** When the work last succeeded on this node, or was found to be done. */
  readonly succeededAt: number | null;
  /** Since when work has been due without a success. Null if none is due. */
  readonly dueSince: number | null;
  readonly error: string | null;
}

/** The service that does one kind of work. */
export interface WorkSource {
  readonly overdueMs: number;
  /** Yields the databases for which this node is responsible. */
  states(): Iterable<WorkState>;
}

/** A `WorkState` as `/status` shows it. `succeeded` is a time in RFC 3339. */
export interface WorkReport {
  readonly database: string;
  readonly succeeded: string | null;
  readonly lagMs: number;
  readonly error: string | null;
}

/** One kind of work for all databases. Its size does not depend on their number. */
export interface WorkSummary {
  readonly databases: number;
  readonly waiting: number;
  readonly overdue: number;
  readonly lagMs: number;
  /** The databases that have waited longest. */
  readonly longest: readonly WorkReport[];
}

/** Has a value for each kind of work that this node does. */
export type ByWorkKind<T> = Partial<Record<WorkKind, T>>;

/** Collects the states of all kinds of work when somebody asks. */
export class WorkReports {
  readonly sources: Map<WorkKind, WorkSource> = new Map();
  readonly #clock: Pick<Clock, 'now' | 'calendar'>;
  readonly #obstacleOf: (database: string) => string | null;

  constructor(
    clock: Pick<Clock, 'now' | 'calendar'>,
    obstacleOf: (database: string) => string | null,
  ) {
    this.#clock = clock;
    this.#obstacleOf = obstacleOf;
  }

  get summaries(): ByWorkKind<WorkSummary> {
    const summaries: ByWorkKind<WorkSummary> = {};
    const now = this.#clock.now();
    const lagOf = ({ dueSince }: WorkState): number => now - (dueSince ?? now);
    for (const [kind, source] of this.sources) {
      const all = [...source.states()];
      if (all.length === 0) continue;
      const waiting = all.filter(({ dueSince }) => dueSince !== null);
      waiting.sort((a, b) => lagOf(b) - lagOf(a));
      const longest = waiting.slice(0, LISTED_MAX).map((state) => this.#reportOf(state));
      summaries[kind] = {
        databases: all.length,
        waiting: waiting.length,
        overdue: waiting.filter((state) => lagOf(state) > source.overdueMs).length,
        lagMs: longest[0]?.lagMs ?? 0,
        longest,
      };
    }
    return summaries;
  }

  of(database: string): ByWorkKind<WorkReport> {
    const reports: ByWorkKind<WorkReport> = {};
    for (const [kind, source] of this.sources) {
      const state = Iterator.from(source.states()).find((one) => one.database === database);
      if (state !== undefined) reports[kind] = this.#reportOf(state);
    }
    return reports;
  }

  /** Yields each kind of work that is overdue, with the database that has waited longest. */
  *problems(): Generator<ProblemReport> {
    for (const [work, { overdue, longest }] of Object.entries(this.summaries)) {
      const [first] = longest;
      if (overdue === 0 || first === undefined) continue;
      const last = first.succeeded ?? 'none on this node';
      const message =
        `Overdue for ${overdue} database(s). ${first.database} has waited ` +
        `${Math.round(first.lagMs / 1000)} s (last success: ${last})` +
        (first.error === null ? '' : `: ${first.error}`);
      const kind = work === 'archive' ? 'archive-overdue' : 'work-overdue';
      const fields = { work, databases: overdue, ...first };
      yield { kind, subject: work, check: work, message, fields };
    }
  }

  #reportOf({ database, succeededAt, dueSince, error }: WorkState): WorkReport {
    const now = this.#clock.now();
    const startMs = this.#clock.calendar() - now;
    const succeeded = succeededAt === null ? null : new Date(startMs + succeededAt).toISOString();
    if (dueSince === null) return { database, succeeded, lagMs: 0, error: null };
    const lagMs = Math.round(now - dueSince);
    return { database, succeeded, lagMs, error: this.#obstacleOf(database) ?? error };
  }
}
