import { QuorliteError } from '../../base/pure/errors.ts';
import type { Index } from '../../replication/raft/entry.ts';
import type { RequestKey } from '../../sqlite/request/request-key.ts';
import { keep, type KeptReplies, type KeptReply, repeated } from './kept-replies.ts';

/**
 * Tracks the replies to requests with an idempotency key, for answering retries. On the leader this
 * includes replies whose log entry is not committed yet.
 */
export class Replies {
  readonly #kept: KeptReplies;
  /** Replies to requests that this node executed and whose entry is not committed yet. */
  readonly #uncommitted = new Map<string, KeptReply>();
  /** Replies that are waiting to be stored in the next log entry. */
  #forNextEntry: KeptReply[] = [];

  constructor(kept: KeptReplies) {
    this.#kept = kept;
  }

  /** The replies to committed requests, stored so that retries can be answered. */
  get kept(): KeptReplies {
    return this.#kept;
  }

  /** Whether any replies are waiting to be included in the next log entry. */
  get hasNew(): boolean {
    return this.#forNextEntry.length > 0;
  }

  /** Returns the reply or error for a repeated request, or null if the request is new. */
  find(key: RequestKey): Uint8Array | QuorliteError | null {
    const reply = this.#uncommitted.get(idOf(key));
    return reply === undefined ? this.#kept.find(key) : repeated(reply, key);
  }

  /** Remembers a request's results for retries. If `results` is null, a retry gets an error. */
  add(key: RequestKey, results: Uint8Array | null): void {
    const reply = keep(key, results);
    this.#uncommitted.set(idOf(key), reply);
    this.#forNextEntry.push(reply);
  }

  /** Removes and returns the replies that are waiting to be stored in the next log entry. */
  take(): readonly KeptReply[] {
    // Always return a new array, because the log entry keeps a reference to it. If this returned
    // `#forNextEntry` itself, replies added later would appear in that entry.
    return this.#forNextEntry.splice(0);
  }

  /** Saves the replies carried by a committed log entry, to answer retries of their requests. */
  commit(index: Index, replies: readonly KeptReply[]): void {
    if (replies.length === 0) return;
    this.#kept.add(index, replies);
    for (const { key } of replies) this.#uncommitted.delete(idOf(key));
  }

  /** Discards all uncommitted replies. */
  drop(): void {
    this.#uncommitted.clear();
    this.#forNextEntry = [];
  }
}

/** Returns the error for a request of an open transaction that has the key of an earlier one. */
export function keyWasUsed(): QuorliteError {
  const text =
    'Cannot continue the transaction: the idempotency key of the request was used before';
  return new QuorliteError('transaction-ended', text);
}

function idOf({ client, number }: RequestKey): string {
  return `${number} ${client}`;
}
