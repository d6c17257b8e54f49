import { must } from '../../base/pure/assert.ts';
import { isOutcomeUnknown } from '../../base/pure/error-table.ts';
import { messageOf, QuorliteError } from '../../base/pure/errors.ts';
import { COPY_REFUSAL } from '../../sqlite/execute/rules.ts';
import type { RowSet } from './cell.ts';
import type { Connection, RequestSettings, RunSettings, StatementOutcome } from './connection.ts';
import { type Failure, firstFailure } from './first-failure.ts';
import type { HeldStatements } from './held-statements.ts';
import { markPlace } from './mark.ts';
import type { PlacedStatement, PlainRequest, PlannedRequest } from './plan.ts';
import { ScriptError } from './script-error.ts';

/** Settings for `Runner`. */
export interface RunnerSettings {
  readonly connection: Connection;
  readonly settings: () => RequestSettings;
  /** Called with the outcome of each successful statement, in order. */
  readonly onOutcome: (outcome: StatementOutcome) => void;
  /** Called when a statement fails. It can throw the error to stop the script. */
  readonly onFailure: (error: ScriptError) => void;
  /** Whether `onFailure` stops the script. */
  readonly stopsAtError: () => boolean;
}

/** Sends a script's requests to the cluster, and reports each statement's result or error. */
export class Runner {
  readonly #settings: RunnerSettings;
  /** The number of successful statements. */
  statements = 0;

  constructor(settings: RunnerSettings) {
    this.#settings = settings;
  }

  /**
   * Runs one request. If a statement fails, the error has its line number. Earlier statements stay
   * applied, unless they are in the same explicit transaction.
   *
   * @throws {ScriptError} if the `onFailure` callback rethrows the error to stop the script
   */
  async run(request: PlannedRequest): Promise<void> {
    switch (request.kind) {
      case 'alone':
        return this.#runAlone(request.statement);
      case 'transaction':
      case 'trial':
        return this.#runTransaction(request);
      case 'batch':
        return this.#runBatch(request.statements);
      case 'joined':
        return this.#runJoined(request.requests);
      case 'load':
        return this.#runLoad(request.held);
    }
  }

  /** Runs one query and returns its rows. @throws {QuorliteError} `sql` if the query fails */
  async rowsOf(sql: string): Promise<RowSet> {
    const { connection, settings } = this.#settings;
    const [outcome] = await connection.run([sql], { ...settings(), transaction: false });
    if (outcome?.kind === 'rows') return outcome.rows;
    if (outcome?.kind === 'error') throw new QuorliteError('sql', outcome.message);
    return { columns: [], rows: [] };
  }

  async #runBatch(statements: readonly PlacedStatement[]): Promise<void> {
    const [first] = statements;
    if (first === undefined) return;
    if (statements.length === 1) return this.#runAlone(first);
    const outcomes = await this.#request(statements, true);
    const failed = firstFailure(outcomes, statements.length);
    if (failed === null) return this.#show(outcomes);
    // If the commit itself failed, `failed.at` points past the last statement. Treat the last
    // statement as the failed one. Otherwise the code below would rerun the whole batch forever.
    const at = Math.min(failed.at, statements.length - 1);
    // The whole batch was rolled back. Rerun the statements before the one that failed. One of them
    // may fail this time, for example because another client has changed the data.
    await this.#runBatch(statements.slice(0, at));
    // Alone, such a copy would run, because the node cannot know that its error stops the script.
    if (failed.message.endsWith(COPY_REFUSAL) && this.#settings.stopsAtError())
      return this.#fail(statements[at] ?? first, failed);
    // Retry the statement alone: it may have failed only because it was inside a transaction.
    await this.#runAlone(statements[at] ?? first);
    await this.#runBatch(statements.slice(at + 1));
  }

  async #runTransaction({
    kind,
    begin,
    statements,
  }: Extract<PlainRequest, { begin: PlacedStatement }>): Promise<void> {
    const outcomes = await this.#request(statements, kind === 'trial' ? kind : true);
    const failed = firstFailure(outcomes, statements.length);
    if (failed === null) return this.#show(outcomes);
    if (kind === 'trial') this.#show(outcomes.slice(0, failed.at));
    this.#fail(statements[failed.at] ?? begin, failed, begin);
  }

  async #runJoined(requests: readonly PlainRequest[]): Promise<void> {
    // Each statement that is not in a transaction is a step of its own.
    const steps = requests.flatMap((request): readonly PlainRequest[] =>
      request.kind === 'batch'
        ? request.statements.map((statement) => ({ kind: 'alone', statement }))
        : [request],
    );
    const lists = steps.map((step) => {
      if (!('begin' in step)) return step.kind === 'alone' ? [step.statement] : [];
      const { line } = step.begin;
      const end = step.kind === 'trial' ? 'ROLLBACK' : 'COMMIT';
      return [{ sql: 'BEGIN', line }, ...step.statements, { sql: end, line }];
    });
    const outcomes = await this.#request(lists.flat(), 'until-error');
    let start = 0;
    for (const [at, list] of lists.entries()) {
      const own = outcomes.slice(start, (start += list.length));
      const failed = firstFailure(own, list.length);
      if (failed === null) this.#show(list.length === 1 ? own : own.slice(1, -1));
      else {
        if (steps[at]?.kind === 'trial') this.#show(own.slice(1, failed.at));
        const statement = must(list[failed.at], () => `Statement ${failed.at} is missing`);
        this.#fail(statement, failed, list.length === 1 ? undefined : list[0]);
        return at + 1 < steps.length ? this.#runJoined(steps.slice(at + 1)) : undefined;
      }
    }
  }

  async #runLoad(held: HeldStatements): Promise<void> {
    const { connection, onFailure, settings } = this.#settings;
    const { count, firstLine, leavesTemporary } = held;
    const loading = connection.load(held.pieces(), { ...settings(), leavesTemporary });
    const failure = await loading.catch((error: unknown) => {
      const unknown = isOutcomeUnknown(error) ? 'the outcome is unknown: ' : '';
      throw new ScriptError(firstLine, unknown + messageOf(error));
    });
    if (failure === null) this.statements += count;
    else {
      const undone = count > 1 ? `; the transaction from line ${firstLine} was rolled back` : '';
      onFailure(new ScriptError(failure.line ?? firstLine, failure.error + undone));
    }
  }

  /** Runs one statement outside a transaction. Reports its error, if any, and does not retry. */
  async #runAlone(statement: PlacedStatement): Promise<void> {
    const outcomes = await this.#request([statement], false);
    const failed = firstFailure(outcomes, 1);
    if (failed === null) return this.#show(outcomes);
    this.#fail(statement, failed);
  }

  /** Reports the error of `statement`. `begin` has begun its transaction. */
  #fail(statement: PlacedStatement, { message, place }: Failure, begin?: PlacedStatement): void {
    const undone = begin ? `; the transaction from line ${begin.line} was rolled back` : '';
    const mark = place ? markPlace(statement, place.offset) : '';
    this.#settings.onFailure(new ScriptError(statement.line, message + undone, mark));
  }

  async #request(
    statements: readonly PlacedStatement[],
    transaction: RunSettings['transaction'],
  ): Promise<readonly StatementOutcome[]> {
    const { connection, settings } = this.#settings;
    try {
      return await connection.run(
        statements.map(({ sql }) => sql),
        { ...settings(), transaction },
      );
    } catch (error) {
      throw placed(error, statements, transaction === true);
    }
  }

  #show(outcomes: readonly StatementOutcome[]): void {
    this.statements += outcomes.length;
    for (const outcome of outcomes) this.#settings.onOutcome(outcome);
  }
}

/** Converts the failure of a whole request to an error at the line of its first statement. */
function placed(
  error: unknown,
  statements: readonly PlacedStatement[],
  isAtomic: boolean,
): ScriptError {
  const first = statements[0]?.line ?? 0;
  const last = statements.at(-1)?.line ?? first;
  const unknown = isOutcomeUnknown(error);
  if (!unknown) return new ScriptError(first, messageOf(error));
  const share = isAtomic ? 'all or none' : 'any number';
  const which =
    statements.length === 1
      ? 'this statement may or may not have been applied'
      : `${share} of the ${statements.length} statements up to line ${last} were applied`;
  return new ScriptError(first, `the outcome is unknown: ${which} (${messageOf(error)})`);
}
