import { Readable } from 'node:stream';

import { isOutcomeUnknown } from '../../base/pure/error-table.ts';
import { messageOf, QuorliteError } from '../../base/pure/errors.ts';
import { BEGIN, COMMIT, untilError } from '../../sdk/api/open-transaction.ts';
import { DEFAULTS, sqlRequestOf } from '../../sdk/api/options.ts';
import type { Outcome, SqlPort, SqlRequest } from '../../sdk/api/port.ts';
import { SessionPort } from '../../sdk/api/session-port.ts';
import type { HttpPort } from '../../sdk/remote/http-port.ts';
import { describeLoss } from '../../sqlite/execute/temporary-schema.ts';
import type { Statement } from '../../sqlite/request/command.ts';
import { ENDED, keptIdOf, withKeptId } from '../../sqlite/request/kept-temporary.ts';
import type { ScriptFailure } from '../../sqlite/request/script-part.ts';
import {
  isQueryOnly,
  type SessionState,
  SQLITE_SESSION,
} from '../../sqlite/request/session-state.ts';
import { WARNS } from '../load/file.ts';
import type { Connection, LoadSettings, RunSettings, StatementOutcome } from './connection.ts';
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

/** Selects a temporary object that would change what a load does, if the load could see it. */
const IN_WAY_OF_LOAD = `SELECT type || ' "' || name || '"' FROM temp.sqlite_schema
  WHERE type = 'trigger' AND tbl_name COLLATE NOCASE IN (SELECT name FROM main.sqlite_schema)
  OR name NOT GLOB 'sqlite_*' AND name COLLATE NOCASE IN (SELECT name FROM main.sqlite_schema)`;

/** Stands for a load among the requests of a session. */
const LOAD: Statement = { sql: 'LOAD A SCRIPT', positional: [], named: [] };

/**
 * A node of release 0.8 runs a load outside its session. This makes it fail there, with the text
 * as an invalid path, before a statement can take a stored table for a temporary one.
 */
const NEEDS_TEMPORARY =
  "SELECT json_extract('0', iif(count(*), '$', " +
  "'a load with temporary objects needs the upgrade of all nodes')) FROM temp.sqlite_schema;";

const LOAD_LOST_TEMPORARY =
  'The transaction has committed, but a node of an earlier release has discarded its temporary ' +
  'objects. So this session has ended. Upgrade all nodes to keep such objects';

/** How long the end of a session may delay the shell. */
const CLOSE_MS = 1000;

/** The shell's HTTP connection to one database of a cluster. */
export class Client implements Connection, AsyncDisposable {
  /** The name of the database. */
  database: string;
  /** The connection to the current database. */
  port: HttpPort;
  readonly #cluster: HttpPort;
  readonly #warned = new Set<string>();
  #session: SessionPort;
  /** See `SessionState.keeping`. It is for the request in progress. */
  #keeping: NonNullable<SessionState['keeping']> = 'or undo';

  constructor(port: HttpPort, database: string) {
    this.database = database;
    this.port = port;
    this.#cluster = port;
    this.#session = this.#beginSession(port);
  }

  get hasTemporary(): boolean {
    return keptIdOf(this.#session.session.state) !== null;
  }

  /** Switches to another database. @throws {QuorliteError} `unknown-database` */
  async use(database: string): Promise<void> {
    const port = this.#cluster.database(database);
    await port.query(sqlRequestOf([{ sql: 'SELECT 1', positional: [], named: [] }], {}, DEFAULTS));
    await this.#closeSession();
    this.database = database;
    this.port = port;
    this.#session = this.#beginSession(port);
  }

  async run(
    statements: readonly string[],
    { transaction, stopsWrites, signal, isLast, ...settings }: RunSettings,
  ): Promise<readonly StatementOutcome[]> {
    this.#keeping = keepingOf(isLast);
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

  /** A file is loaded outside the session. Returns the error if that would bypass a safeguard. */
  async whyNoLoad(): Promise<string | null> {
    const refusal = this.#whyNoWrite();
    if (refusal !== null || !this.hasTemporary) return refusal;
    const statements = [{ sql: IN_WAY_OF_LOAD, positional: [], named: [] }];
    const [outcome] = (await this.#session.query(sqlRequestOf(statements, {}, DEFAULTS))).outcomes;
    if (outcome?.kind === 'error') return outcome.message;
    const object = outcome?.values[0];
    if (object === undefined) return null;
    return `Cannot load data: a load does not see the temporary ${String(object)}. Drop it first`;
  }

  /** Runs in the session only for temporary objects, because it then cannot run on a copy. */
  async load(
    script: Iterable<Uint8Array>,
    { signal, isLast, leavesTemporary }: LoadSettings,
  ): Promise<ScriptFailure | null> {
    const error = this.#whyNoWrite();
    if (error !== null) return { error };
    const { hasTemporary } = this;
    const state = this.#session.session.state ?? SQLITE_SESSION;
    const { foreignKeys, recursiveTriggers, switches } = state;
    const pragmas = [
      ...(foreignKeys === null ? [] : [`foreign_keys = ${foreignKeys}`]),
      ...(recursiveTriggers === null ? [] : [`recursive_triggers = ${recursiveTriggers}`]),
      ...switches.map((name) => `${name} = ON`),
    ];
    function* pieces(): Generator<Uint8Array> {
      yield Buffer.from(`${pragmas.map((pragma) => `PRAGMA ${pragma};`).join('')}BEGIN;`);
      if (hasTemporary) yield Buffer.from(NEEDS_TEMPORARY);
      yield* script;
      yield Buffer.from('COMMIT;');
    }
    // Each statement of a script can be a load, and they would all have the same warning.
    const onWarning = (message: string): void => {
      const kind = message.replace(/^Line \d+/, '');
      if (!this.#warned.has(kind)) WARNS.onWarning?.(message);
      this.#warned.add(kind);
    };
    const send = (session?: SessionState): ReturnType<HttpPort['tryLoad']> =>
      this.port.tryLoad(Readable.from(pieces()), { onWarning, signal }, session);
    if (!hasTemporary && !leavesTemporary) return (await send()).failure;
    const reply = await this.#session.session.ask({
      statements: [LOAD],
      mayStayOpen: false,
      leavesTemporary,
      signal,
      send: async () => {
        const { failure, state: next } = await send({ ...state, keeping: keepingOf(isLast) });
        const isLost = failure === null && next === undefined;
        if (isLost) onWarning(LOAD_LOST_TEMPORARY);
        const session = isLost ? withKeptId(state, ENDED.gone) : next;
        return { failure, transaction: null, session };
      },
    });
    return reply.failure;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#closeSession();
    await this.#cluster.close();
  }

  /** Returns the error for a load that `query_only` or a lost temporary object forbids. */
  #whyNoWrite(): string | null {
    const { state } = this.#session.session;
    if (isQueryOnly(state)) return 'Cannot load data: send PRAGMA query_only = OFF first';
    const lost = this.hasTemporary ? undefined : state?.temporary?.at(0);
    return lost === undefined ? null : describeLoss(lost);
  }

  /** Begins a session whose temporary objects the leader keeps. */
  #beginSession(port: HttpPort): SessionPort {
    const asking = (question: SqlRequest): SqlRequest => {
      const session = question.session && { ...question.session, keeping: this.#keeping };
      return { ...question, session };
    };
    const keeping: SqlPort = {
      execute: (question) => port.execute(asking(question)),
      query: (question) => port.query(asking(question)),
      abandon: (transaction) => port.abandon(transaction),
    };
    return SessionPort.begin(keeping, SQLITE_SESSION, { keepsTemporary: true });
  }

  /** Frees the temporary objects. After a failure, the leader does so when it needs the memory. */
  async #closeSession(): Promise<void> {
    if (!this.hasTemporary) return;
    const question = sqlRequestOf([], { timeoutMs: CLOSE_MS }, DEFAULTS);
    const { state: session } = this.#session.session;
    const signal = AbortSignal.timeout(CLOSE_MS);
    await Promise.allSettled([this.port.query({ ...question, session, signal })]);
  }
}

/** A request in the middle of a rebuild must not commit its DROP if its copy cannot be kept. */
function keepingOf(isLast: boolean | undefined): NonNullable<SessionState['keeping']> {
  return isLast === true ? 'if small' : 'or undo';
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
