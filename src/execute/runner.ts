import type { Statement } from '../command/command.ts';
import type { TableRights } from '../command/table-rights.ts';
import type { Connection } from '../engine/connection.ts';
import type { ChangeRecorder } from './change-recorder.ts';
import { Request } from './request.ts';
import { Session } from './session.ts';
import { SHORT_TEXT_LENGTH } from './statements.ts';
import type { Done, Limits, Settings, Unfinished, Work } from './work.ts';

/**
 * The fixed cost of preparing one statement, expressed in characters of SQL. The total cost of
 * preparing a statement is estimated as this number plus the length of its SQL.
 */
const STATEMENT_LENGTH = 20;

/**
 * Runs clients' requests on a connection. The runner installs its own SQLite authorizer, progress
 * handler and limits on that connection. If a request exceeds its time or size budget, `run`
 * returns it unfinished, and another runner (`other` below) can resume it.
 *
 * ```ts
 * const runner = new Runner(sqlite.open('main.db', { readOnly: false }));
 * const outcome = runner.run(work, { ...DEFAULT_LIMITS, budget });
 * if (outcome.kind === 'done') reply(outcome.results);
 * else other.run(work, DEFAULT_LIMITS, outcome);
 * ```
 */
export class Runner {
  readonly #session: Session;

  /**
   * `now` is a monotonic clock in milliseconds. `recorder` is attached to this connection, and
   * receives the rows that requests change.
   */
  constructor(
    connection: Connection,
    now: () => number = () => performance.now(),
    recorder: ChangeRecorder | null = null,
  ) {
    this.#session = new Session(connection, now, recorder);
  }

  /** Applies database settings, such as `foreign_keys`, to this connection. */
  set settings(settings: Settings) {
    this.#session.set(settings);
  }

  /**
   * Runs a request, or resumes an unfinished one at `from`. A resumed request has the same results
   * as an uninterrupted one. Statement errors are returned as results. If the previous request left
   * a transaction open, this request runs inside it.
   *
   * @throws if the storage fails. The caller must then close the connection, and cannot know
   *   whether the latest changes were written.
   */
  run(work: Work, limits: Limits, from: Unfinished | null = null): Done | Unfinished {
    this.#session.enter(limits.budget, work.rights ?? null);
    const outcome = new Request(this.#session, work, limits, from).run();
    // Keep the client's temporary tables and PRAGMAs if its work continues on this connection. That
    // is so if a transaction is still open, or if the request will resume here. A request with a
    // `budget` (a limit on its use of the main thread) resumes on a worker thread instead.
    const continuesHere = outcome.kind === 'unfinished' ? limits.budget === null : outcome.isOpen;
    if (!continuesHere) this.#session.leave();
    return outcome;
  }

  /**
   * Whether all `statements` are read-only, so that any connection may run them. Returns false if
   * that is unknown: the SQL is too long to check, or cannot be prepared (it may be valid for a
   * newer schema), or uses objects that `rights` do not allow.
   */
  onlyReads(statements: readonly Statement[], limits: Limits, rights?: TableRights): boolean {
    const length = statements.reduce((sum, { sql }) => sum + STATEMENT_LENGTH + sql.length, 0);
    if (length > SHORT_TEXT_LENGTH) return false;
    const { statements: prepared, watch } = this.#session;
    this.#session.enter(limits.budget, rights ?? null);
    watch.enter(limits, true, null);
    try {
      return statements.every(({ sql }) => prepared.onlyReads(sql));
    } finally {
      watch.leave();
    }
  }
}
