import { QuorliteError } from '../../base/pure/errors.ts';
import { hexadecimal, type Random } from '../../base/pure/prng.ts';
import type { RequestKey } from '../../sqlite/request/request-key.ts';

/** For this many databases, a new handle continues the keys of an earlier one. */
const DATABASES_MAX = 10_000;

/** A client session: its random id, and its requests that may still be retried. */
interface Session {
  readonly client: string;
  /** A log index that was already committed when the session began. */
  readonly since: number;
  /** The sequence number of the next request. */
  next: number;
  /** Sequence numbers of the pending requests, in ascending order. */
  readonly open: Set<number>;
}

/**
 * Assigns idempotency keys to a client's requests, so that a retried request is executed only once.
 * Nodes keep each response until the client confirms that it has received it.
 */
export class IdempotencyKeys {
  readonly #newestIndex: () => Promise<number>;
  readonly #random: Random;
  #session: Session;

  /** `newestIndex` returns the index of a recently committed log entry. */
  constructor(random: Random, newestIndex: () => Promise<number>) {
    this.#newestIndex = newestIndex;
    this.#random = random;
    this.#session = newSession(random, 0);
  }

  /**
   * Calls `send` with a new idempotency key. If the cluster reports that this client's session has
   * expired, starts a new session and calls `send` again.
   */
  async send<T>(send: (key: RequestKey) => Promise<T>): Promise<T> {
    for (;;) {
      const session = this.#session;
      const { client, since, open } = session;
      const number = session.next++;
      open.add(number);
      const [received = number] = open;
      try {
        return await send({ client, number, received, since, digest: '' });
      } catch (error) {
        if (!(error instanceof QuorliteError && error.code === 'forgotten')) throw error;
        // The session has expired and the request did not run, so retry it in a new session. Nodes
        // judge the age of a session by the log index at which it began. Fetch a recent index, so
        // that they do not treat the new session as expired too.
        const index = await this.#newestIndex();
        if (session === this.#session) this.#session = newSession(this.#random, index);
      } finally {
        open.delete(number);
      }
    }
  }
}

/**
 * The keys of a client's databases. Applications make a handle for each request, and with keys of
 * its own, each would leave a reply on the nodes.
 */
export class KeysByDatabase {
  readonly #random: Random;
  readonly #keys = new Map<string | null, IdempotencyKeys>();

  constructor(random: Random) {
    this.#random = random;
  }

  /** `name` is null for the default database. */
  of(name: string | null, newestIndex: () => Promise<number>): IdempotencyKeys {
    const known = this.#keys.get(name);
    if (known !== undefined) return known;
    if (this.#keys.size === DATABASES_MAX) this.#keys.clear();
    const keys = new IdempotencyKeys(this.#random, newestIndex);
    this.#keys.set(name, keys);
    return keys;
  }
}

/**
 * Creates a session. Its id is kept short (64 random bits) because every write stores it in the
 * replicated log.
 */
function newSession(random: Random, since: number): Session {
  return { client: hexadecimal(random, 16), since, next: 0, open: new Set() };
}
