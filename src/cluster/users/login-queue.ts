import { QuorliteError } from '../../base/pure/errors.ts';

/** Maximum concurrent password checks. Each uses a thread of Node's pool and 32 MiB of memory. */
const CHECKS_MAX = 2;
const WAITING_MAX = 64;

/** Who asks for a password check. Clients behind one proxy have the same address. */
export interface Asker {
  readonly address: string;
  readonly username: string;
}

interface Waiting extends Asker {
  readonly turn: PromiseWithResolvers<void>;
}

/**
 * Runs a few password checks at a time. The address with the fewest waiting checks goes first, and
 * within it the user name with the fewest. A full queue drops the check that would go last. So a
 * client that sends many wrong passwords delays and displaces only its own attempts.
 */
export class LoginQueue {
  #running = 0;
  readonly #waiting: Waiting[] = [];

  /** Runs `check` when it is its turn. @throws {QuorliteError} `overloaded` */
  async run<T>(asker: Asker, check: () => Promise<T>): Promise<T> {
    if (this.#running < CHECKS_MAX) this.#running++;
    else await this.#wait(asker);
    try {
      return await check();
    } finally {
      const next = this.#sorted().shift();
      if (next === undefined) this.#running--;
      else next.turn.resolve();
    }
  }

  #wait(asker: Asker): Promise<void> {
    const turn = Promise.withResolvers<void>();
    if (this.#waiting.push({ ...asker, turn }) > WAITING_MAX) {
      const text = 'too many logins are in progress, try again later';
      this.#sorted().pop()?.turn.reject(new QuorliteError('overloaded', text));
    }
    return turn.promise;
  }

  /** Sorts the waiting checks into the order in which they run, and returns them. */
  #sorted(): Waiting[] {
    const ranks = new Map<Waiting, number>();
    for (const group of Map.groupBy(this.#waiting, ({ address }) => address).values())
      for (const same of Map.groupBy(group, ({ username }) => username).values())
        for (const one of same) ranks.set(one, group.length * 2 * WAITING_MAX + same.length);
    return this.#waiting.sort((a, b) => (ranks.get(a) ?? 0) - (ranks.get(b) ?? 0));
  }
}
