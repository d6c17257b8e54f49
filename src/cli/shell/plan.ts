/**
 * Groups the statements of a script into requests.
 *
 * Statements are sent in batches, and each batch runs as one transaction. If a statement fails, the
 * whole batch is rolled back. The shell then resends the part of the batch before that statement,
 * so the effect is the same as if the script had stopped at the error.
 *
 * Statements that behave differently inside a transaction, such as VACUUM, are never batched.
 *
 * Between requests, temporary tables have a limit of size, and do not survive a change of leader.
 * So from the creation of one on, requests are held back, and sent as one.
 */

import { foldName } from '../../base/pure/text.ts';
import { controlOf, type Levels, levelsAfter, NO_LEVELS } from '../../sqlite/text/control.ts';
import { tokensIn } from '../../sqlite/text/names.ts';
import { HeldStatements, needsLoad, type PlacedStatement } from './held-statements.ts';
import { ScriptError } from './script-error.ts';

export type { PlacedStatement } from './held-statements.ts';

/** Statements that the shell sends to the cluster in one request. */
export type PlannedRequest =
  | PlainRequest
  /** Requests that share their temporary tables. */
  | { readonly kind: 'joined'; readonly requests: readonly PlainRequest[] }
  /** A transaction that is sent as a file. */
  | { readonly kind: 'load'; readonly held: HeldStatements };

/** A list of statements. */
export type PlainRequest =
  /** Independent statements that are sent together for speed. */
  | { readonly kind: 'batch'; readonly statements: readonly PlacedStatement[] }
  /** A statement that must not be inside a transaction. */
  | { readonly kind: 'alone'; readonly statement: PlacedStatement }
  /** The statements between an explicit BEGIN and COMMIT, or for a `trial`, ROLLBACK. */
  | {
      readonly kind: 'transaction' | 'trial';
      readonly begin: PlacedStatement;
      readonly statements: readonly PlacedStatement[];
    };

/** The category of a statement, which determines how it is batched. */
export type StatementRole = 'write' | 'read' | 'alone' | 'begin' | 'commit' | 'rollback';

/** Batch size: large enough to amortize the request overhead, small enough to show progress. */
const STATEMENTS_MAX = 500;
/** Maximum length of the SQL in one batch, in UTF-16 code units. */
const LENGTH_MAX = 256 * 1024;
/** Maximum number of queries per batch. It is low because all their rows arrive in one response. */
const READS_MAX = 50;

/** Statements that behave differently, or do not work, inside a transaction. */
const ALONE = new Set(['pragma', 'vacuum', 'attach', 'detach']);
const READS = new Set(['select', 'values', 'explain']);

/** Requests are joined until they have this many statements, or this much SQL. */
const JOINED_STATEMENTS_MAX = 20_000;
const JOINED_LENGTH_MAX = 2 * 1024 * 1024;

const CREATES_TEMPORARY = /^CREATE\s+(?:TEMP(?:ORARY)?\s|\w+\s+(?:IF\s+NOT\s+EXISTS\s+)?temp\.)/i;

/** Groups statements into requests, preserving their order. */
export class ScriptPlan {
  #batch: PlacedStatement[] = [];
  #length = 0;
  #reads = 0;
  #begin: PlacedStatement | null = null;
  #transaction = new HeldStatements(0);
  #levels: Levels = NO_LEVELS;
  #hasFailed = false;
  /** The requests that are held back, and the size of the script since the first. */
  #joined: { readonly requests: PlainRequest[]; count: number; length: number } | null = null;
  /** A load that leaves temporary objects waits, because at a script's end they have no limit. */
  #load: HeldStatements | null = null;

  /** The BEGIN statement of the open transaction; null outside a transaction. */
  get begin(): PlacedStatement | null {
    return this.#begin;
  }

  /** Whether no request can hold the open transaction. */
  get isLoad(): boolean {
    return this.#transaction.isLoad;
  }

  /**
   * Adds the next statement, and returns the requests that are ready to send.
   *
   * @throws {ScriptError} for a nested BEGIN, a COMMIT or ROLLBACK without BEGIN, or a COMMIT
   *   after `failTransaction`
   */
  add(statement: PlacedStatement): readonly PlannedRequest[] {
    const requests = this.#join(statement);
    const due = this.#takeLoad();
    const last = requests.at(-1);
    if (last?.kind !== 'load' || !last.held.leavesTemporary) return [...due, ...requests];
    this.#load = last.held;
    return [...due, ...requests.slice(0, -1)];
  }

  #join(statement: PlacedStatement): readonly PlannedRequest[] {
    const { sql } = statement;
    const begins = this.#joined === null && CREATES_TEMPORARY.test(sql);
    const earlier = begins ? this.#takeBatch() : [];
    if (begins) this.#joined = { requests: [], count: 0, length: 0 };
    const [requests, joined] = [this.#plan(statement), this.#joined];
    if (joined === null) return requests;
    joined.count++;
    joined.length += sql.length;
    const isFull = joined.count > JOINED_STATEMENTS_MAX || joined.length > JOINED_LENGTH_MAX;
    if (isFull || requests.some(({ kind }) => kind === 'load'))
      return [...earlier, ...this.#takeJoined(), ...requests];
    joined.requests.push(...(requests as readonly PlainRequest[]));
    return earlier;
  }

  #plan(statement: PlacedStatement): readonly PlannedRequest[] {
    const role = roleOf(statement.sql);
    if (this.#begin === null && needsLoad(statement.sql)) return this.#addLoad(statement, role);
    const control = controlOf(statement.sql);
    if (control !== null) this.#levels = levelsAfter(this.#levels, control);
    if (this.#begin !== null) return this.#addInside(this.#begin, statement, role);
    if (role === 'begin' || control?.kind === 'savepoint') {
      this.#begin = statement;
      this.#transaction = new HeldStatements(statement.line);
      if (role !== 'begin' || lacksSemicolon(statement)) this.#transaction.add(statement);
      return this.#takeBatch();
    }
    switch (role) {
      case 'commit':
      case 'rollback':
        throw new ScriptError(statement.line, 'no transaction is active');
      case 'alone':
        return [...this.#takeBatch(), { kind: 'alone', statement }];
      case 'read':
      case 'write':
        return this.#addToBatch(statement, role);
    }
  }

  /** Returns the pending batch as a request, even if it is not full. */
  flush(): readonly PlannedRequest[] {
    if (this.#joined === null) return [...this.#takeLoad(), ...this.#takeBatch()];
    this.#joined.requests.push(...this.#takeBatch());
    return this.#takeJoined();
  }

  /** Empties the pending batch without sending its statements. */
  discardBatch(): void {
    this.#takeBatch();
    this.#joined = null;
    this.#load?.discard();
    this.#load = null;
  }

  /** Discards the open transaction. None of its statements have been sent. */
  abandon(): void {
    this.#takeTransaction().discard();
  }

  /**
   * Keeps the open transaction from being sent. It stays open, because its remaining statements
   * would otherwise commit one by one.
   */
  failTransaction(): void {
    this.#hasFailed = this.#begin !== null;
  }

  /** Leaves out statements after an error. A transaction that they leave open has failed. */
  skip(statements: readonly PlacedStatement[]): void {
    const [first] = statements;
    if (first === undefined) return;
    if (this.#begin === null) {
      const controls = statements.flatMap(({ sql }) => controlOf(sql) ?? []);
      this.#levels = controls.reduce(levelsAfter, NO_LEVELS);
      if (this.#levels.length > 0) this.#begin = first;
    }
    this.failTransaction();
  }

  /**
   * Ends the script, and returns the requests that still have to be sent.
   *
   * @throws {ScriptError} when a transaction is still waiting for its COMMIT
   */
  finish(): readonly PlannedRequest[] {
    if (this.#begin === null) return this.flush();
    throw new ScriptError(
      this.#begin.line,
      'this transaction has no COMMIT, so none of its statements were sent',
    );
  }

  #addInside(
    begin: PlacedStatement,
    statement: PlacedStatement,
    role: StatementRole,
  ): readonly PlannedRequest[] {
    switch (role) {
      case 'begin':
        throw new ScriptError(
          statement.line,
          `cannot start a transaction within the transaction begun on line ${begin.line}`,
        );
      case 'commit':
      case 'rollback':
        if (lacksSemicolon(statement)) this.#transaction.add(statement);
        return role === 'commit' ? this.#commit(begin) : this.#rollBack(begin);
      case 'alone':
      case 'read':
      case 'write':
        this.#transaction.add(statement);
        return this.#levels.length === 0 ? this.#commit(begin) : [];
    }
  }

  #rollBack(begin: PlacedStatement): readonly PlannedRequest[] {
    const { count, isLoad, statements } = this.#transaction;
    const isSent = count > 0 && !isLoad && !this.#hasFailed;
    this.abandon();
    return isSent ? [{ kind: 'trial', begin, statements }] : [];
  }

  #commit(begin: PlacedStatement): readonly PlannedRequest[] {
    if (this.#hasFailed) {
      this.abandon();
      throw new ScriptError(begin.line, 'the transaction was discarded after an earlier error');
    }
    const held = this.#takeTransaction();
    if (held.isLoad) return [{ kind: 'load', held }];
    return held.count === 0 ? [] : [{ kind: 'transaction', begin, statements: held.statements }];
  }

  #addLoad(statement: PlacedStatement, role: StatementRole): readonly PlannedRequest[] {
    if (role !== 'write')
      throw new ScriptError(statement.line, 'the statement is not UTF-8, or is too long');
    const held = new HeldStatements(statement.line);
    held.add(statement);
    return [...this.#takeBatch(), { kind: 'load', held }];
  }

  #takeTransaction(): HeldStatements {
    const held = this.#transaction;
    this.#begin = null;
    this.#hasFailed = false;
    this.#transaction = new HeldStatements(0);
    this.#levels = NO_LEVELS;
    return held;
  }

  #takeLoad(): readonly PlannedRequest[] {
    const held = this.#load;
    this.#load = null;
    return held === null ? [] : [{ kind: 'load', held }];
  }

  #takeBatch(): readonly PlainRequest[] {
    const statements = this.#batch;
    [this.#batch, this.#length, this.#reads] = [[], 0, 0];
    return statements.length === 0 ? [] : [{ kind: 'batch', statements }];
  }

  #takeJoined(): readonly PlannedRequest[] {
    const requests = this.#joined?.requests ?? [];
    this.#joined = null;
    const [first] = requests;
    const isOne =
      requests.length === 1 && (first?.kind !== 'batch' || first.statements.length === 1);
    return first === undefined || isOne ? requests : [{ kind: 'joined', requests }];
  }

  #addToBatch(statement: PlacedStatement, role: 'read' | 'write'): readonly PlannedRequest[] {
    const due = this.#length + statement.sql.length > LENGTH_MAX ? this.#takeBatch() : [];
    this.#batch.push(statement);
    this.#length += statement.sql.length;
    if (role === 'read') this.#reads++;
    const full = this.#batch.length >= STATEMENTS_MAX || this.#reads >= READS_MAX;
    return full ? [...due, ...this.#takeBatch()] : due;
  }
}

/** Classifies a statement. `sql` must not start with white space or a comment. */
export function roleOf(sql: string): StatementRole {
  const control = controlOf(sql);
  if (control !== null) return 'savepoint' in control ? 'alone' : control.kind;
  const word = /^[A-Za-z]+/.exec(sql);
  const first = word?.[0].toLowerCase() ?? '';
  if (first === 'with') return READS.has(verbAfterWith(sql)) ? 'read' : 'write';
  if (ALONE.has(first)) return 'alone';
  return READS.has(first) ? 'read' : 'write';
}

const NEXT_STATEMENT = new Set([
  ...READS,
  ...ALONE,
  ...'insert replace update delete create drop alter analyze reindex'.split(' '),
  ...'begin commit rollback savepoint release'.split(' '),
]);

/**
 * Whether another statement follows a BEGIN, COMMIT or ROLLBACK without a semicolon. Such a text is
 * sent with its transaction, so that SQLite reports the syntax error.
 */
function lacksSemicolon({ sql }: PlacedStatement): boolean {
  const words = tokensIn(sql).flatMap(({ text }) => (text === ';' ? [] : foldName(text)));
  const endsWithName = words.at(-2) === 'transaction';
  return words.slice(1, endsWithName ? -1 : undefined).some((word) => NEXT_STATEMENT.has(word));
}

const VERBS = /^(?:select|values|insert|replace|update|delete)$/i;

/** Returns the main verb after a WITH clause, such as `select`; empty if there is none. */
function verbAfterWith(sql: string): string {
  let depth = 0;
  for (const { text: token } of tokensIn(sql)) {
    if (token === '(') depth++;
    else if (token === ')') depth--;
    else if (depth === 0 && VERBS.test(token)) return foldName(token);
  }
  return '';
}
