import { assert } from '../base/assert.ts';
import type { ByteReader, ByteWriter } from '../base/bytes.ts';

/**
 * Identifies a request, so that it is executed only once even if it is retried. Each client numbers
 * its requests. A standalone idempotency key is treated as a client with a single request.
 */
export interface RequestKey {
  readonly client: string;
  readonly number: number;
  /** The client has received the responses to all requests numbered below this. */
  readonly received: number;
  /** Index of a log entry that was committed before the client generated its id, `client`. */
  readonly since: number;
  /**
   * A hash of the request. For a client that never reuses numbers it covers only the client's
   * rights, and is empty if those are unrestricted. A retry with a different digest does not get
   * the stored response.
   */
  readonly digest: string;
}

/**
 * The value of `RequestKey.since` for a standalone idempotency key. In such a key, `number` counts
 * the parts of one request. An expired standalone key is treated as a new one.
 */
export const ALONE: number = Number.MAX_SAFE_INTEGER;

/** Maximum length of a client name, in UTF-16 units. */
export const CLIENT_LENGTH_MAX = 255;

/** Appends a key: text client, varint number, varint received, varint since, text digest. */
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
