import { Script } from '../load/script.ts';
import type { Statement } from '../request/command.ts';
import { encodeOutcome, partOfWork } from '../request/script-part.ts';
import type { TableRights } from '../request/table-rights.ts';
import type { Connection } from '../wasm/connection.ts';
import type { ChangeRecorder } from './change-recorder.ts';
import { ConnectionState } from './connection-state.ts';
import { Request } from './request.ts';
import { QUIET_RULES, type SqlRules } from './rules.ts';
import { SHORT_TEXT_LENGTH } from './statements.ts';
import type { Done, Limits, Settings, Unfinished, ConnectionWork } from './work.ts';

/**
 * The fixed cost of preparing one statement, expressed in characters of SQL. The total cost of
 * preparing a statement is estimated as this number plus the length of its SQL.
 */
const STATEMENT_LENGTH = 20;

/** Options of `Runner`. */
export interface RunnerOptions {
  /** Returns the time of a monotonic clock, in milliseconds. */
  readonly now: () => number;
  /** Receives the rows that requests change; null if recording is off. */
  readonly recorder: ChangeRecorder | null;
  /**
   * Returns a number that changes whenever another connection has changed the database, or NaN if
   * that is unknown. The database must not change while a request runs.
   */
  readonly version: () => number;
  /** Default: `QUIET_RULES`. */
  readonly rules?: SqlRules | undefined;
}

/**
 * Runs clients' requests on a connection. The runner installs its own SQLite authorizer, progress
 * handler and limits on that connection. If a request exceeds its time or size budget, `run`
 * returns it unfinished, and another runner (`other` below) can resume it.
 *
 * ```ts
 * const runner = new Runner(sqlite.open('main.db', { readOnly: false }), options);
 * const outcome = runner.run(work, { ...DEFAULT_LIMITS, budget });
 * if (outcome.kind === 'done') reply(outcome.results);
 * else other.run(work, DEFAULT_LIMITS, outcome);
 * ```
 */
export class Runner {
  /** Whether the previous request has ended, and left the connection unfit for other clients. */
  isSpoiled = false;
  readonly #session: ConnectionState;
  readonly #versionOf: () => number;
  /** The version of the database during the previous request. */
  #version = NaN;
  /** The script whose transaction is open. */
  #script: Script | null = null;
  /** Set if the previous request is unfinished, and has kept its state on the connection. */
  #pauseId: string | null = null;

  constructor(connection: Connection, options: RunnerOptions) {
    this.#session = new ConnectionState(connection, options.now, options.recorder);
    this.#session.rules = options.rules ?? QUIET_RULES;
    this.#versionOf = options.version;
  }

  /** Sets the PRAGMAs that the database stores, for the next requests. */
  set settings(settings: Settings) {
    this.#session.settings = settings;
  }

  /**
   * Runs a request, or resumes an unfinished one at `from`. A resumed request has the same results
   * as an uninterrupted one. Statement errors are returned as results. If the previous request left
   * a transaction open, this request runs inside it.
   *
   * @throws if the storage fails. The caller must then close the connection, and cannot know
   *   whether the latest changes were written.
   */
  run(work: ConnectionWork, limits: Limits, from: Unfinished | null = null): Done | Unfinished {
    // A request that is not resumed here must not leave its state to another client.
    if (this.#pauseId !== null && from?.pauseId !== this.#pauseId) this.#session.leave();
    this.#pauseId = null;
    this.#enter(limits, work.rights);
    this.#session.statements.enter(work.isScript === true ? null : this.#session.rules);
    if (work.image !== undefined) this.#session.install(work.image);
    const script = this.#script;
    this.#script = null;
    const outcome =
      work.isScript === true
        ? this.#runPart(script ?? new Script(this.#session, limits, work.session), work, limits)
        : new Request(this.#session, work, limits, from).run();
    // Keep the client's temporary tables and PRAGMAs if its work continues on this connection. That
    // is so if a transaction is still open, or if the request will resume here. A request with a
    // `budget` (a limit on its use of the main thread) resumes on a worker thread instead.
    const continuesHere = outcome.kind === 'unfinished' ? limits.budget === null : outcome.isOpen;
    if (continuesHere && outcome.kind === 'done') return outcome;
    const temporary =
      work.mode === 'write' ? this.#session.keptTemporary(limits.temporaryBytesMax) : undefined;
    const left = temporary === undefined ? outcome : { ...outcome, temporary };
    if (continuesHere && left.kind === 'unfinished') {
      this.#pauseId = this.#session.randomId();
      return { ...left, pauseId: this.#pauseId };
    }
    if (work.mode === 'write') this.#session.shareStatistics();
    this.#session.reportDiscarded();
    this.#session.leave();
    this.isSpoiled = this.#session.isSpoiled;
    return left;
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
    this.#enter(limits, rights);
    prepared.enter(this.#session.rules);
    watch.enter(limits, true, null);
    try {
      return statements.every(({ sql }) => prepared.onlyReads(sql));
    } finally {
      watch.leave();
    }
  }

  #runPart(script: Script, work: ConnectionWork, limits: Limits): Done {
    const outcome = script.run(partOfWork(work), limits);
    const isOpen = outcome === null;
    if (isOpen) this.#script = script;
    return { kind: 'done', results: encodeOutcome(outcome), settings: null, isOpen };
  }

  #enter(limits: Limits, rights: TableRights | undefined): void {
    const version = this.#versionOf();
    if (version !== this.#version) this.#session.statements.recheckSchema();
    this.#version = version;
    this.#session.enter(limits, rights ?? null);
  }
}
