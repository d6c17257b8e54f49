import type { ReadLevel } from '../../base/pure/read-level.ts';
import type { StyledText } from '../../base/system/stdio.ts';
import type { RowSet } from './cell.ts';
import type { Connection, RequestSettings, StatementOutcome } from './connection.ts';
import type { Output } from './output.ts';
import { type PlacedStatement, type PlannedRequest, roleOf, ScriptPlan } from './plan.ts';
import type { RowFormat } from './row-format.ts';
import { formatRows, hasFormula } from './rows.ts';
import { Runner } from './runner.ts';
import { ScriptError } from './script-error.ts';

/** Printed after BEGIN, to explain why the following statements produce no output yet. */
const BEGUN = 'The following statements run as one transaction when you COMMIT or ROLLBACK';

const UNDONE = 'Rolled back: nothing was changed';

const NEVER_RUN = 'the statements before this ROLLBACK were never run: no request can hold them';

const FORMULA =
  'a spreadsheet would run a cell of this CSV as a formula. ' +
  'Use .formulas inert to prevent that, or .formulas keep to hide this warning';

/** The on/off settings of a session. */
export interface Switches {
  /** Whether a script stops at its first error. */
  bail: boolean;
  /** Whether to print the last inserted rowid after each write. */
  changes: boolean;
  /** Whether to print each statement before it runs. */
  echo: boolean;
  /** Whether to print the query plan of each statement before it runs. */
  eqp: boolean;
  timer: boolean;
}

/** Settings for `Session`. */
export interface SessionSettings {
  readonly connection: Connection;
  readonly output: Output;
  readonly level: ReadLevel;
  readonly format: RowFormat;
  readonly timeoutMs: number;
  /** Whether Ctrl-C cancels and rolls back a running write. Costs one extra request per write. */
  readonly stopsWrites: boolean;
  /** Formats the "rows affected" message. If null, no such message is printed. */
  readonly describe: ((rowsAffected: number) => string) | null;
  /** Receives errors that do not stop the script. */
  readonly onError: (error: ScriptError) => void;
}

/** The settings and pending statements of a shell session. */
export class Session {
  level: ReadLevel;
  format: RowFormat;
  timeoutMs: number;
  /** Cancels the request in progress. */
  signal: AbortSignal | null = null;
  readonly is: Switches = { bail: true, changes: false, echo: false, eqp: false, timer: false };
  readonly output: Output;
  readonly plan: ScriptPlan = new ScriptPlan();
  readonly #settings: SessionSettings;
  readonly #runner: Runner;
  /** See `RequestSettings.isLast`. */
  #isLast = false;

  constructor(settings: SessionSettings) {
    this.#settings = settings;
    this.output = settings.output;
    this.level = settings.level;
    this.format = settings.format;
    this.timeoutMs = settings.timeoutMs;
    this.#runner = new Runner({
      connection: settings.connection,
      settings: () => this.#requestSettings(),
      onOutcome: (outcome) => this.#show(outcome),
      onFailure: (error) => this.#fail(error),
      stopsAtError: () => this.is.bail,
    });
  }

  /** The number of successful statements so far. */
  get statements(): number {
    return this.#runner.statements;
  }

  /** Adds the next statement of a script to a batch, and runs any batches that are complete. */
  async add(statement: PlacedStatement): Promise<void> {
    const { echo, eqp } = this.is;
    // Run the pending statements first, so that their results are printed before this statement's
    // echo or query plan.
    if (echo || eqp) await this.flush();
    if (echo) this.write(`${statement.sql}\n`);
    if (
      eqp &&
      /^(?:read|write)$/.test(roleOf(statement.sql)) &&
      !/^explain\b/i.test(statement.sql)
    ) {
      const prefix = 'EXPLAIN QUERY PLAN ';
      const plan = { ...statement, sql: prefix + statement.sql, prefix };
      // The shell holds back the statements of a transaction until COMMIT. Hold back the EXPLAIN
      // too, because it may refer to a table that one of those statements creates.
      if (this.plan.begin === null) await this.#runAll([{ kind: 'alone', statement: plan }]);
      else await this.#addToPlan(plan);
    }
    const wasOpen = this.plan.begin !== null;
    await this.#addToPlan(statement);
    const begins = !wasOpen && this.plan.begin !== null;
    if (begins && this.#settings.describe !== null) this.write(`${BEGUN}\n`);
  }

  /** Runs the pending batch, even if it is not full. `isLast`: the session ends after it. */
  async flush({ isLast = false }: { readonly isLast?: boolean } = {}): Promise<void> {
    this.#isLast = isLast;
    try {
      await this.#runAll(this.plan.flush());
    } finally {
      this.#isLast = false;
    }
  }

  /** Runs the remaining statements of a script. Throws if a transaction is still open. */
  async finish({ isLast }: { readonly isLast: boolean }): Promise<void> {
    await this.flush({ isLast });
    await this.#runAll(this.plan.finish());
  }

  /** Writes to the current output. */
  write(text: StyledText | Uint8Array): void {
    this.output.write(text);
  }

  /**
   * Runs one query for a dot command and returns its rows.
   *
   * @throws {QuorliteError} when it fails
   */
  async rowsOf(sql: string): Promise<RowSet> {
    return this.#runner.rowsOf(sql);
  }

  async #addToPlan(statement: PlacedStatement): Promise<void> {
    let ready: readonly PlannedRequest[];
    if (this.plan.isLoad && roleOf(statement.sql) === 'rollback') this.output.warn(NEVER_RUN);
    try {
      ready = this.plan.add(statement);
    } catch (error) {
      if (!(error instanceof ScriptError)) throw error;
      // The statement is a misplaced BEGIN, COMMIT or ROLLBACK. Earlier statements may still be
      // queued. Run them first, so that the error is reported at the right point of the script.
      await this.flush();
      this.#fail(error);
      return;
    }
    try {
      await this.#runAll(ready);
    } catch (error) {
      // `statement` may still be queued. Discard it, because an earlier statement has failed.
      this.plan.discardBatch();
      throw error;
    }
  }

  #fail(error: ScriptError): void {
    if (this.is.bail) throw error;
    this.#settings.onError(error);
  }

  #requestSettings(): RequestSettings {
    const { level, timeoutMs, signal } = this;
    const { stopsWrites } = this.#settings;
    return { level, timeoutMs, signal, stopsWrites, isLast: this.#isLast };
  }

  async #runAll(requests: readonly PlannedRequest[]): Promise<void> {
    for (const request of requests) {
      const startedMs = performance.now();
      await this.#runner.run(request);
      if (request.kind === 'trial' && this.#settings.describe !== null) this.write(`${UNDONE}\n`);
      const seconds = ((performance.now() - startedMs) / 1000).toFixed(3);
      if (this.is.timer) this.write(`Run Time: ${seconds} seconds\n`);
    }
  }

  #show(outcome: StatementOutcome): void {
    const { describe } = this.#settings;
    if (outcome.kind === 'rows') {
      const isTerminal = this.format.isTerminal && this.output.file === null;
      this.write(formatRows(outcome.rows, { ...this.format, isTerminal }));
      if (this.format.formulas === 'warn' && hasFormula(outcome.rows, this.format)) {
        this.output.warn(FORMULA);
        this.format = { ...this.format, formulas: 'keep' };
      }
    } else if (outcome.kind === 'done') {
      if (describe !== null) this.write(`${describe(outcome.rowsAffected)}\n`);
      if (this.is.changes) this.write(`last insert ID: ${outcome.lastInsertRowid}\n`);
    }
    this.output.next();
  }
}
