/**
 * Stores the replies to requests that have an idempotency key, so that a retry gets the original
 * reply and is not executed twice. The replies are replicated in log entries. To limit memory,
 * every node evicts the same inactive clients at the same log index.
 *
 * If no replies are stored for a client, the client is either new or was evicted. To tell which,
 * each request carries a log index from just before its client was created. All of that client's
 * writes come after this index. So if no evicted client wrote after the index, this client is new.
 * Otherwise this client may have been evicted, and its request is rejected.
 */

import { type ByteReader, ByteWriter } from '../../base/pure/bytes.ts';
import { QuorliteError } from '../../base/pure/errors.ts';
import type { Index } from '../../replication/raft/entry.ts';
import { ALONE, type RequestKey } from '../../sqlite/request/request-key.ts';
import { type KeptReply, readReplies, type ReplyClient, ReplyClients } from './reply-clients.ts';

/** Maximum number of clients with stored replies. The least recently active is evicted first. */
const CLIENTS_MAX = 32_768;

/**
 * Maximum total size of the stored replies and their keys. The limit is low because all of them are
 * encoded again at every checkpoint.
 */
const BYTES_MAX = 8_388_608;

/** Maximum size of a stored reply. If a reply is larger, nodes record only that its request ran. */
const REPLY_BYTES_MAX = 16_384;

/** Estimated bytes of bookkeeping for each client and each reply, counted in the total size. */
const FRAME_BYTES = 32;

/** Stores the replies to committed requests, so that this node can answer retries. */
export class KeptReplies {
  readonly #clients = new ReplyClients();
  #forgotten: Index;
  #bytes = 0;

  /**
   * `forgotten` is the log index up to which replies may have been discarded. A request that was
   * executed at or before that index may therefore have no stored reply.
   */
  constructor(forgotten: Index = 0) {
    this.#forgotten = forgotten;
  }

  /** An estimate of the memory, with the encoded copy that the last checkpoint keeps. */
  get memoryBytes(): number {
    return 2 * this.#bytes;
  }

  /** No request with a key was executed after this log index. */
  get lastIndex(): Index {
    return this.#clients.values().reduce((last, { at }) => Math.max(last, at), this.#forgotten);
  }

  /** The reply to the request at `lastIndex`, unless that was evicted. */
  get last(): KeptReply | null {
    const client = [...this.#clients.values()].at(-1);
    return [...(client?.replies.values() ?? [])].at(-1) ?? null;
  }

  /** Returns the reply or error for a repeated request, or null if the request is new. */
  find(key: RequestKey): Uint8Array | QuorliteError | null {
    const client = this.#clients.get(key.client);
    const reply = client?.replies.get(key.number);
    if (reply !== undefined) return repeated(reply, key);
    if (client === undefined && key.since >= this.#forgotten) return null;
    if (client !== undefined && key.number >= client.received) return foundLater(key, client);
    return forgotten();
  }

  /** Returns the error for a key whose client may have been evicted, or null. */
  expiryOf(key: RequestKey): QuorliteError | null {
    const isKnown = this.#clients.has(key.client) || key.since >= this.#forgotten;
    return isKnown ? null : forgotten();
  }

  /** Adds the replies of a committed entry, and evicts the oldest clients if over a limit. */
  add(index: Index, replies: readonly KeptReply[]): void {
    for (const reply of replies) {
      // Skip the reply if its client may have been evicted while the request waited to commit.
      // Storing the reply would recreate the client's record without its earlier replies. A retry
      // of an earlier request would then look new, and would be executed a second time.
      if (this.expiryOf(reply.key) === null) this.#add(index, reply);
    }
    while (this.#clients.size > CLIENTS_MAX || this.#bytes > BYTES_MAX) {
      const [name, client] = this.#clients.shift();
      this.#bytes -= FRAME_BYTES + name.length;
      for (const reply of client.replies.values()) this.#bytes -= bytesOf(reply);
      this.#forgotten = client.at;
    }
  }

  /** Returns a copy for the state at `index`. A free-form key that was used later is new again. */
  upTo(index: Index): KeptReplies {
    const copy = new KeptReplies(this.#forgotten);
    for (const { at, replies } of this.#clients.values())
      for (const reply of replies.values())
        if (at <= index || reply.key.since !== ALONE) copy.#add(Math.min(at, index), reply);
    return copy;
  }

  /** Returns a copy for a log that begins at `index`. It rejects older clients that it lacks. */
  movedTo(index: Index): KeptReplies {
    const copy = new KeptReplies(index);
    for (const { replies } of this.#clients.values())
      for (const reply of replies.values()) copy.#add(index, reply);
    return copy;
  }

  /**
   * Encodes the replies for a checkpoint. The output starts with the log index up to which replies
   * may have been evicted, and the number of clients. Then, for each client, it has the log index
   * of the client's last request and the client's replies.
   */
  encode(): Uint8Array {
    const writer = new ByteWriter(this.#bytes + 64).varint(this.#forgotten);
    this.#clients.writeTo(writer);
    return writer.view();
  }

  /**
   * Decodes the output of `encode`. The input may be empty, because older versions of quorlite
   * stored no replies in their checkpoints.
   */
  static decode(reader: ByteReader): KeptReplies {
    const kept = new KeptReplies();
    if (reader.left === 0) return kept;
    kept.#forgotten = reader.varint();
    for (let left = reader.varint(); left > 0 && !reader.failed; left--) {
      const at = reader.varint();
      for (const reply of readReplies(reader)) kept.#add(at, reply);
    }
    return kept;
  }

  #add(index: Index, reply: KeptReply): void {
    const { client: name, number, received } = reply.key;
    if (!this.#clients.has(name)) this.#bytes += FRAME_BYTES + name.length;
    const client = this.#clients.touch(name, index);
    const before = client.replies.get(number);
    if (before !== undefined) this.#bytes -= bytesOf(before);
    client.replies.set(number, reply);
    this.#bytes += bytesOf(reply);
    client.received = Math.max(client.received, received);
    // Drop the replies that the client has received. The map is only roughly ordered by request
    // number, so stopping early can miss a few. A later call drops those.
    for (const [old, replaced] of client.replies) {
      if (old >= client.received) break;
      client.replies.delete(old);
      this.#bytes -= bytesOf(replaced);
    }
  }
}

/**
 * Prepares a reply for storage. The results are copied, because they may be a view of a larger
 * shared buffer. Results that exceed the size limit are left out.
 */
export function keep(key: RequestKey, results: Uint8Array | null): KeptReply {
  const isKept = results !== null && results.length <= REPLY_BYTES_MAX;
  return { key, results: isKept ? new Uint8Array(results) : null };
}

/**
 * Returns the stored results for a retried request. Returns an error if the results were not
 * stored, or if the client reused the idempotency key for a different request.
 */
export function repeated(
  { key, results }: KeptReply,
  again: RequestKey,
): Uint8Array | QuorliteError {
  if (key.digest !== again.digest)
    return new QuorliteError(
      'invalid-request',
      'Cannot execute the request: its idempotency key was used ' +
        'for another request. Choose a new key',
    );
  if (results !== null) return results;
  return wasExecuted();
}

/**
 * Checks whether one part of a multi-part request already ran, although it has no stored reply.
 * Returns the error for the client if the part ran, or null if it may be executed.
 *
 * When several parts form a transaction, a reply is stored only for the part that ends it. A stored
 * reply for a later part therefore proves that this part ran. If that reply is empty, the
 * transaction was rolled back.
 */
function foundLater({ since, number }: RequestKey, { replies }: ReplyClient): QuorliteError | null {
  if (since !== ALONE) return null;
  const later = [...replies.values()].find(({ key }) => key.number > number);
  if (later === undefined) return null;
  if (later.results?.length !== 0) return wasExecuted();
  const text =
    'An earlier attempt of this request was rolled back. Retry with a new idempotency key';
  return new QuorliteError('transaction-ended', text);
}

function forgotten(): QuorliteError {
  return new QuorliteError(
    'forgotten',
    'Cannot tell whether the request was executed before: the stored replies have expired',
  );
}

function wasExecuted(): QuorliteError {
  return new QuorliteError(
    'already-done',
    'The request was executed before, but its reply was not kept, because the reply was too ' +
      'long or the request was part of a transaction',
  );
}

function bytesOf({ key, results }: KeptReply): number {
  return FRAME_BYTES + key.client.length + key.digest.length + (results?.length ?? 0);
}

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
