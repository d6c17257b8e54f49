import { assert } from '../../base/pure/assert.ts';
import type { ByteReader, ByteWriter } from '../../base/pure/bytes.ts';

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
   * A log index that was already committed when the client generated its id.
   *
   * A node stores responses in order to recognize retries, and evicts old ones. If it has evicted
   * only responses up to this index, it cannot have forgotten any request of this client.
   */
  readonly since: number;
  /**
   * A hash of the request and of the user's table permissions. A retry gets the stored response
   * only if it has the same hash.
   *
   * For requests from quorlite's client library, only the permissions are hashed, because the
   * library never reuses a key for different SQL. If the library's user has no table restrictions,
   * there is nothing to hash and `digest` is empty.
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
