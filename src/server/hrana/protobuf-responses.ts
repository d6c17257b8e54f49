/** The protobuf responses of Hrana 3. The field numbers are from the specification's appendix. */

/**
 * A protobuf message: its fields by JSON key. The key `type:NAME` is the member of a `oneof`. It
 * takes all other members of an object whose `type` is NAME.
 */
export type ResponseMessage = Readonly<Record<string, Field | undefined>>;

/**
 * A field, and what its JSON member is. A message with the number 0 adds its fields to the message
 * that contains it. A `map` is a list whose elements are keyed by position.
 */
export type Field = readonly [number: number, of: Kind | ResponseMessage, shape?: 'list' | 'map'];

/** `integer` is a JSON number, and `sint64` a decimal string. */
type Kind = 'string' | 'integer' | 'sint64' | 'bool' | 'row' | 'ignored';

const ERROR: ResponseMessage = {
  message: [1, 'string'],
  code: [2, 'string'],
  extended_code: [0, 'ignored'],
};
const COLUMN: ResponseMessage = { name: [1, 'string'], decltype: [2, 'string'] };
const RESULT: ResponseMessage = {
  cols: [1, COLUMN, 'list'],
  rows: [2, 'row', 'list'],
  affected_row_count: [3, 'integer'],
  last_insert_rowid: [4, 'sint64'],
};
const DESCRIPTION: ResponseMessage = {
  params: [1, COLUMN, 'list'],
  cols: [2, COLUMN, 'list'],
  is_explain: [3, 'bool'],
  is_readonly: [4, 'bool'],
};
const ENTRY: ResponseMessage = {
  'type:step_begin': [1, { step: [1, 'integer'], cols: [2, COLUMN, 'list'] }],
  // The optional rowid is left out. The specification makes it a sint64, but @libsql/hrana-client
  // reads a uint64, and would report twice its value.
  'type:step_end': [2, { affected_row_count: [1, 'integer'], last_insert_rowid: [0, 'ignored'] }],
  'type:step_error': [3, { step: [1, 'integer'], error: [2, ERROR] }],
  row: [4, 'row'],
  'type:error': [0, { error: [5, ERROR] }],
};

const EXECUTE: ResponseMessage = { result: [1, RESULT] };
const BATCH: ResponseMessage = {
  result: [1, { step_results: [1, RESULT, 'map'], step_errors: [2, ERROR, 'map'] }],
};
const DESCRIBE: ResponseMessage = { result: [1, DESCRIPTION] };
const AUTOCOMMIT: ResponseMessage = { is_autocommit: [1, 'bool'] };

const HEAD: ResponseMessage = { baton: [1, 'string'], base_url: [2, 'string'] };
const STREAM_RESPONSE: ResponseMessage = {
  'type:close': [1, {}],
  'type:execute': [2, EXECUTE],
  'type:batch': [3, BATCH],
  'type:sequence': [4, {}],
  'type:describe': [5, DESCRIBE],
  'type:store_sql': [6, {}],
  'type:close_sql': [7, {}],
  'type:get_autocommit': [8, AUTOCOMMIT],
};
const SOCKET_RESPONSE: ResponseMessage = {
  'type:open_stream': [2, {}],
  'type:close_stream': [3, {}],
  'type:execute': [4, EXECUTE],
  'type:batch': [5, BATCH],
  'type:open_cursor': [6, {}],
  'type:close_cursor': [7, {}],
  'type:fetch_cursor': [8, { entries: [1, ENTRY, 'list'], done: [2, 'bool'] }],
  'type:sequence': [9, {}],
  'type:describe': [10, DESCRIBE],
  'type:store_sql': [11, {}],
  'type:close_sql': [12, {}],
  'type:get_autocommit': [13, AUTOCOMMIT],
};

/** What a node sends. The body of a cursor is a series of messages: a head, and then entries. */
export const RESPONSES: Readonly<Record<'pipeline' | 'cursor' | 'socket', ResponseMessage>> = {
  pipeline: {
    ...HEAD,
    results: [3, { response: [1, STREAM_RESPONSE], error: [2, ERROR] }, 'list'],
  },
  cursor: { ...HEAD, ...ENTRY },
  socket: {
    'type:hello_ok': [1, {}],
    'type:hello_error': [2, { error: [1, ERROR] }],
    'type:response_ok': [3, { request_id: [1, 'integer'], response: [0, SOCKET_RESPONSE] }],
    'type:response_error': [4, { request_id: [1, 'integer'], error: [2, ERROR] }],
  },
};
