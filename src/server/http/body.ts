import type { IncomingMessage } from 'node:http';

import { checkMemory } from '../../base/system/memory-watch.ts';
import { ArrivingBody, type BodyBudget } from './body-budget.ts';
import { answerLate } from './client-error.ts';

/** The result of reading a request body. `gone` means that the client disconnected midway. */
export type BodyOutcome =
  | { readonly kind: 'body'; readonly bytes: Buffer }
  | { readonly kind: 'too-large'; readonly bytesMax: number }
  | { readonly kind: 'overloaded' }
  | { readonly kind: 'gone' };

const GONE: BodyOutcome = { kind: 'gone' };
const OVERLOADED: BodyOutcome = { kind: 'overloaded' };

/**
 * Reads request bodies, enforcing a size limit for each body and a memory budget for all of them.
 *
 * The rest of a rejected body, up to twice the size limit, is read and discarded. This lets the
 * client finish writing, receive the error and reuse the connection. Closing immediately would
 * reset the connection (RFC 9112 9.6).
 */
export class BodyReader {
  readonly #bytesMax: number;
  readonly #budget: BodyBudget;

  /** `bytesMax` is the size limit for one body. */
  constructor(bytesMax: number, budget: BodyBudget) {
    this.#bytesMax = bytesMax;
    this.#budget = budget;
  }

  /**
   * Reads a request body and calls the callback `then` exactly once. The body counts against the
   * memory budget until the callback returns.
   */
  read(request: IncomingMessage, then: (outcome: BodyOutcome) => void): void {
    new Reading({ request, budget: this.#budget, bytesMax: this.#bytesMax, done: then }).start();
  }
}

/** The state of reading one request body. */
class Reading {
  readonly #request: IncomingMessage;
  readonly #budget: BodyBudget;
  readonly #bytesMax: number;
  readonly #done: (outcome: BodyOutcome) => void;
  readonly #chunks: Buffer[] = [];
  readonly #body = new ArrivingBody(() => {
    this.#giveUp();
  });
  #discarded = 0;
  /**
   * `dropping`: the client sent the body too slowly, so further data is discarded until the
   * connection closes. `settled`: reading has ended, and the caller has been given the outcome.
   */
  #state: 'reading' | 'dropping' | 'settled' = 'reading';

  constructor(options: {
    readonly request: IncomingMessage;
    readonly budget: BodyBudget;
    readonly bytesMax: number;
    readonly done: (outcome: BodyOutcome) => void;
  }) {
    this.#request = options.request;
    this.#budget = options.budget;
    this.#bytesMax = options.bytesMax;
    this.#done = options.done;
  }

  start(): void {
    const request = this.#request;
    request.on('data', (chunk: Buffer) => {
      this.#onData(chunk);
    });
    request.on('end', () => {
      if (this.#state === 'reading') this.#settle({ kind: 'body', bytes: joined(this.#chunks) });
    });
    request.on('close', () => {
      this.#settle(GONE);
    });
    // Ignore errors here. A 'close' event always follows, and its listener above cleans up.
    request.on('error', () => undefined);
    const declared = request.headers['content-length'];
    if (declared !== undefined && Number(declared) > this.#bytesMax)
      this.#settle({ kind: 'too-large', bytesMax: this.#bytesMax });
  }

  #onData(chunk: Buffer): void {
    if (this.#state !== 'reading') {
      this.#discarded += chunk.length;
      checkMemory();
      if (this.#discarded > 2 * this.#bytesMax) this.#request.destroy();
    } else if (this.#body.bytes + chunk.length > this.#bytesMax) {
      this.#settle({ kind: 'too-large', bytesMax: this.#bytesMax });
    } else if (this.#budget.hold(this.#body, chunk.length)) {
      this.#chunks.push(chunk);
    } else {
      this.#settle(OVERLOADED);
    }
  }

  #giveUp(): void {
    this.#state = 'dropping';
    this.#chunks.length = 0;
    this.#budget.release(this.#body);
    answerLate(this.#request.socket);
  }

  #settle(outcome: BodyOutcome): void {
    if (this.#state === 'settled') return;
    this.#state = 'settled';
    this.#chunks.length = 0;
    try {
      this.#done(outcome);
    } finally {
      this.#budget.release(this.#body);
    }
  }
}

/**
 * Streams a body of any size. If the caller stops early, the rest is discarded, so that the client
 * gets the answer, and the connection can serve its next request.
 */
export async function* piecesOfBody(request: IncomingMessage): AsyncGenerator<Uint8Array> {
  try {
    yield* request.iterator({ destroyOnReturn: false }) as AsyncIterable<Buffer>;
  } finally {
    request.resume();
  }
}

/** Concatenates `chunks`. A single chunk is returned without copying. */
export function joined(chunks: readonly Buffer[]): Buffer {
  const [first] = chunks;
  return chunks.length === 1 && first !== undefined ? first : Buffer.concat(chunks);
}
