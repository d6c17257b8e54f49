/**
 * Decodes the protobuf requests of Hrana 3 into the objects that their JSON would parse to, so that
 * the encoding ends here. The field numbers are from the appendix of the specification.
 */

import { ByteReader } from '../../base/pure/bytes.ts';
import { QuorliteError } from '../../base/pure/errors.ts';
import { CONDITION_DEPTH_MAX } from '../../sqlite/request/limits.ts';
import { readSint64, readVarint64, skipValue, WIRE } from '../common/protobuf.ts';
import { malformed } from './error.ts';
import type { JsonObject } from './json.ts';

/** A protobuf message: its fields by number. */
export interface RequestMessage {
  /** The JSON members of an empty message. Protobuf does not send a field that is zero. */
  readonly empty?: JsonObject;
  readonly [number: number]: Field | undefined;
}

/**
 * A field and its JSON member. The key `[name]` is a list, and a message without a key replaces the
 * one that contains it. `type` is the JSON type that the field selects, if it is part of a `oneof`.
 */
type Field = readonly [key: string | [string], of: Scalar | RequestMessage, type?: string];
type Scalar = 'int32' | 'uint32' | 'bool' | 'sint64' | 'double' | 'string' | 'bytes';

const SCALARS: Record<Scalar, readonly [wire: number, read: (reader: ByteReader) => unknown]> = {
  int32: [WIRE.varint, (reader) => Number(BigInt.asIntN(32, readVarint64(reader)))],
  uint32: [WIRE.varint, (reader) => reader.varint()],
  bool: [WIRE.varint, (reader) => readVarint64(reader) !== 0n],
  sint64: [WIRE.varint, (reader) => String(readSint64(reader))],
  double: [WIRE.fixed64, (reader) => reader.f64()],
  string: [WIRE.delimited, (reader) => reader.text()],
  bytes: [WIRE.delimited, (reader) => Buffer.from(reader.blob()).toString('base64')],
};

/** Bounds the time and memory of decoding. An argument takes two fields. */
export const FIELDS_MAX = 1_000_000;

/** A condition takes up to two levels, and a few messages enclose it. */
const DEPTH_MAX = 2 * CONDITION_DEPTH_MAX + 10;

const VALUE: RequestMessage = {
  1: ['', typed('null')],
  2: ['value', 'sint64', 'integer'],
  3: ['value', 'double', 'float'],
  4: ['value', 'string', 'text'],
  5: ['base64', 'bytes', 'blob'],
};
const STATEMENT: RequestMessage = {
  ...sqlFrom(1),
  3: [['args'], VALUE],
  4: [['named_args'], { empty: { name: '' }, 1: ['name', 'string'], 2: ['value', VALUE] }],
  5: ['want_rows', 'bool'],
};
const CONDITION: Record<number, Field> = {
  1: ['step', 'uint32', 'ok'],
  2: ['step', 'uint32', 'error'],
  6: ['', typed('is_autocommit')],
};
CONDITION[3] = ['cond', CONDITION, 'not'];
CONDITION[4] = ['', typed('and', { 1: [['conds'], CONDITION] })];
CONDITION[5] = ['', typed('or', { 1: [['conds'], CONDITION] })];

const BATCH: Field = [
  'batch',
  { 1: [['steps'], { 1: ['condition', CONDITION], 2: ['stmt', STATEMENT] }] },
];
const STORE_SQL: RequestMessage = {
  empty: { type: 'store_sql', sql_id: 0, sql: '' },
  1: ['sql_id', 'int32'],
  2: ['sql', 'string'],
};
const CLOSE_SQL = withId('sql_id', 'close_sql');

const STREAM_REQUEST: RequestMessage = {
  1: ['', typed('close')],
  2: ['', typed('execute', { 1: ['stmt', STATEMENT] })],
  3: ['', typed('batch', { 1: BATCH })],
  4: ['', typed('sequence', sqlFrom(1))],
  5: ['', typed('describe', sqlFrom(1))],
  6: ['', STORE_SQL],
  7: ['', CLOSE_SQL],
  8: ['', typed('get_autocommit')],
};
const SOCKET_REQUEST: RequestMessage = {
  empty: { type: 'request', request_id: 0 },
  1: ['request_id', 'int32'],
  2: ['request', withId('stream_id', 'open_stream')],
  3: ['request', withId('stream_id', 'close_stream')],
  4: ['request', withId('stream_id', 'execute', { 2: ['stmt', STATEMENT] })],
  5: ['request', withId('stream_id', 'batch', { 2: BATCH })],
  6: [
    'request',
    withId('stream_id', 'open_cursor', {
      empty: { cursor_id: 0 },
      2: ['cursor_id', 'int32'],
      3: BATCH,
    }),
  ],
  7: ['request', withId('cursor_id', 'close_cursor')],
  8: [
    'request',
    withId('cursor_id', 'fetch_cursor', { empty: { max_count: 0 }, 2: ['max_count', 'uint32'] }),
  ],
  9: ['request', withId('stream_id', 'sequence', sqlFrom(2))],
  10: ['request', withId('stream_id', 'describe', sqlFrom(2))],
  11: ['request', STORE_SQL],
  12: ['request', CLOSE_SQL],
  13: ['request', withId('stream_id', 'get_autocommit')],
};

/** What a client sends: the body of a pipeline or of a cursor, or a WebSocket message. */
export const REQUESTS: Readonly<Record<'pipeline' | 'cursor' | 'socket', RequestMessage>> = {
  pipeline: { 1: ['baton', 'string'], 2: [['requests'], STREAM_REQUEST] },
  cursor: { 1: ['baton', 'string'], 2: BATCH },
  socket: { 1: ['', typed('hello', { 1: ['jwt', 'string'] })], 2: ['', SOCKET_REQUEST] },
};

/**
 * Decodes a request. Unknown fields are ignored, and the members are not validated.
 *
 * @throws {HranaError} if the bytes are not such a message
 * @throws {QuorliteError} `too-large`
 */
export function decodeRequest(bytes: Uint8Array, root: RequestMessage): JsonObject {
  const reader = new ByteReader(bytes);
  let fields = 0;
  const read = (message: RequestMessage, length: number, depth: number): JsonObject => {
    if (depth > DEPTH_MAX) throw tooLarge(`${DEPTH_MAX} levels of nested messages`);
    let object: Record<string, unknown> = { ...message.empty };
    const end = reader.at + length;
    while (reader.at < end && !reader.failed) {
      if (++fields > FIELDS_MAX) throw tooLarge(`${FIELDS_MAX} protobuf fields`);
      const tag = reader.varint();
      const field = message[Math.floor(tag / 8)];
      if (field === undefined) {
        skipValue(reader, tag % 8);
        continue;
      }
      const [key, of, type] = field;
      if (tag % 8 !== (typeof of === 'string' ? SCALARS[of][0] : WIRE.delimited)) reader.fail();
      const value =
        typeof of === 'string' ? SCALARS[of][1](reader) : read(of, reader.varint(), depth + 1);
      if (key === '') object = value as JsonObject;
      else if (typeof key === 'string') object[key] = value;
      else ((object[key[0]] ??= []) as unknown[]).push(value);
      if (type !== undefined) object['type'] = type;
    }
    if (reader.failed || reader.at !== end) throw malformed('invalid protobuf');
    return object;
  };
  return read(root, bytes.length, 1);
}

function typed(type: string, message: RequestMessage = {}): RequestMessage {
  return { ...message, empty: { ...message.empty, type } };
}

/** Describes a request whose first field is the id `key`. */
function withId(key: string, type: string, message: RequestMessage = {}): RequestMessage {
  return { ...message, empty: { ...message.empty, type, [key]: 0 }, 1: [key, 'int32'] };
}

function sqlFrom(number: number): RequestMessage {
  return { [number]: ['sql', 'string'], [number + 1]: ['sql_id', 'int32'] };
}

function tooLarge(what: string): QuorliteError {
  return new QuorliteError('too-large', `the request has more than ${what}`);
}
