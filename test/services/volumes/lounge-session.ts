import { EventEmitter, once } from 'node:events';

import { REQUEST_MS } from './application.ts';

/** A connection to The Lounge, with as much of Socket.IO as that needs. */
export class LoungeSession implements Disposable {
  /** The new token, after a login with a password. */
  token = '';
  readonly #socket: WebSocket;
  readonly #events = new EventEmitter();
  readonly #closed = new AbortController();

  /** Use `LoungeSession.open()` instead. */
  constructor(url: string) {
    this.#socket = new WebSocket(`${url}/socket.io/?EIO=4&transport=websocket`);
    this.#socket.addEventListener('message', ({ data }) => this.#onPacket(data));
    this.#socket.addEventListener('close', () => this.#closed.abort());
    this.#events.on('auth:failed', () => this.#closed.abort(new Error('The login has failed')));
  }

  /** Rejects if the credentials are refused. */
  static async open(url: string, credentials: object): Promise<LoungeSession> {
    using undo = new DisposableStack();
    const session = undo.use(new LoungeSession(url));
    await session.#next('auth:start');
    const login = { user: 'tester', ...credentials };
    session.token = (await session.ask<{ token: string }>('auth:perform', login, 'init')).token;
    undo.move();
    return session;
  }

  /** Sends an event, and returns the value of the next one that is called `answer`. */
  ask<T>(event: string, value: unknown, answer: string): Promise<T> {
    this.#socket.send(`42${JSON.stringify([event, value])}`);
    return this.#next(answer);
  }

  [Symbol.dispose](): void {
    this.#socket.close();
  }

  async #next<T>(event: string): Promise<T> {
    const signal = AbortSignal.any([this.#closed.signal, AbortSignal.timeout(REQUEST_MS)]);
    const [value] = await once(this.#events, event, { signal });
    return value;
  }

  /** The types are 0 for open, 2 for ping, 3 for pong, 40 for connect and 42 for an event. */
  #onPacket(packet: string): void {
    if (packet.startsWith('0')) this.#socket.send('40');
    else if (packet === '2') this.#socket.send('3');
    else if (packet.startsWith('42')) {
      const [event, value] = JSON.parse(packet.slice(2));
      this.#events.emit(event, value);
    }
  }
}
