import { assert } from '../base/assert.ts';
import type { ByteReader, ByteWriter } from '../base/bytes.ts';

/**
 * Identifies a request, so that it is executed only once even if it is retried. A client picks a
 * unique id and numbers its requests. If a request has only an idempotency key (a "standalone"
 * key), that key serves as the client id.
 */
export interface RequestKey {
  readonly client: string;
  readonly number: number;
  /** The client has received the responses to all requests numbered below this. */
  readonly received: number;
  /**
   * The index of a log entry that was committed before the client generated its id. Nodes use it to
   * tell a new client from an old one whose stored responses they have evicted.
   */
  readonly since: number;
  /**
   * A hash of the request. A retry gets the stored response only if its hash is the same. For a
   * client that never reuses request numbers, only its access rights are hashed, and the hash is
   * empty if its access is unrestricted.
   */
  readonly digest: string;
}

/**
 * The value of `RequestKey.since` that marks a standalone idempotency key, which identifies one
 * request instead of a client. If that request is executed in several parts, `number` identifies
 * the part. Once its stored response is evicted, the key is treated as new.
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
