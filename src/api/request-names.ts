import { randomUUID } from 'node:crypto';

import { QuorliteError } from '../base/errors.ts';
import type { RequestKey } from '../command/request-key.ts';

/** A client's identity, and its requests that may still be retried. */
interface Name {
  readonly client: string;
  readonly since: number;
  /** The number of the next request. */
  next: number;
  /** Numbers of the pending requests, in ascending order. */
  readonly open: Set<number>;
}

/**
 * Assigns idempotency keys to a client's requests, so that a retried request is executed only once.
 * Nodes keep each response until the client confirms that it has received it.
 */
export class RequestNames {
  readonly #newestIndex: () => Promise<number>;
  #name = newName(0);

  /** `newestIndex` returns the index of a recently committed log entry. */
  constructor(newestIndex: () => Promise<number>) {
    this.#newestIndex = newestIndex;
  }

  /** Calls `send` with a new key. Retries under a new client name if the old one has expired. */
  async send<T>(send: (key: RequestKey) => Promise<T>): Promise<T> {
    for (;;) {
      const name = this.#name;
      const { client, since, open } = name;
      const number = name.next++;
      open.add(number);
      const [received = number] = open;
      try {
        return await send({ client, number, received, since, digest: '' });
      } catch (error) {
        if (!(error instanceof QuorliteError && error.code === 'forgotten')) throw error;
        // The request did not run, so retry it under a new client name. Nodes accept that name only
        // if its starting log index (`since`) is newer than those of the expired clients.
        const index = await this.#newestIndex();
        if (name === this.#name) this.#name = newName(index);
      } finally {
        open.delete(number);
      }
    }
  }
}

/** Creates a client name. It is stored in every log entry, so it has only 60 random bits. */
function newName(since: number): Name {
  return { client: randomUUID().slice(0, 18), since, next: 0, open: new Set() };
}
