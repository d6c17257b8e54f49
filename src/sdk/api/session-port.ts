import { Session } from '../../database/session/session.ts';
import type { SessionState } from '../../sqlite/request/session-state.ts';
import { isQuery } from '../../sqlite/text/is-query.ts';
import type { SqlPort, SqlRequest, SqlResponse } from './port.ts';

const SETS_UP = /^\s*(?:pragma|create\s+temp)/i;

/**
 * Sends the requests of one session to a port. They may overlap. But programs often do not await
 * a PRAGMA or CREATE TEMP, so a later write waits for it.
 */
export class SessionPort {
  readonly session: Session;
  readonly #port: SqlPort;
  /** The unanswered requests that set the session up. Branches share the set. */
  #setUps = new Set<Promise<SqlResponse>>();

  constructor(port: SqlPort, session: Session) {
    this.#port = port;
    this.session = session;
  }

  /** Begins a session. Without `state`, it has no PRAGMAs and counters of its own. */
  static begin(
    port: SqlPort,
    state?: SessionState,
    options: { readonly keepsTemporary?: true } = {},
  ): SessionPort {
    const abandon = (token: string): void => port.abandon(token);
    return new SessionPort(port, new Session({ ...options, state, abandon }));
  }

  /** See `Session.branch`. */
  branch(): SessionPort {
    const branch = new SessionPort(this.#port, this.session.branch());
    branch.#setUps = this.#setUps;
    return branch;
  }

  execute(question: SqlRequest): Promise<SqlResponse> {
    return this.#ask('execute', question);
  }

  query(question: SqlRequest): Promise<SqlResponse> {
    return this.#ask('query', question);
  }

  #ask(how: 'execute' | 'query', question: SqlRequest): Promise<SqlResponse> {
    // An open transaction must not wait, because the other request may need its lock.
    if (this.session.transaction !== null) return this.#send(how, question);
    if (setsUp(question)) {
      const answer = this.#send(how, question);
      this.#setUps.add(answer);
      return answer.finally(() => this.#setUps.delete(answer));
    }
    if (this.#setUps.size === 0 || question.statements.every(isQuery))
      return this.#send(how, question);
    return Promise.allSettled(this.#setUps).then(() => this.#send(how, question));
  }

  #send(how: 'execute' | 'query', question: SqlRequest): Promise<SqlResponse> {
    return this.session.ask({
      statements: question.statements,
      mayStayOpen: question.mayStayOpen,
      signal: question.signal,
      send: (carried, statements) => this.#port[how]({ ...question, ...carried, statements }),
    });
  }
}

function setsUp({ statements }: SqlRequest): boolean {
  const sql = statements[0]?.sql;
  if (sql === undefined || statements.length > 1) return false;
  // Most statements begin with another letter.
  return 'CcPp \r\n\t'.includes(sql.charAt(0)) && SETS_UP.test(sql);
}
