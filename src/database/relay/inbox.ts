import { QuorliteError } from '../../base/pure/errors.ts';
import type { TakePiece } from './link.ts';
import type { Message } from './wire.ts';

type Waiting = Message<unknown> & { readonly taken: PromiseWithResolvers<void> };

/** Hands the pieces of an answer to their consumer. The sender waits until each is taken. */
export class Inbox {
  readonly #closing = new AbortController();
  #waiting: Waiting | null = null;
  #end: { readonly error: QuorliteError | null } | null = null;
  #wake = (): void => {};

  /** Starts `send`, which must pass all pieces to `onPiece`, and then resolve. */
  constructor(send: (waiting: { signal: AbortSignal; onPiece: TakePiece }) => Promise<unknown>) {
    send({ signal: this.#closing.signal, onPiece: (bytes, head) => this.#put(bytes, head) }).then(
      () => this.#finish(null),
      (error: unknown) => this.#finish(QuorliteError.from(error, 'unavailable')),
    );
  }

  /** Returns the next piece, or null after the last. @throws {QuorliteError} */
  async take(): Promise<Message<unknown> | null> {
    for (;;) {
      const waiting = this.#waiting;
      this.#waiting = null;
      waiting?.taken.resolve();
      if (waiting !== null) return waiting;
      if (this.#end?.error === null) return null;
      if (this.#end !== null) throw this.#end.error;
      await new Promise<void>((resolve) => (this.#wake = resolve));
    }
  }

  /** Tells the sender that nothing more is taken. */
  close(): void {
    this.#closing.abort();
    this.#waiting?.taken.reject(closed());
    this.#waiting = null;
  }

  #put(bytes: Uint8Array, head: unknown): Promise<void> {
    if (this.#closing.signal.aborted) return Promise.reject(closed());
    const taken = Promise.withResolvers<void>();
    this.#waiting = { head, bytes, taken };
    this.#wake();
    return taken.promise;
  }

  #finish(error: QuorliteError | null): void {
    this.#end = { error };
    this.#wake();
  }
}

function closed(): QuorliteError {
  return new QuorliteError('unavailable', 'the client no longer takes the answer');
}
