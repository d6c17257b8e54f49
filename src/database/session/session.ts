import { isOutcomeUnknown } from '../../base/pure/error-table.ts';
import { type ErrorCode, QuorliteError } from '../../base/pure/errors.ts';
import type { Statement } from '../../sqlite/request/command.ts';
import { DEFER_KEYS, mergeSession, type SessionState } from '../../sqlite/request/session-state.ts';
import { commitNothing } from '../../sqlite/text/control.ts';

/** Errors that reject a request before it runs, and so leave its transaction unchanged. */
const REJECTED: ReadonlySet<ErrorCode> = new Set(['invalid-request', 'too-large']);

/** The open transaction of a session. */
export interface SessionTransaction {
  /** The token that continues the transaction. It is valid for one request. */
  readonly name: string;
  readonly isReadOnly: boolean;
}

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
}

/** A request of a session. */
export interface SessionRequest {
  readonly statements: readonly Statement[];
  /** Whether a transaction that the request leaves open is read-only. */
  readonly isRead: boolean;
}

/**
 * What a SQLite connection holds between statements: its transaction, PRAGMAs and counters. Only
 * replies change them. The caller sends the requests, to a database of this node or to another
 * node. Requests in a transaction must not overlap.
 */
export class Session {
  readonly #abandon: SessionOptions['abandon'];
  #shared: { state: SessionState | undefined };
  #transaction: SessionTransaction | null;

  constructor({ abandon, state, transaction = null }: SessionOptions) {
    this.#abandon = abandon;
    this.#shared = { state };
    this.#transaction = transaction;
  }

  get state(): SessionState | undefined {
    return this.#shared.state;
  }

  /** The open transaction, or null in autocommit mode. */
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
   * Runs a request through `send`. If it fails after it may have started, the transaction is rolled
   * back.
   *
   * @throws {QuorliteError} what `send` throws, but `transaction-ended` instead of an unknown
   *   outcome if the request cannot have committed anything
   */
  async ask<Reply extends Carried>(
    { statements, isRead }: SessionRequest,
    send: (carried: Carried) => Promise<Reply>,
  ): Promise<Reply> {
    const [shared, transaction] = [this.#shared, this.#transaction?.name ?? null];
    const before = shared.state;
    try {
      const reply = await send({ transaction, session: before });
      const { transaction: name, session: after } = reply;
      this.#transaction = name === null ? null : { name, isReadOnly: isRead };
      if (before !== undefined && after !== undefined)
        shared.state = mergeSession(shared.state ?? before, { before, after });
      return reply;
    } catch (cause) {
      if (wasRejected(cause)) throw cause;
      this.rollBack();
      if (!isOutcomeUnknown(cause) || !commitNothing(statements, transaction !== null)) throw cause;
      const text = 'The transaction was rolled back because the leader was lost';
      throw new QuorliteError('transaction-ended', text, { cause });
    }
  }

  /** Rolls back the open transaction, if any, without waiting for the result. */
  rollBack(): void {
    if (this.#transaction === null) return;
    this.#abandon(this.#transaction.name);
    this.#transaction = null;
    const { state } = this.#shared;
    const switches = state?.switches.filter((name) => name !== DEFER_KEYS) ?? [];
    this.#shared.state = state && { ...state, switches };
  }
}

/** Whether `error` has rejected a request before it ran, which leaves its session as it was. */
export function wasRejected(error: unknown): boolean {
  return error instanceof QuorliteError && REJECTED.has(error.code);
}
