import { Session } from '../../database/session/session.ts';
import type { SessionState } from '../../sqlite/request/session-state.ts';
import type { SqlPort, SqlRequest, SqlResponse } from './port.ts';

/** Sends the requests of one session to a port. */
export class SessionPort {
  readonly session: Session;
  readonly #port: SqlPort;

  constructor(port: SqlPort, session: Session) {
    this.#port = port;
    this.session = session;
  }

  /** Begins a session. Without `state`, it has no PRAGMAs and counters of its own. */
  static begin(port: SqlPort, state?: SessionState): SessionPort {
    return new SessionPort(port, new Session({ state, abandon: (token) => port.abandon(token) }));
  }

  /** See `Session.branch`. */
  branch(): SessionPort {
    return new SessionPort(this.#port, this.session.branch());
  }

  execute(question: SqlRequest): Promise<SqlResponse> {
    return this.#ask('execute', question);
  }

  query(question: SqlRequest): Promise<SqlResponse> {
    return this.#ask('query', question);
  }

  #ask(how: 'execute' | 'query', question: SqlRequest): Promise<SqlResponse> {
    return this.session.ask({
      statements: question.statements,
      mayStayOpen: question.mayStayOpen,
      send: (carried, statements) => this.#port[how]({ ...question, ...carried, statements }),
    });
  }
}
