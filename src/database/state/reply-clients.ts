/**
 * The stored replies by client, and their encoding. Each free-form idempotency key counts as a
 * client, so a database can have tens of thousands. As objects they would take 25 MB, and so all
 * but the most recent are kept encoded.
 */

import { must } from '../../base/pure/assert.ts';
import { ByteReader, ByteWriter } from '../../base/pure/bytes.ts';
import type { Index } from '../../replication/raft/entry.ts';
import { readKey, type RequestKey, writeKey } from '../../sqlite/request/request-key.ts';

/** So many clients stay objects, because those that write again would be decoded each time. */
const DECODED_MAX = 256;

/** An encoded client begins with `received`, in this many bytes. A checkpoint has the rest. */
const RECEIVED_BYTES = 8;

const scratch = new ByteWriter();

/** A reply and the key of its request. `results` is null if the reply was not kept. */
export interface KeptReply {
  readonly key: RequestKey;
  readonly results: Uint8Array | null;
}

/** The replies to one client, by request number. */
export interface ReplyClient {
  /** Log index of the client's last request. */
  at: Index;
  /** A request number. The client has received the replies to all requests numbered below it. */
  received: number;
  readonly replies: Map<number, KeptReply>;
}

/** Clients by name, in the order of their last writes. Change only a client that `touch` gave. */
export class ReplyClients {
  /** One byte for each character. A string takes far less memory than a small `Uint8Array`. */
  readonly #encoded = new Map<string, string>();
  /** The clients that have written after all encoded ones. */
  readonly #decoded = new Map<string, ReplyClient>();
  /**
   * The place of `shift` in `#encoded`. A new iterator would first pass all deleted entries. One
   * that rests keeps the map's former tables alive, so any other deletion drops it.
   */
  #oldest: MapIterator<[string, string]> | null = null;

  get size(): number {
    return this.#encoded.size + this.#decoded.size;
  }

  has(name: string): boolean {
    return this.#decoded.has(name) || this.#encoded.has(name);
  }

  get(name: string): ReplyClient | undefined {
    const encoded = this.#encoded.get(name);
    return encoded === undefined ? this.#decoded.get(name) : decodeClient(encoded);
  }

  /** Makes a client the last one, as of a log index. It creates a client that is not known. */
  touch(name: string, at: Index): ReplyClient {
    const client = this.get(name) ?? { at, received: 0, replies: new Map<number, KeptReply>() };
    if (!this.#decoded.delete(name) && this.#encoded.delete(name)) this.#oldest = null;
    if (this.#decoded.size === DECODED_MAX) this.#encodeOldest();
    this.#decoded.set(name, client);
    client.at = at;
    return client;
  }

  /** Removes and returns the client that has been inactive the longest. There must be one. */
  shift(): readonly [name: string, client: ReplyClient] {
    if (this.#encoded.size === 0) this.#encodeOldest();
    this.#oldest ??= this.#encoded.entries();
    const [name, encoded] = must(this.#oldest.next().value, () => 'No client is encoded');
    this.#encoded.delete(name);
    return [name, decodeClient(encoded)];
  }

  *values(): Generator<ReplyClient> {
    for (const encoded of this.#encoded.values()) yield decodeClient(encoded);
    yield* this.#decoded.values();
  }

  /** Appends the number of clients, and for each the index of its last request and its replies. */
  writeTo(writer: ByteWriter): void {
    const older = [...this.#encoded.values()].map((encoded) => encoded.slice(RECEIVED_BYTES));
    writer.varint(this.size);
    writer.raw(Buffer.from(older.join(''), 'latin1'));
    for (const client of this.#decoded.values()) writeClient(writer, client);
  }

  #encodeOldest(): void {
    const [name, client] = must(this.#decoded.entries().next().value, () => 'No client is decoded');
    this.#decoded.delete(name);
    this.#encoded.set(name, encodeClient(client));
  }
}

/**
 * Appends the number of replies, then each reply's key. A key is followed by the byte 1 and the
 * length-prefixed results, or by the byte 0 if the results were not stored.
 */
export function writeReplies(writer: ByteWriter, replies: readonly KeptReply[]): void {
  writer.varint(replies.length);
  for (const { key, results } of replies) {
    writeKey(writer, key);
    if (results === null) writer.u8(0);
    else writer.u8(1).blob(results);
  }
}

/** Reads the output of `writeReplies`. */
export function readReplies(reader: ByteReader): readonly KeptReply[] {
  const replies: KeptReply[] = [];
  for (let left = reader.varint(); left > 0 && !reader.failed; left--) {
    const key = readKey(reader);
    replies.push({ key, results: reader.u8() === 0 ? null : new Uint8Array(reader.blob()) });
  }
  return replies;
}

function writeClient(writer: ByteWriter, { at, replies }: ReplyClient): void {
  writer.varint(at);
  writeReplies(writer, [...replies.values()]);
}

function encodeClient(client: ReplyClient): string {
  scratch.reset();
  scratch.u53(client.received);
  writeClient(scratch, client);
  const { buffer, length } = scratch.view();
  return Buffer.from(buffer, 0, length).toString('latin1');
}

function decodeClient(encoded: string): ReplyClient {
  const reader = new ByteReader(Buffer.from(encoded, 'latin1'));
  const received = reader.u53();
  const at = reader.varint();
  const replies = new Map(readReplies(reader).map((reply) => [reply.key.number, reply]));
  return { at, received, replies };
}
