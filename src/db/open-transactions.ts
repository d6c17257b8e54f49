import type { Clock, Timer } from '../base/clock.ts';
import { QuorliteError } from '../base/errors.ts';
import type { NodeId } from '../base/ids.ts';
import { hexadecimal, type Random } from '../base/prng.ts';

/** Time limits of a client's transaction, in milliseconds. */
export interface TransactionLimits {
  /** Maximum time between two requests. */
  readonly idleMs: number;
  /** Maximum duration of the whole transaction. */
  readonly totalMs: number;
}

/** The number of random hex digits in a transaction token; enough to make it unguessable. */
const ID_DIGITS = 32;

/** The first character of a transaction token, by kind of transaction. */
const KINDS = { read: 'r', write: 'w' } as const;

/** How many ended transactions are remembered, so that errors can say why they ended. */
const ENDED_MAX = 1000;

/** The settings and dependencies of `OpenTransactions`. */
export interface OpenTransactionsOptions<State> {
  readonly kind: keyof typeof KINDS;
  readonly self: () => NodeId;
  readonly clock: Clock;
  readonly random: Random;
  readonly limits: TransactionLimits;
  /** Ends a transaction that timed out or that its client abandoned. */
  readonly abandon: (state: State) => void;
}

/** An open transaction, either idle or executing a request. */
export interface HeldTransaction<State> {
  readonly state: State;
  /** The transaction's deadline, in monotonic milliseconds. */
  readonly endsAt: number;
}

interface Held<State> extends HeldTransaction<State> {
  /** The random secret that is part of every token of this transaction. */
  readonly id: string;
  /** The number of completed requests. */
  count: number;
  /** The expiry timer; null while a request is running. */
  timer: Timer | null;
  isAbandoned: boolean;
}

/**
 * Holds clients' open transactions between requests. A client refers to its transaction by a token
 * (`name`) that identifies the node and is valid for one request. Each reply has the next token.
 */
export class OpenTransactions<State> {
  readonly #options: OpenTransactionsOptions<State>;
  readonly #held = new Map<string, Held<State>>();
  /** The reason why each recent transaction ended, by id, oldest first. */
  readonly #ended = new Map<string, string>();

  constructor(options: OpenTransactionsOptions<State>) {
    this.#options = options;
  }

  /** Registers a new transaction. */
  begin(state: State): HeldTransaction<State> {
    const { clock, limits, random } = this.#options;
    const id = hexadecimal(random, ID_DIGITS);
    const endsAt = clock.now() + limits.totalMs;
    const held = { state, endsAt, id, count: 0, timer: null, isAbandoned: false };
    this.#held.set(id, held);
    return held;
  }

  /** Holds a transaction until its next request. Returns the token that this request must send. */
  keep(transaction: HeldTransaction<State>): string {
    const held = transaction as Held<State>;
    held.count++;
    if (held.isAbandoned) this.#abandon(held, 'its client abandoned it');
    else {
      const { clock, limits } = this.#options;
      const leftMs = held.endsAt - clock.now();
      const reason =
        leftMs > limits.idleMs
          ? `${limits.idleMs} ms without a request`
          : `${limits.totalMs} ms, the time limit of a transaction`;
      held.timer = clock.after(Math.max(0, Math.min(limits.idleMs, leftMs)), () => {
        this.#abandon(held, `it was rolled back after ${reason}`);
      });
    }
    return this.#nameOf(held);
  }

  /** Unregisters a transaction and records why it ended. Returns its last token. */
  end(transaction: HeldTransaction<State>, reason: string): string {
    const held = transaction as Held<State>;
    this.#held.delete(held.id);
    this.#ended.set(held.id, reason);
    if (this.#ended.size > ENDED_MAX) {
      const [oldest = ''] = this.#ended.keys();
      this.#ended.delete(oldest);
    }
    return this.#nameOf(held);
  }

  /** Returns the transaction and invalidates its token `name`, or an error for a bad token. */
  take(name: string): HeldTransaction<State> | QuorliteError {
    const { count, id } = partsOf(name);
    const held = this.#held.get(id);
    if (held === undefined)
      return transactionEnded(
        this.#ended.get(id) ?? 'it is unknown to this node or has already ended',
      );
    if (held.timer === null || held.count !== count)
      return transactionEnded(
        'this transaction token was already used: send the token from the latest reply',
      );
    held.timer.cancel();
    held.timer = null;
    return held;
  }

  /** Aborts a transaction once its running request, if any, ends. Accepts outdated tokens. */
  abandon(name: string): void {
    const held = this.#held.get(partsOf(name).id);
    if (held === undefined) return;
    held.isAbandoned = true;
    if (held.timer === null) return;
    held.timer.cancel();
    this.#abandon(held, 'its client abandoned it');
  }

  #abandon(held: Held<State>, reason: string): void {
    this.end(held, reason);
    this.#options.abandon(held.state);
  }

  #nameOf({ id, count }: Held<State>): string {
    const { kind, self } = this.#options;
    return `${KINDS[kind]}${id}.${count}@${self()}`;
  }
}

function partsOf(name: string): { readonly id: string; readonly count: number } {
  const [, id = '', count = ''] = /^.(\w+)\.(\d+)@/.exec(name) ?? [];
  return { id, count: Number(count) };
}

/** Returns the node id in a transaction token, or `self` if the token is malformed. */
export function nodeOf(name: string, self: NodeId): NodeId {
  const at = name.indexOf('@');
  return at < 0 ? self : name.slice(at + 1);
}

/** Whether the token `name` belongs to a read-only transaction. */
export function onlyReads(name: string): boolean {
  return name.startsWith(KINDS.read);
}

/** Returns the error for a request on a transaction that has ended. */
export function transactionEnded(reason: string): QuorliteError {
  return new QuorliteError('transaction-ended', `Cannot continue the transaction: ${reason}`);
}
