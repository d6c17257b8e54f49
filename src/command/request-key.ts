import { assert } from '../base/assert.ts';
import type { ByteReader, ByteWriter } from '../base/bytes.ts';

/**
 * Identifies a request, so that it is executed only once even if it is retried. Normally, a client
 * picks a unique id and numbers its requests. A client may instead send an arbitrary idempotency
 * key with each request. That key is then stored in `client`.
 */
export interface RequestKey {
  readonly client: string;
  readonly number: number;
  /** The client has received the responses to all its requests numbered below this value. */
  readonly received: number;
  /**
   * The index of a log entry that was committed before the client generated its id. All of the
   * client's requests therefore have higher indexes.
   *
   * Nodes store responses for retries, and evict old ones. If no response with a higher index has
   * been evicted, a node can be sure that an unknown client is new, rather than forgotten.
   */
  readonly since: number;
  /**
   * A hash of the request. A retry gets the stored response only if it has the same hash.
   *
   * Requests from quorlite's client library need no check of their SQL, because the library never
   * reuses a key for different SQL. For these requests, only the user's table permissions are
   * hashed. If the user may access all tables, the string is empty.
   */
  readonly digest: string;
}

/**
 * A special value of `RequestKey.since`. It means that `RequestKey.client` holds the idempotency
 * key of a single request, and not a client id. Once the stored response to that request has been
 * evicted, a retry is executed as a new request.
 */
export const ALONE: number = Number.MAX_SAFE_INTEGER;

/** Maximum length of a client id, in UTF-16 code units. */
export const CLIENT_LENGTH_MAX = 255;

/** Appends the encoded form of `key` to `writer`. */
export function writeKey(writer: ByteWriter, key: RequestKey): void {
  const { client, number, received, since, digest } = key;
  assert(client.length <= CLIENT_LENGTH_MAX, () => `Client name too long: ${client.length}`);
  writer.text(client).varint(number).varint(received).varint(since).text(digest);
}

/** Reads a key written by `writeKey`. */
export function readKey(reader: ByteReader): RequestKey {
  const client = reader.text();
  const [number, received, since] = [reader.varint(), reader.varint(), reader.varint()];
  return { client, number, received, since, digest: reader.text() };
}
