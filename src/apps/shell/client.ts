import { messageOf, QuorliteError } from '../../base/pure/errors.ts';
import { BEGIN, COMMIT, untilError } from '../../sdk/api/open-transaction.ts';
import { DEFAULTS, sqlRequestOf } from '../../sdk/api/options.ts';
import type { Outcome, SqlRequest } from '../../sdk/api/port.ts';
import { SessionPort } from '../../sdk/api/session-port.ts';
import type { HttpPort } from '../../sdk/remote/http-port.ts';
import { SQLITE_SESSION } from '../../sqlite/request/session-state.ts';
import type { Connection, RunSettings, StatementOutcome } from './connection.ts';
import { roleOf } from './plan.ts';

/** Maximum attempts for a write that is rolled back because the leader was lost. */
const TRIES_MAX = 3;

/** The shell's HTTP connection to one database of a cluster. */
export class Client implements Connection, AsyncDisposable {
  /** The name of the database. */
  database: string;
  /** The connection to the current database. */
  port: HttpPort;
  readonly #cluster: HttpPort;
  #session: SessionPort;

  constructor(port: HttpPort, database: string) {
    this.database = database;
    this.port = port;
    this.#cluster = port;
    this.#session = SessionPort.begin(port, SQLITE_SESSION);
  }

  /** Switches to another database. @throws {QuorliteError} `unknown-database` */
  async use(database: string): Promise<void> {
    const port = this.#cluster.database(database);
    await port.query(sqlRequestOf([{ sql: 'SELECT 1', positional: [], named: [] }], {}, DEFAULTS));
    this.database = database;
    this.port = port;
    this.#session = SessionPort.begin(port, SQLITE_SESSION);
  }

  async run(
    statements: readonly string[],
    { transaction: isAtomic, stopsWrites, signal, ...settings }: RunSettings,
  ): Promise<readonly StatementOutcome[]> {
    const bound = statements.map((sql) => ({ sql, positional: [], named: [] }));
    const question = {
      ...sqlRequestOf(bound, settings, DEFAULTS),
      bigints: true,
      isAtomic,
      signal,
    };
    const roles = statements.map(roleOf);
    const isWrite = roles.includes('write') && (isAtomic || !roles.includes('alone'));
    if (stopsWrites && isWrite)
      return (await runCancellable(this.#session, question)).map(toOutcome);
    try {
      return (await this.#session.query(question)).outcomes.map(toOutcome);
    } catch (cause) {
      if (signal?.aborted !== true || roles.every((role) => role === 'read')) throw cause;
      // The node may still complete the write after the client has stopped waiting.
      throw new QuorliteError('unknown-outcome', messageOf(cause), { cause });
    }
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.#cluster.close();
  }
}

/**
 * Runs statements in an interactive transaction, so that the user can cancel them before the
 * commit. An ordinary write request cannot be cancelled, because the node completes it even if the
 * client disconnects.
 */
async function runCancellable(
  port: SessionPort,
  question: SqlRequest,
): Promise<readonly Outcome[]> {
  for (let tries = 1; ; tries++) {
    try {
      return await runOpen(port, question);
    } catch (error) {
      const isOver = error instanceof QuorliteError && error.code === 'transaction-ended';
      if (!isOver || tries === TRIES_MAX) throw error;
    }
  }
}

async function runOpen(port: SessionPort, question: SqlRequest): Promise<readonly Outcome[]> {
  const { isAtomic, signal } = question;
  const steps = untilError([BEGIN, ...question.statements]);
  const open = { ...question, isAtomic: false };
  const begun = await port.execute({ ...open, statements: steps, mayStayOpen: true });
  const failed = begun.outcomes.findIndex(({ kind }) => kind === 'error');
  const outcomes = begun.outcomes.slice(failed === 0 ? 0 : 1, failed < 0 ? undefined : failed + 1);
  // A statement may have ended the transaction, for example with `ON CONFLICT ROLLBACK`.
  if (port.session.transaction === null) return outcomes;
  if (signal?.aborted === true || (failed >= 0 && isAtomic)) {
    port.session.rollBack();
    signal?.throwIfAborted();
    return outcomes;
  }
  // Commit even if the statement failed, because `INSERT OR FAIL` must keep the rows that it
  // inserted before the error. The commit has no abort signal, so Ctrl-C cannot interrupt it.
  const end = { ...open, statements: [COMMIT], signal: null };
  const [committed] = (await port.execute(end)).outcomes;
  return committed?.kind === 'error' ? [committed] : outcomes;
}

function toOutcome(outcome: Outcome): StatementOutcome {
  if (outcome.kind === 'error') return outcome;
  const { columns, values, rowsAffected, lastInsertRowid } = outcome;
  if (columns.length === 0) return { kind: 'done', rowsAffected, lastInsertRowid };
  const rows = Array.from({ length: values.length / columns.length }, (_, at) =>
    values.slice(at * columns.length, (at + 1) * columns.length),
  );
  return { kind: 'rows', rows: { columns, rows } };
}
