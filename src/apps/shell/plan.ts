/**
 * Groups the statements of a script into requests.
 *
 * Statements are sent in batches, and each batch runs as one transaction. If a statement fails, the
 * whole batch is rolled back. The shell then resends the part of the batch before that statement,
 * so the effect is the same as if the script had stopped at the error.
 *
 * Statements that behave differently inside a transaction, such as VACUUM, are never batched.
 */

/** A statement and the line it begins on, counted from 1. */
export interface PlacedStatement {
  readonly sql: string;
  readonly line: number;
}

/** Statements that the shell sends to the cluster in one request. */
export type PlannedRequest =
  /** Independent statements that are sent together for speed. */
  | { readonly kind: 'batch'; readonly statements: readonly PlacedStatement[] }
  /** A statement that must not be inside a transaction. */
  | { readonly kind: 'alone'; readonly statement: PlacedStatement }
  /** The statements between an explicit BEGIN and COMMIT. */
  | {
      readonly kind: 'transaction';
      readonly begin: PlacedStatement;
      readonly statements: readonly PlacedStatement[];
    };

/** An error in a script, with its line number. */
export class ScriptError extends Error {
  override readonly name = 'ScriptError';
  readonly line: number;

  constructor(line: number, message: string) {
    super(message);
    this.line = line;
  }
}

/** The category of a statement, which determines how it is batched. */
export type StatementRole = 'write' | 'read' | 'alone' | 'begin' | 'commit' | 'rollback';

/** Batch size: large enough to amortize the request overhead, small enough to show progress. */
const STATEMENTS_MAX = 500;
/** Maximum length of the SQL in one batch, in UTF-16 code units. */
const LENGTH_MAX = 256 * 1024;
/** Maximum number of queries per batch. It is low because all their rows arrive in one response. */
const READS_MAX = 50;

/** Statements that behave differently, or do not work, inside a transaction. */
const ALONE = new Set(['pragma', 'vacuum', 'attach', 'detach', 'savepoint', 'release']);
const READS = new Set(['select', 'values', 'explain']);

/** Groups statements into requests, preserving their order. */
export class ScriptPlan {
  #batch: PlacedStatement[] = [];
  #length = 0;
  #reads = 0;
  #begin: PlacedStatement | null = null;
  #transaction: PlacedStatement[] = [];

  /** The BEGIN statement of the open transaction; null outside a transaction. */
  get begin(): PlacedStatement | null {
    return this.#begin;
  }

  /**
   * Adds the next statement, and returns the requests that are ready to send.
   *
   * @throws {ScriptError} for a nested BEGIN, or a COMMIT or ROLLBACK without BEGIN
   */
  add(statement: PlacedStatement): readonly PlannedRequest[] {
    const role = roleOf(statement.sql);
    if (this.#begin !== null) return this.#addInside(this.#begin, statement, role);
    switch (role) {
      case 'begin':
        this.#begin = statement;
        return this.flush();
      case 'commit':
      case 'rollback':
        throw new ScriptError(statement.line, 'no transaction is active');
      case 'alone':
        return [...this.flush(), { kind: 'alone', statement }];
      case 'read':
      case 'write':
        return this.#addToBatch(statement, role);
    }
  }

  /** Returns the pending batch as a request, even if it is not full. */
  flush(): readonly PlannedRequest[] {
    if (this.#batch.length === 0) return [];
    const statements = this.#batch;
    this.discardBatch();
    return [{ kind: 'batch', statements }];
  }

  /** Empties the pending batch without sending its statements. */
  discardBatch(): void {
    this.#batch = [];
    this.#length = 0;
    this.#reads = 0;
  }

  /** Discards the open transaction. None of its statements have been sent. */
  abandon(): void {
    this.#begin = null;
    this.#transaction = [];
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
    const statements = this.#transaction;
    switch (role) {
      case 'begin':
        throw new ScriptError(
          statement.line,
          `cannot start a transaction within the transaction begun on line ${begin.line}`,
        );
      case 'commit':
        this.abandon();
        return statements.length === 0 ? [] : [{ kind: 'transaction', begin, statements }];
      case 'rollback':
        this.abandon();
        return [];
      case 'alone':
      case 'read':
      case 'write':
        statements.push(statement);
        return [];
    }
  }

  #addToBatch(statement: PlacedStatement, role: 'read' | 'write'): readonly PlannedRequest[] {
    const due = this.#length + statement.sql.length > LENGTH_MAX ? this.flush() : [];
    this.#batch.push(statement);
    this.#length += statement.sql.length;
    if (role === 'read') this.#reads++;
    const full = this.#batch.length >= STATEMENTS_MAX || this.#reads >= READS_MAX;
    return full ? [...due, ...this.flush()] : due;
  }
}

/** Classifies a statement. `sql` must not start with white space or a comment. */
export function roleOf(sql: string): StatementRole {
  const word = /^[A-Za-z]+/.exec(sql);
  const first = word?.[0].toLowerCase() ?? '';
  if (first === 'with') return READS.has(verbAfterWith(sql)) ? 'read' : 'write';
  if (first === 'begin') return 'begin';
  if (first === 'commit' || first === 'end') return 'commit';
  // ROLLBACK TO a savepoint leaves the transaction open.
  if (first === 'rollback') return /\bto\b/i.test(sql) ? 'alone' : 'rollback';
  if (ALONE.has(first)) return 'alone';
  return READS.has(first) ? 'read' : 'write';
}

/** Matches SQL tokens: strings, quoted identifiers, comments, parentheses and words. */
const TOKENS = /'[^']*'|"[^"]*"|`[^`]*`|\[[^\]]*\]|--.*|\/\*[^]*?\*\/|[()]|[a-z_]\w*/gi;
const VERBS = /^(?:select|values|insert|replace|update|delete)$/i;

/** Returns the main verb after a WITH clause, such as `select`; empty if there is none. */
function verbAfterWith(sql: string): string {
  let depth = 0;
  for (const [token] of sql.matchAll(TOKENS)) {
    if (token === '(') depth++;
    else if (token === ')') depth--;
    else if (depth === 0 && VERBS.test(token)) return token.toLowerCase();
  }
  return '';
}
