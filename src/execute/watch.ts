import type { Connection } from '../engine/connection.ts';
import type { Statement } from '../engine/statement.ts';
import type { Budget, Limits } from './work.ts';

/** Steps between calls of the progress handler: 30 to 60 µs, for an overhead below 1 %. */
const STEPS = 1_000;

/** Steps between progress handler calls on the main thread, which must not block for long. */
const BUDGET_STEPS = 100;

/** SQLITE_LIMIT_VDBE_OP: instructions of one program. */
const LIMIT_INSTRUCTIONS = 5;
const INSTRUCTIONS_MAX = 250_000_000;

/**
 * The instruction limit under a budget. Code generation cannot be interrupted, and 10,000
 * instructions can take 0.2 s. CHECKs and generated columns can reach that even for short SQL.
 */
const BUDGET_INSTRUCTIONS_MAX = 8_192;

/**
 * Fixed cost of a statement, in steps: preparing or finding it, binding, and writing its result.
 */
const STATEMENT_STEPS = 50;

/** Thrown when a request exceeds its budget. Changes since the last commit must be rolled back. */
export class OverBudget extends Error {
  override readonly name = 'OverBudget';
}

/** Interrupts the statements of one connection when they exceed their limits. */
export class Watch {
  readonly #connection: Connection;
  readonly #now: () => number;
  readonly #ask = (): boolean => {
    if (!this.isIdle) return this.isOver(this.#stride);
    // SQLite calls the handler once more after the statement completes; do not interrupt then.
    this.#steps += this.#stride;
    return false;
  };
  /** Null while no client statement is running. */
  #limits: Limits | null = null;
  #isRead = false;
  /** The running statement; null while it is being prepared. */
  #statement: Statement | null = null;
  #steps = 0;
  /** Steps between two calls of the progress handler. */
  #stride = STEPS;
  /** Time of this statement's first limit check, so that short statements never read the clock. */
  #startedAt: number | null = null;
  /** Time of the request's first limit check. */
  #begunAt: number | null = null;
  #reason: string | OverBudget | null = null;

  constructor(connection: Connection, now: () => number) {
    this.#connection = connection;
    this.#now = now;
    connection.setProgress(this.#stride, this.#ask);
  }

  /** Why the statement was interrupted; null when it was not. */
  get reason(): string | OverBudget | null {
    return this.#reason;
  }

  /** Starts a new request, with or without a budget. */
  reset(budget: Budget | null): void {
    this.#steps = 0;
    this.#begunAt = null;
    const stride = budget === null ? STEPS : BUDGET_STEPS;
    if (stride === this.#stride) return;
    this.#stride = stride;
    this.#connection.setProgress(stride, this.#ask);
    const instructionsMax = budget === null ? INSTRUCTIONS_MAX : BUDGET_INSTRUCTIONS_MAX;
    this.#connection.setLimit(LIMIT_INSTRUCTIONS, instructionsMax);
  }

  /** Charges the fixed cost of a statement. @throws {OverBudget} if the budget is used up */
  countStatement(budget: Budget): void {
    this.#steps += STATEMENT_STEPS;
    if (this.#steps > budget.steps) throw new OverBudget();
  }

  /** Whether the current statement has not started yet, or has already finished. */
  get isIdle(): boolean {
    return this.#statement?.isRunning === false;
  }

  /** Starts watching `statement`. Pass null to watch the preparation of a statement. */
  enter(limits: Limits, isRead: boolean, statement: Statement | null): void {
    this.#limits = limits;
    this.#statement = statement;
    this.#isRead = isRead;
    this.#startedAt = null;
    this.#reason = null;
  }

  /** Interrupts the statement at its next step; when it is complete by then, nothing happens. */
  interrupt(reason: string | OverBudget): void {
    this.#reason = reason;
    this.#connection.setProgress(1, this.#ask);
  }

  /** Marks the statement as over budget, to run on a worker. Returns false without a budget. */
  giveUp(): boolean {
    if (this.#limits === null || this.#limits.budget === null) return false;
    this.#reason ??= new OverBudget();
    return true;
  }

  /** Stops watching the current statement. */
  leave(): void {
    this.#limits = null;
    this.#statement = null;
    if (this.#reason !== null) this.#connection.setProgress(this.#stride, this.#ask);
  }

  /** Counts `steps`, and returns whether the statement must stop. */
  isOver(steps: number): boolean {
    if (this.#limits === null) return false;
    this.#steps += steps;
    this.#reason ??= this.#reasonToEnd(this.#limits);
    return this.#reason !== null;
  }

  #reasonToEnd({ budget, statementMs, stop }: Limits): string | OverBudget | null {
    const now = this.#now();
    this.#startedAt ??= now;
    this.#begunAt ??= now;
    if (budget !== null && (this.#steps > budget.steps || now - this.#begunAt > budget.ms))
      return new OverBudget();
    if (now - this.#startedAt <= statementMs) return stop();
    const limit = `${this.#isRead ? 'query' : 'execute'} timeout: stopped after ${statementMs} ms`;
    return `${limit}; process less data at once, or raise the timeout`;
  }
}
