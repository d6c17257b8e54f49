import type { QuorliteError } from '../base/errors.ts';
import type { RequestKey } from '../command/request-key.ts';
import type { Index } from '../raft/entry.ts';
import { keep, type KeptReplies, type KeptReply, repeated } from './kept-replies.ts';

/** Replies to requests with an idempotency key: committed ones, and the leader's pending ones. */
export class Replies {
  readonly #kept: KeptReplies;
  /** Replies to requests that this node executed and whose entry is not committed yet. */
  readonly #ahead = new Map<string, KeptReply>();
  /** Replies that are not part of an entry yet. */
  #since: KeptReply[] = [];

  constructor(kept: KeptReplies) {
    this.#kept = kept;
  }

  /** The replies of committed entries. */
  get kept(): KeptReplies {
    return this.#kept;
  }

  /** Whether there are replies for the next entry. */
  get hasNew(): boolean {
    return this.#since.length > 0;
  }

  /** Returns the reply or error for a repeated request, or null if the request is new. */
  find(key: RequestKey): Uint8Array | QuorliteError | null {
    const reply = this.#ahead.get(idOf(key));
    return reply === undefined ? this.#kept.find(key) : repeated(reply, key);
  }

  /** Records an executed request. `results` is null if its reply cannot be kept. */
  add(key: RequestKey, results: Uint8Array | null): void {
    const reply = keep(key, results);
    this.#ahead.set(idOf(key), reply);
    this.#since.push(reply);
  }

  /** Removes and returns the replies for the next entry. */
  take(): readonly KeptReply[] {
    // Always a new array, even an empty one: the entry keeps it, and must not get later replies.
    return this.#since.splice(0);
  }

  /** Stores the replies of a committed entry. */
  commit(index: Index, replies: readonly KeptReply[]): void {
    if (replies.length === 0) return;
    this.#kept.add(index, replies);
    for (const { key } of replies) this.#ahead.delete(idOf(key));
  }

  /** Discards all uncommitted replies. */
  drop(): void {
    this.#ahead.clear();
    this.#since = [];
  }
}

function idOf({ client, number }: RequestKey): string {
  return `${number} ${client}`;
}
