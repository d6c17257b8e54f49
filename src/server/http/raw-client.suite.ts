import { once } from 'node:events';
import { type Socket, connect } from 'node:net';

/** A test client that sends raw bytes and reads complete HTTP responses. */
export class RawClient implements AsyncDisposable {
  readonly socket: Socket;
  #received = Buffer.alloc(0);
  /** How many bytes can be appended to `#received` without allocating a larger buffer. */
  #spareBytes = 0;
  #ended = false;
  #wake: () => void = () => undefined;

  constructor(socket: Socket) {
    this.socket = socket;
    socket.on('data', (chunk: Buffer) => {
      this.#append(chunk);
      this.#wake();
    });
    socket.on('error', () => undefined);
    socket.on('close', () => {
      this.#ended = true;
      this.#wake();
    });
  }

  static async connect(address: string): Promise<RawClient> {
    const [host, port] = address.split(':');
    const socket = connect({ host: host ?? '', port: Number(port), allowHalfOpen: true });
    socket.on('end', () => socket.end());
    await once(socket, 'connect');
    return new RawClient(socket);
  }

  write(text: string | Uint8Array): void {
    this.socket.write(text);
  }

  /** Returns the next response with headers and body, or a partial one if the connection closes. */
  async answer(options: { readonly head?: boolean } = {}): Promise<string> {
    for (;;) {
      const end = this.#endOfAnswer(options.head === true);
      if (end !== null || this.#ended) {
        const answer = this.#received.subarray(0, end ?? this.#received.length);
        this.#received = this.#received.subarray(answer.length);
        return answer.toString('utf8');
      }
      await this.#more();
    }
  }

  /** Resolves once the unread data starts with `text`. */
  async received(text: string): Promise<void> {
    while (!this.#received.toString('latin1').startsWith(text)) await this.#more();
  }

  /** Resolves when the server closed the connection. */
  async closed(): Promise<void> {
    while (!this.#ended) await this.#more();
  }

  [Symbol.asyncDispose](): Promise<void> {
    this.socket.destroy();
    return Promise.resolve();
  }

  /** Doubles the buffer when it is full, so that a large response is received in linear time. */
  #append(chunk: Buffer): void {
    const length = this.#received.length + chunk.length;
    if (chunk.length > this.#spareBytes) {
      this.#received = Buffer.concat([this.#received, chunk], 2 * length).subarray(0, length);
      this.#spareBytes = length;
      return;
    }
    this.#received = Buffer.from(this.#received.buffer, this.#received.byteOffset, length);
    this.#received.set(chunk, length - chunk.length);
    this.#spareBytes -= chunk.length;
  }

  #endOfAnswer(headOnly: boolean): number | null {
    const head = this.#received.indexOf('\r\n\r\n');
    if (head < 0) return null;
    const fields = this.#received.toString('latin1', 0, head);
    const length = headOnly ? 0 : Number(/\r\ncontent-length: (\d+)/i.exec(fields)?.[1] ?? 0);
    const end = head + 4 + length;
    return this.#received.length >= end ? end : null;
  }

  async #more(): Promise<void> {
    const { promise, resolve } = Promise.withResolvers<void>();
    this.#wake = resolve;
    await promise;
  }
}
