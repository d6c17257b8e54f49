import { DEFER_KEYS, mergeSession, type SessionState } from '../../sqlite/request/session-state.ts';
import type { SqlPort, SqlRequest, SqlResponse } from './port.ts';

/** Sends requests as those of one session, which has its own PRAGMAs and counters. */
export class SessionPort implements SqlPort {
  readonly #port: SqlPort;
  #state: SessionState;

  constructor(port: SqlPort, state: SessionState) {
    this.#port = port;
    this.#state = state;
  }

  execute(question: SqlRequest): Promise<SqlResponse> {
    return this.#ask('execute', question);
  }

  query(question: SqlRequest): Promise<SqlResponse> {
    return this.#ask('query', question);
  }

  abandon(transaction: string): void {
    const switches = this.#state.switches.filter((name) => name !== DEFER_KEYS);
    this.#state = { ...this.#state, switches };
    this.#port.abandon(transaction);
  }

  async #ask(how: 'execute' | 'query', question: SqlRequest): Promise<SqlResponse> {
    const before = this.#state;
    const response = await this.#port[how]({ ...question, session: before });
    this.#state = mergeSession(this.#state, { before, after: response.session ?? before });
    return response;
  }
}
