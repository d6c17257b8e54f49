import { between } from '../../base/pure/prng.ts';
import type { Random } from '../../base/pure/prng.ts';

interface Request {
  readonly contexts: readonly number[];
  readonly sentAtMs: number;
}

/**
 * Tracks the read index requests that this node sent to the leader. Request ids are never reused
 * (in etcd #20418 a retry with the same id received the stale response to the first attempt). Ids
 * start at a random number, so that a response to a request from before a restart is ignored.
 */
export class FollowerReads {
  #waiting: number[] = [];
  readonly #requests = new Map<number, Request>();
  #lastId: number;

  constructor(random: Random) {
    this.#lastId = between(random, 0, 2 ** 20) * 2 ** 32 + random.uint32();
  }

  /** Queues the read with id `context`, to be included in the next request to the leader. */
  add(context: number): void {
    this.#waiting.push(context);
  }

  /** Batches all waiting reads into one request. Returns its id, or null if no read is waiting. */
  request(now: number): number | null {
    if (this.#waiting.length === 0) return null;
    const id = ++this.#lastId;
    this.#requests.set(id, { contexts: this.#waiting, sentAtMs: now });
    this.#waiting = [];
    return id;
  }

  /**
   * Removes an answered request and returns the ids of its reads. Returns an empty list if the
   * request is unknown or has expired.
   */
  answered(requestId: number): readonly number[] {
    const request = this.#requests.get(requestId);
    this.#requests.delete(requestId);
    return request?.contexts ?? [];
  }

  /**
   * Removes the requests that are at least `timeoutMs` old, and returns the ids of their reads.
   *
   * `Raft.deadline()` schedules this call, and both must use the same formula for the expiry time.
   * With different floating-point rounding, the call could come just before the request expires.
   */
  expired(now: number, timeoutMs: number): readonly number[] {
    const contexts: number[] = [];
    for (const [id, request] of this.#requests) {
      if (request.sentAtMs + timeoutMs > now) break;
      contexts.push(...request.contexts);
      this.#requests.delete(id);
    }
    return contexts;
  }

  /** When the oldest request was sent; null when there is none. */
  get oldestSentAtMs(): number | null {
    for (const request of this.#requests.values()) return request.sentAtMs;
    return null;
  }

  /** Removes all pending reads and returns their ids. */
  takeAll(): readonly number[] {
    if (this.#waiting.length === 0 && this.#requests.size === 0) return [];
    const contexts = [...this.#requests.values()].flatMap((request) => request.contexts);
    contexts.push(...this.#waiting);
    this.#requests.clear();
    this.#waiting = [];
    return contexts;
  }
}
