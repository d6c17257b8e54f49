import { Readable } from 'node:stream';

import { isOutcomeUnknown } from '../../base/pure/error-table.ts';
import { messageOf, QuorliteError } from '../../base/pure/errors.ts';
import { BEGIN, COMMIT, untilError } from '../../sdk/api/open-transaction.ts';
import { DEFAULTS, sqlRequestOf } from '../../sdk/api/options.ts';
import type { Outcome, SqlRequest } from '../../sdk/api/port.ts';
import { SessionPort } from '../../sdk/api/session-port.ts';
import type { HttpPort } from '../../sdk/remote/http-port.ts';
import { describeLoss } from '../../sqlite/execute/temporary-schema.ts';
import type { Statement } from '../../sqlite/request/command.ts';
import type { ScriptFailure } from '../../sqlite/request/script-part.ts';
import { isQueryOnly, SQLITE_SESSION } from '../../sqlite/request/session-state.ts';
import { WARNS } from '../load/file.ts';
import type { Connection, RequestSettings, RunSettings, StatementOutcome } from './connection.ts';
import { roleOf } from './plan.ts';

/** Maximum attempts for a write that is rolled back because the leader was lost. */
const TRIES_MAX = 3;

/** Unlike BEGIN IMMEDIATE, this also works under `PRAGMA query_only`. */
const PLAIN_BEGIN: Statement = { sql: 'BEGIN', positional: [], named: [] };
const ROLLBACK: Statement = { sql: 'ROLLBACK', positional: [], named: [] };

const END_TRANSACTION: Statement = {
  ...ROLLBACK,
  condition: { kind: 'not', condition: { kind: 'autocommit' } },
};

/** The shell's HTTP connection to one database of a cluster. */
export class Client implements Connection, AsyncDisposable {
  /** The name of the database. */
  database: string;
  /** The connection to the current database. */
  port: HttpPort;
  readonly #cluster: HttpPort;
  readonly #warned = new Set<string>();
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
    { transaction, stopsWrites, signal, ...settings }: RunSettings,
  ): Promise<readonly StatementOutcome[]> {
    const bound = statements.map((sql) => ({ sql, positional: [], named: [] }));
    const [isAtomic, isJoined] = [transaction === true, transaction === 'until-error'];
    const steps = isJoined ? [...untilError(bound), END_TRANSACTION] : bound;
    const question = {
      ...sqlRequestOf(steps, settings, DEFAULTS),
      bigints: true,
      isAtomic,
      signal,
    };
    const roles = statements.map(roleOf);
    if (transaction === 'trial') {
      const mayStayOpen = stopsWrites && roles.includes('write');
      return (await runTrial(this.#session, { ...question, mayStayOpen })).map(toOutcome);
    }
    const isWrite = roles.includes('write') && (isAtomic || !roles.includes('alone'));
    if (stopsWrites && isWrite && !isJoined)
      return (await runCancellable(this.#session, question)).map(toOutcome);
    try {
      return (await this.#session.query(question)).outcomes.map(toOutcome);
    } catch (cause) {
      if (signal?.aborted !== true || roles.every((role) => role === 'read')) throw cause;
      // The node may still complete the write after the client has stopped waiting.
      throw new QuorliteError('unknown-outcome', messageOf(cause), { cause });
    }
  }

  /** A load runs outside the session. Returns the error if that would bypass a safeguard. */
  whyNoLoad(): string | null {
    const { state } = this.#session.session;
    if (isQueryOnly(state)) return 'Cannot load data: send PRAGMA query_only = OFF first';
    const lost = state?.temporary?.at(0);
    return lost === undefined ? null : describeLoss(lost);
  }

  async load(
    script: Iterable<Uint8Array>,
    { signal }: RequestSettings,
  ): Promise<ScriptFailure | null> {
    const error = this.whyNoLoad();
    if (error !== null) return { error };
    const { foreignKeys, recursiveTriggers, switches } =
      this.#session.session.state ?? SQLITE_SESSION;
    const pragmas = [
      ...(foreignKeys === null ? [] : [`foreign_keys = ${foreignKeys}`]),
      ...(recursiveTriggers === null ? [] : [`recursive_triggers = ${recursiveTriggers}`]),
      ...switches.map((name) => `${name} = ON`),
    ];
    function* pieces(): Generator<Uint8Array> {
      yield Buffer.from(`${pragmas.map((pragma) => `PRAGMA ${pragma};`).join('')}BEGIN;`);
      yield* script;
      yield Buffer.from('COMMIT;');
    }
    // Each statement of a script can be a load, and they would all have the same warning.
    const onWarning = (message: string): void => {
      const kind = message.replace(/^Line \d+/, '');
      if (!this.#warned.has(kind)) WARNS.onWarning?.(message);
      this.#warned.add(kind);
    };
    return this.port.tryLoad(Readable.from(pieces()), { onWarning, signal });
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
      port.session.rollBack();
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

/**
 * Runs statements up to the first error, and rolls them back. With `mayStayOpen`, the rollback is
 * a second request, so that the node stops if the user cancels.
 */
async function runTrial(port: SessionPort, question: SqlRequest): Promise<readonly Outcome[]> {
  const steps = untilError([PLAIN_BEGIN, ...question.statements]);
  const statements = question.mayStayOpen ? steps : [...steps, ROLLBACK];
  try {
    const how = question.mayStayOpen ? 'execute' : 'query';
    const { outcomes } = await port[how]({ ...question, statements });
    return outcomes[0]?.kind === 'error' ? outcomes.slice(0, 1) : outcomes.slice(1, steps.length);
  } catch (cause) {
    if (!isOutcomeUnknown(cause)) throw cause;
    const text = 'the transaction got no answer, and has changed nothing';
    throw new QuorliteError('transaction-ended', text, { cause });
  } finally {
    port.session.rollBack();
  }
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
