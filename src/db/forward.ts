import { ByteReader, ByteWriter } from '../base/bytes.ts';
import { type ErrorCode, QuorliteError } from '../base/errors.ts';
import { READ_LEVELS, type ReadLevel } from '../base/read-level.ts';
import type { Work } from '../command/command.ts';
import { decodeWork } from '../command/decode.ts';
import { encodeWork } from '../command/encode.ts';
import { readKey, type RequestKey, writeKey } from '../command/request-key.ts';

/**
 * What a node asks the leader to do for a client, as bytes of a call:
 *
 *     u8     version that a node must know to answer
 *     varint header bytes
 *       u32  timeout in ms
 *       u32  limit of one statement in ms, 0 for none   (reads)
 *       u8   read level                                 (reads)
 *       u8   1: it may leave a transaction open         (from version 2 on)
 *       text name of the transaction that it goes on with, or empty    (likewise)
 *       u8   1 when the key of the request follows, or 0    (writes, likewise)
 *       u8   1: the head of a chain may acknowledge it      (writes; may be missing)
 *       fields of newer nodes
 *     the work (command/layout.ts)
 *
 * A new field goes to the end of the header, where older nodes skip it, and raises VERSION. A
 * request that would be answered wrongly without the field names that version: older nodes refuse.
 *
 * A reply:
 *
 *     u53    log index
 *     text   name of the transaction that is open now, or empty; when the request is of version 2
 *     results
 */

/** The newest version that this node knows. */
const VERSION = 2;

/** The version of requests without fields that must be understood. */
const VERSION_LEAST = 1;

/**
 * The leader ends a request at its limit, and says so that much later at most. Clients wait for
 * 250 ms (client/sender.ts).
 */
export const ANSWER_MS = 200;

/** Where a request belongs to a transaction over several requests. */
export interface InTransaction {
  /** The name of the one that it goes on with; null: none. */
  readonly transaction: string | null;
  readonly mayStayOpen: boolean;
}

/** Work to execute. */
export interface ForwardedWrite extends InTransaction {
  readonly work: Work;
  readonly timeoutMs: number;
  readonly key: RequestKey | null;
  readonly isEarly?: boolean;
}

/** A read to answer. */
export interface ForwardedRead extends Omit<ForwardedWrite, 'key'> {
  readonly statementTimeoutMs: number;
  readonly level: ReadLevel;
}

/** What comes back: results in the client's bytes, and the index they stand for. */
export interface ForwardedReply {
  readonly index: number;
  readonly body: Uint8Array;
  /** The name of the transaction that is open now; null: none. */
  readonly transaction: string | null;
}

/** Bytes of a write. */
export function encodeForwardedWrite(write: ForwardedWrite): Uint8Array {
  return encode(write, new ByteWriter(64).u32(write.timeoutMs), write.key);
}

/** A write, or why this node cannot answer it. */
export function decodeForwardedWrite(body: Uint8Array): ForwardedWrite | QuorliteError {
  return decode(body, (header, work) => {
    const timeoutMs = header.u32();
    const rest = readTransaction(header);
    const hasKey = header.left > 0 && header.u8() === 1;
    const write = { work, timeoutMs, ...rest, key: hasKey ? readKey(header) : null };
    return header.left > 0 && header.u8() === 1 ? { ...write, isEarly: true } : write;
  });
}

/** Bytes of a read. */
export function encodeForwardedRead(read: ForwardedRead): Uint8Array {
  const header = new ByteWriter(64).u32(read.timeoutMs).u32(read.statementTimeoutMs);
  return encode(read, header.u8(READ_LEVELS.indexOf(read.level)));
}

function encode(
  request: Omit<ForwardedWrite, 'key'>,
  header: ByteWriter,
  key: RequestKey | null = null,
): Uint8Array {
  const payload = encodeWork(request.work);
  const writer = new ByteWriter(payload.length + 96);
  const { isEarly = false } = request;
  if (isTransactional(request) || key !== null || isEarly) {
    writer.u8(VERSION);
    header.u8(request.mayStayOpen ? 1 : 0).text(request.transaction ?? '');
    if (key !== null) writeKey(header.u8(1), key);
    else if (isEarly) header.u8(0);
    if (isEarly) header.u8(1);
  } else writer.u8(VERSION_LEAST);
  return writer.blob(header.view()).raw(payload).copy();
}

/** Whether the reply tells what has become of a transaction. */
function isTransactional({ transaction, mayStayOpen }: InTransaction): boolean {
  return mayStayOpen || transaction !== null;
}

/** Requests of version 1 have no such fields. */
function readTransaction(header: ByteReader): InTransaction {
  if (header.left === 0) return { mayStayOpen: false, transaction: null };
  const mayStayOpen = header.u8() === 1;
  return { mayStayOpen, transaction: header.text() || null };
}

/** A read, or why this node cannot answer it. */
export function decodeForwardedRead(body: Uint8Array): ForwardedRead | QuorliteError {
  return decode(body, (header, work) => {
    const timeoutMs = header.u32();
    const statementTimeoutMs = header.u32();
    const level = READ_LEVELS[header.u8()];
    const rest = readTransaction(header);
    return level === undefined ? null : { work, timeoutMs, statementTimeoutMs, level, ...rest };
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
      'Cannot answer the forwarded request: the leader needs a newer version of quorlite',
    );
  }
  const header = new ByteReader(reader.blob());
  const work = decodeWork(reader.raw(reader.left));
  const request = work === null ? null : read(header, work);
  if (request !== null && !reader.failed && !header.failed) return request;
  return new QuorliteError('invalid-request', 'Malformed forwarded request');
}

/** Bytes of the reply to `request`. */
export function encodeForwardedReply(reply: ForwardedReply, request: InTransaction): Uint8Array {
  const { body, index, transaction } = reply;
  const writer = new ByteWriter(body.length + 96).u53(index);
  if (isTransactional(request)) writer.text(transaction ?? '');
  return writer.raw(body).copy();
}

/** The reply to `request`; null when the bytes are not one. */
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

/** An operating error as the text of a call's answer. */
export function encodeError(error: QuorliteError): string {
  return `${error.code}: ${error.message}`;
}

/** Codes a node may be told by another one. */
const CODES = {
  moved: true,
  'invalid-request': true,
  'unknown-database': true,
  'name-taken': true,
  'too-large': true,
  overloaded: true,
  forbidden: true,
  unauthorized: true,
  'wrong-host': true,
  'not-leader': true,
  'no-leader': true,
  timeout: true,
  'unknown-outcome': true,
  superseded: true,
  'already-done': true,
  forgotten: true,
  'not-kept': true,
  'transaction-ended': true,
  'stale-read': true,
  stopping: true,
  'not-ready': true,
  unavailable: true,
  membership: true,
  'not-member': true,
  'wrong-cluster': true,
  'wrong-incarnation': true,
  'wrong-version': true,
  locked: true,
  address: true,
  disk: true,
  'disk-full': true,
  corrupt: true,
  diverged: true,
  'no-data': true,
  sql: true,
  configuration: true,
} satisfies Record<ErrorCode, true>;

/** The error of such a text; `otherwise` is the code of one that names none. */
export function decodeError(text: string, otherwise: ErrorCode): QuorliteError {
  const colon = text.indexOf(': ');
  const code = text.slice(0, Math.max(0, colon));
  if (isCode(code)) return new QuorliteError(code, text.slice(colon + 2));
  return new QuorliteError(otherwise, text);
}

function isCode(text: string): text is ErrorCode {
  return Object.hasOwn(CODES, text);
}
