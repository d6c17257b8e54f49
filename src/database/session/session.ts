import { isOutcomeUnknown } from '../../base/pure/error-table.ts';
import { type ErrorCode, hasCode, messageOf, QuorliteError } from '../../base/pure/errors.ts';
import type { Statement } from '../../sqlite/request/command.ts';
import { ENDED, keptIdOf, withKeptId } from '../../sqlite/request/kept-temporary.ts';
import {
  DEFER_KEYS,
  hasTemporary,
  mergeSession,
  QUERY_ONLY,
  type SessionState,
} from '../../sqlite/request/session-state.ts';
import {
  BEGUN,
  commitNothing,
  controlsIn,
  type Levels,
  levelsAfter,
  NO_LEVELS,
  onlyControl,
  startsWith,
} from '../../sqlite/text/control.ts';
import { createsTemporary } from '../../sqlite/text/creates-temporary.ts';
import { describeLost, type Played, playLost, type Verdict } from './lost-transaction.ts';

/** Errors that reject a request before it runs, and so leave its transaction unchanged. */
const REJECTED: ReadonlySet<ErrorCode> = new Set([
  'invalid-request',
  'too-large',
  'forgotten',
  'session-ended',
]);

/** A client carries its levels with each request. Longer ones count as those of BEGIN. */
const LEVELS_LENGTH_MAX = 10_000;

/** The transaction that the client of a session has begun. */
export type SessionTransaction =
  /** `name` is the token that continues the transaction. It is valid for one request. */
  | { readonly kind: 'open'; readonly levels: Levels; readonly name: string }
  /** The cluster has rolled it back, and the client has not ended it yet. */
  | { readonly kind: 'lost'; readonly levels: Levels; readonly reason: string };

/** What a session adds to each request, and takes from each reply. */
export interface Carried {
  /** The token of the open transaction, or null. */
  readonly transaction: string | null;
  /** In a reply, absent if it has not changed. */
  readonly session?: SessionState | undefined;
}

/** Options of `Session`. */
export interface SessionOptions {
  /** Rolls back the transaction with this token. */
  readonly abandon: (transaction: string) => void;
  /** The PRAGMAs and counters. Without them, each request uses those of the database. */
  readonly state?: SessionState | undefined;
  /** The transaction to continue. */
  readonly transaction?: SessionTransaction | null;
  /** Whether the caller asks the leader to keep the session's temporary objects. */
  readonly keepsTemporary?: boolean;
}

/** A request of a session. */
export interface SessionRequest<Reply> {
  readonly statements: readonly Statement[];
  readonly mayStayOpen: boolean;
  /** Whether the statements are only described, and not run. */
  readonly describes?: boolean;
  /** Whether the request may create temporary objects that `statements` do not show. */
  readonly leavesTemporary?: boolean;
  /** The signal with which the caller stops waiting for the reply. */
  readonly signal?: AbortSignal | null;
  /** Sends statements that give as many results as `statements`. */
  readonly send: (carried: Carried, statements: readonly Statement[]) => Promise<Reply>;
  /** Makes the reply to statements that needed no database. Without it, they fail too. */
  readonly succeed?: ((verdicts: readonly Verdict[]) => Reply) | undefined;
}

/**
 * What a SQLite connection holds between statements: its transaction, PRAGMAs and counters. The
 * caller sends the requests, to a database of this node or to another node. Requests in a
 * transaction must not overlap.
 *
 * Only the loss of kept temporary objects ends a session. One that loses its transaction runs
 * nothing until its client has ended that transaction, so that the second half of it cannot commit.
 */
export class Session {
  readonly #abandon: SessionOptions['abandon'];
  #shared: { state: SessionState | undefined };
  #transaction: SessionTransaction | null;
  readonly #keepsTemporary: boolean;
  /** Whether the open transaction may have created the session's first temporary objects. */
  #hasBegunTemporary = false;

  constructor({ abandon, state, transaction = null, keepsTemporary = false }: SessionOptions) {
    this.#abandon = abandon;
    this.#keepsTemporary = keepsTemporary;
    this.#shared = { state };
    this.#transaction = transaction;
  }

  get state(): SessionState | undefined {
    return this.#shared.state;
  }

  /** The transaction, or null in autocommit mode. */
  get transaction(): SessionTransaction | null {
    return this.#transaction;
  }

  /** Returns a session that has a transaction of its own, and shares everything else. */
  branch(): Session {
    const branch = new Session({ abandon: this.#abandon });
    branch.#shared = this.#shared;
    return branch;
  }

  /**
   * Runs a request. If it fails after it may have started, the transaction is lost.
   *
   * @throws {QuorliteError} what `send` throws, but `transaction-ended` instead of an unknown
   *   outcome if the request cannot have committed anything; `transaction-ended` in a lost
   *   transaction
   */
  async ask<Reply extends Carried>(request: SessionRequest<Reply>): Promise<Reply> {
    const held = this.#transaction;
    let { statements } = request;
    if (held?.kind === 'lost') {
      const resumed = this.#resume(request);
      if (resumed === null) return this.#refuse(request, held.reason);
      statements = resumed;
    } else if (held === null && request.succeed !== undefined && this.#isSpareRollback(request))
      return request.succeed(['ok']);
    const transaction = held?.kind === 'open' ? held.name : null;
    const shared = this.#shared;
    const before = shared.state;
    if (transaction === null) this.#hasBegunTemporary = false;
    try {
      const reply = await request.send({ transaction, session: before }, statements);
      const { transaction: name, session: after } = reply;
      this.#follow(request, name);
      this.#hasBegunTemporary = name !== null && this.#beginsTemporary(request);
      if (before !== undefined && after !== undefined)
        shared.state = mergeSession(shared.state ?? before, { before, after });
      return reply;
    } catch (cause) {
      // The former leader may lead again. It must not run the statements after a refused one.
      const hasEnded = hasCode(cause, 'session-ended') || this.#missesFirstId(request, cause);
      if (hasEnded && before !== undefined && keptIdOf(before) !== ENDED.tooLarge)
        shared.state = withKeptId(before, ENDED.gone);
      if (wasRejected(cause)) throw cause;
      const isOver = isOutcomeUnknown(cause) && commitNothing(statements, transaction !== null);
      const text = 'The transaction was rolled back because the leader was lost';
      return this.#fail(
        request,
        isOver ? new QuorliteError('transaction-ended', text, { cause }) : cause,
      );
    }
  }

  /**
   * Loses the transaction that is open, or that a request would have left open. Call it if that
   * request was not run, and later ones may have been sent without regard to that.
   */
  lose(request: Omit<SessionRequest<unknown>, 'send'>, reason: string): Played {
    const held = this.#transaction;
    const { statements, mayStayOpen, describes = false } = request;
    const played = (describes ? describeLost : playLost)(statements, this.#levels);
    const levels = mayStayOpen ? played.levels : NO_LEVELS;
    this.rollBack();
    if (levels.length > 0)
      this.#transaction = {
        kind: 'lost',
        levels,
        reason: held?.kind === 'lost' ? held.reason : reason,
      };
    return played;
  }

  /** Ends the transaction, if any. Does not wait until it is rolled back. */
  rollBack(): void {
    const held = this.#transaction;
    this.#transaction = null;
    if (held?.kind !== 'open') return;
    this.#abandon(held.name);
    const { state } = this.#shared;
    const switches = state?.switches.filter((name) => name !== DEFER_KEYS) ?? [];
    this.#shared.state = state && { ...state, switches };
  }

  /** Forgets the temporary objects and `query_only`. */
  dropSafeguards(): void {
    if (this.state === undefined) return;
    const { temporary: _, ...state } = this.state;
    const switches = state.switches.filter((name) => name !== QUERY_ONLY);
    this.#shared.state = { ...state, switches };
  }

  get #levels(): Levels {
    return this.#transaction?.levels ?? NO_LEVELS;
  }

  /** Whether `request`, or its transaction, may create the session's first temporary objects. */
  #beginsTemporary({ statements, describes, leavesTemporary }: SessionRequest<unknown>): boolean {
    if (!this.#keepsTemporary || hasTemporary(this.state)) return false;
    if (this.#hasBegunTemporary || leavesTemporary === true) return true;
    return describes !== true && statements.some(createsTemporary);
  }

  /**
   * Whether the reply that `cause` replaces may have had the first id of the session's temporary
   * objects. The leader notices a later miss by the outdated id, but without an id it cannot.
   */
  #missesFirstId(request: SessionRequest<unknown>, cause: unknown): boolean {
    if (!isOutcomeUnknown(cause) && request.signal?.aborted !== true) return false;
    const { statements } = request;
    const last = statements.at(-1);
    const rollsBack = last !== undefined && onlyControl(last) === 'rollback';
    const inside = rollsBack ? statements.slice(0, -1) : statements;
    if (commitNothing(inside, this.#transaction?.kind === 'open')) return false;
    return this.#beginsTemporary(request);
  }

  /**
   * Whether this is a ROLLBACK that succeeds without a transaction. ORMs send one after a COMMIT
   * that has failed, and never release their connection if it fails too. libSQL's client has closed
   * its stream by then, so the new one cannot know of that COMMIT.
   */
  #isSpareRollback({ statements, describes }: SessionRequest<unknown>): boolean {
    const [only] = statements;
    if (only === undefined || statements.length > 1 || only.condition !== undefined) return false;
    return this.state?.isLibsql === true && describes !== true && onlyControl(only) === 'rollback';
  }

  /** Ends a lost transaction if statements follow its ROLLBACK, and returns what to send. */
  #resume({ statements, describes }: SessionRequest<unknown>): readonly Statement[] | null {
    const [first, ...rest] = statements;
    if (first === undefined || describes === true || !startsWith(first.sql, 'rollback'))
      return null;
    if (rest.length === 0 && onlyControl(first) !== null) return null;
    if (playLost([first], this.#levels).verdicts[0] === 'skipped') return null;
    this.#transaction = null;
    // Give the database something to roll back, so that each statement gets its result.
    const { sql, positional, named } = first;
    return [{ sql: `BEGIN; ${sql}`, positional, named }, ...rest];
  }

  /** Takes the transaction from a reply. */
  #follow({ statements, describes }: SessionRequest<unknown>, name: string | null): void {
    let levels = this.#levels;
    if (name !== null && describes !== true)
      for (const { sql } of statements)
        for (const control of controlsIn(sql))
          if (control !== null) levels = levelsAfter(levels, control);
    // A statement that has failed or was skipped can make the levels wrong.
    if (levels.length === 0 || levels.join().length > LEVELS_LENGTH_MAX) levels = BEGUN;
    this.#transaction = name === null ? null : { kind: 'open', levels, name };
  }

  #refuse<Reply>(request: SessionRequest<Reply>, reason: string): Reply {
    const { levels } = playLost(request.statements, this.#levels);
    const remedy = levels.length > 0 ? 'Send ROLLBACK, and run it again' : 'Run it again';
    const text = `The transaction was rolled back by an earlier error (${reason}). ${remedy}`;
    return this.#fail(request, new QuorliteError('transaction-ended', text));
  }

  /** Answers a request that no database has run. @throws `error` if a statement needed one */
  #fail<Reply>(request: SessionRequest<Reply>, error: unknown): Reply {
    const { verdicts, levels } = this.lose(request, messageOf(error));
    const isDone = verdicts.includes('ok') && !verdicts.includes('error');
    const isLeftOpen = levels.length > 0 && !request.mayStayOpen;
    if (!isDone || isLeftOpen || request.succeed === undefined) throw error;
    return request.succeed(verdicts);
  }
}

/** Whether `error` has rejected a request before it ran, which leaves its session as it was. */
export function wasRejected(error: unknown): boolean {
  return error instanceof QuorliteError && REJECTED.has(error.code);
}
