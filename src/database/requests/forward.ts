import { ByteReader, ByteWriter } from '../../base/pure/bytes.ts';
import { QuorliteError } from '../../base/pure/errors.ts';
import { READ_LEVELS, type ReadLevel } from '../../base/pure/read-level.ts';
import type { Work } from '../../sqlite/request/command.ts';
import { decodeWork } from '../../sqlite/request/decode.ts';
import { encodeWork } from '../../sqlite/request/encode.ts';
import { readKey, type RequestKey, writeKey } from '../../sqlite/request/request-key.ts';

/**
 * The wire format of a client request that a node forwards to the leader:
 *
 *     u8     minimum format version that the receiver must support
 *     varint length of the header, which contains:
 *       u32  timeout in ms
 *       u32  timeout per statement in ms, 0 for none    (reads)
 *       u8   read level                                 (reads)
 *       u8   1 if a transaction may stay open           (from version 2 on)
 *       text token of the transaction to continue, or empty    (from version 2 on)
 *       u8   1 if an idempotency key follows, else 0    (writes, from version 2 on)
 *       u8   1 if the reply may precede the commit      (writes with chain replication; optional)
 *       u8   1 if a u53 log index to wait for follows   (reads with chain replication; optional)
 *       varint epoch of the database's name, if not 0   (from version 3 on; see state/header.ts)
 *       any fields added by newer versions
 *     the statements (see sqlite/request/layout.ts)
 *
 * To add a field, append it to the header and increment VERSION. Older nodes ignore the field. If
 * a request depends on the field, set its minimum format version to the new VERSION, so that older
 * nodes reject the request.
 *
 * A reply:
 *
 *     u53    log index
 *     text   token of the open transaction, or empty (only if the request can use a transaction)
 *     results
 */

/** The newest version of the forwarded request format that this node understands. */
const VERSION = 3;

/** The version with transactions and keys. It has no epoch, and no reads with BEGIN. */
const VERSION_TRANSACTIONS = 2;

/** The oldest format version. Requests use it when possible, so that old nodes accept them. */
const VERSION_LEAST = 1;

/**
 * How long a forwarding node keeps waiting for the leader's response after the request's timeout.
 * Clients wait 250 ms past the timeout (sdk/remote/sender.ts). This value is lower, to leave time
 * to pass the response on to the client.
 */
export const ANSWER_MS = 200;

/** Reused for the bytes before a payload, because a new buffer costs more than the encoding. */
const START = new ByteWriter();
const HEADER = new ByteWriter();

/** The request fields for transactions that span several requests. */
export interface InTransaction {
  /** The token of the transaction to continue, or null. */
  readonly transaction: string | null;
  readonly mayStayOpen: boolean;
}

/** A write forwarded to the leader. */
export interface ForwardedWrite extends InTransaction {
  readonly work: Work;
  readonly timeoutMs: number;
  readonly key: RequestKey | null;
  readonly isEarly?: boolean;
  readonly epoch?: number | undefined;
}

/** A read forwarded to another node. */
export interface ForwardedRead extends Omit<ForwardedWrite, 'key'> {
  readonly statementTimeoutMs: number;
  readonly level: ReadLevel;
  /** The log index that the receiver must apply before it reads. */
  readonly minIndex?: number;
}

/** The response to a forwarded request: results in the client's format, and their log index. */
export interface ForwardedReply {
  readonly index: number;
  readonly body: Uint8Array;
  /** The token of the transaction left open, or null. */
  readonly transaction: string | null;
}

/** Encodes a forwarded write. */
export function encodeForwardedWrite(write: ForwardedWrite): Uint8Array {
  const { key, isEarly = false, epoch = 0 } = write;
  const header = emptied(HEADER).u32(write.timeoutMs);
  const version = versionOf(write, key !== null || isEarly);
  if (version > VERSION_LEAST) writeTransaction(header, write);
  if (key !== null) writeKey(header.u8(1), key);
  else if (isEarly || epoch > 0) header.u8(0);
  if (isEarly || epoch > 0) header.u8(Number(isEarly));
  return encode(write, version, header);
}

/** Decodes a forwarded write. Returns an error if it is malformed or its version is too new. */
export function decodeForwardedWrite(body: Uint8Array): ForwardedWrite | QuorliteError {
  return decode(body, (header, work) => {
    const timeoutMs = header.u32();
    const rest = readTransaction(header);
    const hasKey = header.left > 0 && header.u8() === 1;
    const write = { work, timeoutMs, ...rest, key: hasKey ? readKey(header) : null };
    const early = header.left > 0 && header.u8() === 1 ? { ...write, isEarly: true } : write;
    return header.left > 0 ? { ...early, epoch: header.varint() } : early;
  });
}

/** Encodes a forwarded read. */
export function encodeForwardedRead(read: ForwardedRead): Uint8Array {
  const header = emptied(HEADER).u32(read.timeoutMs).u32(read.statementTimeoutMs);
  const { minIndex = 0, epoch = 0 } = read;
  const version = versionOf(read, minIndex > 0);
  header.u8(READ_LEVELS.indexOf(read.level));
  if (version > VERSION_LEAST) writeTransaction(header, read);
  if (minIndex > 0) header.u8(1).u53(Math.min(Math.ceil(minIndex), Number.MAX_SAFE_INTEGER));
  else if (epoch > 0) header.u8(0);
  return encode(read, version, header);
}

/** Returns the oldest format version that can express a request. */
function versionOf(request: Omit<ForwardedWrite, 'key'>, hasOptions: boolean): number {
  if ((request.epoch ?? 0) > 0 || request.work.isInside !== undefined) return VERSION;
  return hasOptions || isTransactional(request) ? VERSION_TRANSACTIONS : VERSION_LEAST;
}

function writeTransaction(header: ByteWriter, { mayStayOpen, transaction }: InTransaction): void {
  header.u8(mayStayOpen ? 1 : 0).text(transaction ?? '');
}

function encode(
  { work, epoch = 0 }: Omit<ForwardedWrite, 'key'>,
  version: number,
  header: ByteWriter,
): Uint8Array {
  const payload = encodeWork(work);
  if (epoch > 0) header.varint(epoch);
  return joined(emptied(START).u8(version).blobOf(header), payload);
}

/** A small result comes from Node's pool of buffers. */
function joined(start: ByteWriter, rest: Uint8Array): Uint8Array {
  const { buffer, byteOffset, length } = Buffer.concat([start.view(), rest]);
  return new Uint8Array(buffer, byteOffset, length);
}

function emptied(writer: ByteWriter): ByteWriter {
  writer.reset();
  return writer;
}

/**
 * Returns whether the request continues a transaction or may start one. Only then does the reply
 * have a field for the transaction token.
 */
function isTransactional({ transaction, mayStayOpen }: InTransaction): boolean {
  return mayStayOpen || transaction !== null;
}

/** Reads the transaction fields, which version 1 requests do not have. */
function readTransaction(header: ByteReader): InTransaction {
  if (header.left === 0) return { mayStayOpen: false, transaction: null };
  const mayStayOpen = header.u8() === 1;
  return { mayStayOpen, transaction: header.text() || null };
}

/** Decodes a forwarded read. Returns an error if it is malformed or its version is too new. */
export function decodeForwardedRead(body: Uint8Array): ForwardedRead | QuorliteError {
  return decode(body, (header, work) => {
    const timeoutMs = header.u32();
    const statementTimeoutMs = header.u32();
    const level = READ_LEVELS[header.u8()];
    const rest = readTransaction(header);
    if (level === undefined) return null;
    const read = { work, timeoutMs, statementTimeoutMs, level, ...rest };
    const late = header.left > 0 && header.u8() === 1 ? { ...read, minIndex: header.u53() } : read;
    return header.left > 0 ? { ...late, epoch: header.varint() } : late;
  });
}

function decode<Request>(
  body: Uint8Array,
  read: (header: ByteReader, work: Work) => Request | null,
): Request | QuorliteError {
  const reader = new ByteReader(body);
  const version = reader.u8();
  if (version > VERSION) {
    return new QuorliteError(
      'wrong-version',
      'Cannot decode the forwarded request: upgrade the leader to a newer version of quorlite',
    );
  }
  const header = new ByteReader(reader.blob());
  const work = decodeWork(reader.raw(reader.left));
  const request = work === null ? null : read(header, work);
  if (request !== null && !reader.failed && !header.failed) return request;
  return new QuorliteError('invalid-request', 'Malformed forwarded request');
}

/** Encodes the reply to `request`. */
export function encodeForwardedReply(reply: ForwardedReply, request: InTransaction): Uint8Array {
  const { body, index, transaction } = reply;
  const writer = emptied(START).u53(index);
  if (isTransactional(request)) writer.text(transaction ?? '');
  return joined(writer, body);
}

/** Decodes the reply to `request`. Returns null if it is malformed. */
export function decodeForwardedReply(
  bytes: Uint8Array,
  request: InTransaction,
): ForwardedReply | null {
  const reader = new ByteReader(bytes);
  const index = reader.u53();
  const transaction = isTransactional(request) ? reader.text() || null : null;
  const body = reader.raw(reader.left);
  return reader.failed ? null : { index, body, transaction };
}
