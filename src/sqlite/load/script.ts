/**
 * Runs an SQL script with the result that it has in SQLite's shell, but as one transaction: the
 * first error undoes everything. The script's own transactions become savepoints.
 */

import { isUtf8 } from 'node:buffer';

import type { ConnectionState } from '../execute/connection-state.ts';
import { Executor } from '../execute/executor.ts';
import { describeFailure } from '../execute/failure.ts';
import type { Compiled } from '../execute/statements.ts';
import type { ConnectionWork, Limits } from '../execute/work.ts';
import type { ScriptOutcome, ScriptPart } from '../request/script-part.ts';
import {
  DEFER_KEYS,
  NO_CHANGES,
  type SessionState,
  SQLITE_SESSION,
} from '../request/session-state.ts';
import { createRowsWriter } from '../result/create-writer.ts';
import { formatToNumber, PLAIN_FORMAT } from '../result/format.ts';
import { type Control, type Levels, levelsAfter, NO_LEVELS } from '../text/control.ts';
import { tokensIn } from '../text/names.ts';
import { RESULT, SqliteError } from '../wasm/errors.ts';
import { DumpedSchema, missingModules, schemaRows } from './dumped-schema.ts';
import { asFts5, ftsConversion } from './fts.ts';
import { graphRemoval } from './graph-indexes.ts';
import type { Insert } from './insert.ts';
import { ScriptReader } from './script-reader.ts';
import { unusableObjects } from './unusable.ts';

const FORMAT = { ...PLAIN_FORMAT, protocol: 'typed' } as const;
const WORK: ConnectionWork = {
  statements: [],
  transaction: false,
  rows: false,
  format: formatToNumber(FORMAT),
  mode: 'write',
};

/** Stands for the transaction that the script has begun. */
const SAVEPOINT = '"quorlite script"';

/** Commands of SQLite's shell that change no data. */
const HARMLESS = new RegExp(
  String.raw`^\.(?:bail|changes|dbconfig\s+defensive|echo|eqp|head(?:ers?)?|mode|nullvalue|` +
    String.raw`print|stats|timeout|timer|width)\b`,
);

/** One run of a script, on a connection that has no open transaction. */
export class Script {
  readonly #state: ConnectionState;
  readonly #reader = new ScriptReader();
  readonly #writer = createRowsWriter(FORMAT);
  readonly #schema: DumpedSchema;
  readonly #isInSession: boolean;
  #limits: Limits;
  #executor: Executor;
  /** The line at which the script's open transaction began, or 0. */
  #begunAt = 0;
  #levels: Levels = NO_LEVELS;
  /** The line since which a foreign key has been violated, or 0. */
  #violatedAt = 0;
  /** The first line with bytes that are not UTF-8, or 0. */
  #rawAt = 0;
  #last: 'nothing' | 'rollback' | 'other' = 'nothing';
  #lastChange = NO_CHANGES;
  #convertsFts = false;
  #hasChangedSchema = false;

  /** A `session` shares its temporary objects with the script. */
  constructor(state: ConnectionState, limits: Limits, session?: SessionState) {
    this.#state = state;
    this.#isInSession = session !== undefined;
    this.#schema = new DumpedSchema(state);
    this.#limits = limits;
    this.#executor = new Executor(state, WORK, limits, this.#writer);
    state.adopt(session ?? SQLITE_SESSION, { isWrite: true, isMain: false, isRepeatable: false });
    state.begin();
    // A script may insert child rows before their parents.
    state.setForRequest(DEFER_KEYS, true);
  }

  /**
   * Runs the statements that `part` completes. Returns null while the transaction stays open.
   *
   * @throws if the storage fails
   */
  run({ bytes, isLast, convertsFts }: ScriptPart, limits: Limits): ScriptOutcome | null {
    const [state, reader] = [this.#state, this.#reader];
    this.#limits = limits;
    this.#convertsFts = convertsFts;
    this.#executor = new Executor(state, WORK, limits, this.#writer);
    state.guard.enter();
    try {
      reader.push(bytes, isLast);
      for (let next = reader.next(); next !== null; next = reader.next()) this.#take(next);
      return isLast ? this.#finish(convertsFts) : null;
    } catch (cause) {
      const { message } = describeFailure(cause, state, null);
      const line = cause instanceof ScriptError ? cause.line : reader.line;
      state.guard.leave();
      state.rollback();
      return { error: message, ...(line === 0 ? {} : { line }) };
    } finally {
      state.guard.leave();
    }
  }

  #take(statement: Insert | string): void {
    const { connection } = this.#state;
    const { totalChanges } = connection;
    const isText = this.#reader.isUtf8;
    if (!isText) this.#rawAt ||= this.#reader.line;
    this.#last = 'other';
    if (typeof statement !== 'string') this.#insert(statement);
    else if (isText) this.#interpret(Buffer.from(statement, 'latin1').toString(), false);
    else this.#interpret(statement, true);
    if (connection.totalChanges !== totalChanges) this.#lastChange = this.#state.countChanges();
    if (!connection.violatesForeignKeys) this.#violatedAt = 0;
    else this.#violatedAt ||= this.#reader.line;
  }

  #insert(insert: Insert): void {
    const { recorder, statements, watch } = this.#state;
    const compiled = this.#compile(() => statements.get(insert.sql, 0));
    if (compiled === null) return;
    const { statement } = compiled;
    recorder?.begin();
    watch.enter(this.#limits, false, statement);
    try {
      statement.bindPacked(insert);
      statement.step();
    } finally {
      watch.leave();
      statements.release(compiled);
    }
  }

  /** With `isRaw`, `sql` is not UTF-8, and has one character for each byte. */
  #interpret(sql: string, isRaw: boolean): void {
    if (sql.startsWith('.')) {
      if (HARMLESS.test(sql)) return;
      const text = `${/^\S{1,20}/.exec(sql)?.[0]} is a command of the shell`;
      throw refused(`${text}. Run the file with .read in quorlite shell`);
    }
    if (sql.includes('\0')) throw refused('the statement has a NUL byte. The file may be damaged');
    if (isRaw && tokensIn(sql).some(({ text }) => !text.startsWith("'") && !isUtf8Text(text)))
      throw refused('a name is not UTF-8. Save the file as UTF-8');
    // VACUUM cannot run in a transaction, and changes no data.
    if (/^VACUUM(?:\s+\w+)?\s*(?:;\s*)?$/i.test(sql)) return;
    const converted = this.#convertsFts ? asFts5(sql) : sql;
    this.#schema.execute(converted, (one) => this.#execute(one, isRaw));
  }

  #execute(sql: string, isRaw = false, isOwn = false): void {
    const { connection, statements } = this.#state;
    // An offset above 0 keeps the statement out of the cache.
    const get = (): Compiled | null => statements.get(` ${sql}`, 1);
    const compiled = this.#compile(isRaw ? () => connection.withBytes(get) : get);
    if (compiled === null) return;
    const { control, pragma } = compiled;
    this.#hasChangedSchema ||= compiled.schemaChange !== null;
    try {
      if (pragma?.kind === 'setting') {
        // As in SQLite, foreign keys cannot be switched inside a transaction.
        if (this.#begunAt === 0 || !('foreignKeys' in pragma.change))
          this.#state.set(pragma.change, false);
        statements.clear();
      } else if (pragma?.kind === 'request' && pragma.name === DEFER_KEYS) return;
      else if (control !== null && !isOwn) this.#control(control, sql);
      else this.#executor.execute(compiled, { sql, positional: [], named: [] }, 0);
    } finally {
      this.#writer.rewind(0);
      statements.release(compiled);
    }
  }

  #compile(get: () => Compiled | null): Compiled | null {
    const { watch } = this.#state;
    watch.enter(this.#limits, false, null);
    try {
      return get();
    } catch (error) {
      if (!(error instanceof SqliteError) || !/^no such module: fts[34]/i.test(error.message))
        throw error;
      throw refused(`${error.message}. Use fts5, or load the file with --convert-fts`);
    } finally {
      watch.leave();
    }
  }

  #control(control: Control, sql: string): void {
    const run = (own: string): void => this.#execute(own, false, true);
    const { kind } = control;
    const wasOpen = this.#begunAt > 0;
    const begins = kind === 'begin' || (kind === 'savepoint' && !wasOpen);
    if (begins === wasOpen && !('savepoint' in control))
      throw refused(
        begins
          ? 'cannot start a transaction within a transaction'
          : `cannot ${kind} - no transaction is active`,
      );
    if (begins) {
      run(`SAVEPOINT ${SAVEPOINT}`);
      this.#begunAt = this.#reader.line;
    }
    if ('savepoint' in control) {
      if (control.savepoint === SAVEPOINT.slice(1, -1))
        throw refused('the savepoint name is reserved');
      run(sql);
    }
    this.#levels = levelsAfter(this.#levels, control);
    if (this.#levels.length > 0) return;
    if (kind === 'rollback') {
      run(`ROLLBACK TO ${SAVEPOINT}`);
      this.#last = 'rollback';
    }
    run(`RELEASE ${SAVEPOINT}`);
    this.#begunAt = 0;
  }

  #finish(convertsFts: boolean): ScriptOutcome {
    const { connection, guard } = this.#state;
    if (this.#begunAt > 0) {
      const text = 'the script ends inside the transaction that begins here. It may be cut off';
      throw new ScriptError(this.#begunAt, text);
    }
    if (this.#last === 'nothing')
      throw new ScriptError(0, 'the file is empty, or has no statements');
    if (this.#last === 'rollback')
      throw new ScriptError(0, 'it ends with ROLLBACK, as the dump of a damaged database does');
    if (this.#violatedAt > 0)
      throw new ScriptError(this.#violatedAt, 'FOREIGN KEY constraint failed');
    try {
      this.#schema.finish();
      if (this.#isInSession) this.#schema.dropOwnTable();
      const schema = convertsFts ? guard.asOwner(() => schemaRows(connection)) : [];
      for (const sql of ftsConversion(schema)) this.#execute(sql);
      const isNew = this.#hasChangedSchema || this.#schema.hasDefined || convertsFts;
      if (isNew)
        for (const sql of guard.asOwner(() => graphRemoval(connection))) this.#execute(sql);
      guard.leave();
      const warnings = this.#schema.hasDefined || convertsFts ? missingModules(connection) : [];
      if (isNew) warnings.push(...unusableObjects(connection));
      if (this.#rawAt > 0)
        warnings.push(`Line ${this.#rawAt} is the first that is not UTF-8. Its bytes were kept`);
      this.#state.commit(this.#limits);
      const { lastInsertRowid, changes } = this.#lastChange;
      const done = { lastInsertRowid: String(lastInsertRowid), rowsAffected: changes, warnings };
      return this.#isInSession ? { ...done, isInSession: true } : done;
    } catch (error) {
      throw new ScriptError(0, describeFailure(error, this.#state, null).message);
    }
  }
}

/** An error that belongs to another line than the current one, or with 0, to none. */
class ScriptError extends SqliteError {
  readonly line: number;

  constructor(line: number, message: string) {
    super(RESULT.error, message);
    this.line = line;
  }
}

function isUtf8Text(bytes: string): boolean {
  return isUtf8(Buffer.from(bytes, 'latin1'));
}

function refused(message: string): SqliteError {
  return new SqliteError(RESULT.error, message);
}
