import assert from 'node:assert/strict';
import { test } from 'node:test';

import { ByteWriter, fromHex, toHex } from '../../base/pure/bytes.ts';
import { protobufOf } from './encodings.ts';

const SOCKET = protobufOf('socket');
const decode = (hex: string): unknown =>
  SOCKET.decode(Buffer.from(fromHex(hex.replaceAll(' ', ''))), '');
const encode = async (kind: 'socket' | 'cursor', json: string): Promise<string> =>
  toHex(await protobufOf(kind).encode([json]));

test('decode() fills in the zeros that protobuf omits, and skips unknown fields', () => {
  assert.deepEqual(decode('7801 79 0000000000000000 7a0100 7d00000000 1202 4200'), {
    type: 'request',
    request_id: 0,
    request: { type: 'fetch_cursor', cursor_id: 0, max_count: 0 },
  });
});

test('decode() reads a negative id', () => {
  assert.deepEqual(decode('120b 08 ffffffffffffffffff01'), { type: 'request', request_id: -1 });
});

test('decode() refuses a message that is cut off, too long for its parent, or mistyped', () => {
  for (const hex of ['12', '1203 08', '1201 08 01', '1001', '1202 0a00', '7b'])
    assert.throws(() => decode(hex), { code: 'INVALID_REQUEST' }, hex);
});

test('decode() refuses too many fields and too deep conditions', () => {
  assert.throws(() => decode('7801'.repeat(1_000_001)), /more than 1000000 protobuf fields/);
  let bytes: Uint8Array = new Uint8Array();
  for (const tag of [...Array<number>(200).fill(0x1a), 0x0a, 0x0a, 0x12])
    bytes = new ByteWriter().u8(tag).blob(bytes).view();
  assert.throws(() => protobufOf('cursor').decode(Buffer.from(bytes), ''), /levels of nested/);
});

test('encode() writes these bytes for a WebSocket', async () => {
  assert.equal(await encode('socket', '{"type":"hello_ok"}'), '0a00');
  assert.equal(
    await encode('socket', '{"type":"hello_error","error":{"message":"a","code":"B"}}'),
    '12080a060a0161120142',
  );
  assert.equal(
    await encode('socket', '{"type":"response_ok","request_id":-1,"response":{"type":"sequence"}}'),
    '1a0d08ffffffffffffffffff014a00',
  );
});

test('encode() writes a cursor as messages with lengths, and without rowids', async () => {
  const lines = [
    '{"baton":"b","base_url":null}',
    '{"type":"row","row":[{"type":"integer","value":"-2"},{"type":"null"}]}',
    '{"type":"step_end","affected_row_count":1,"last_insert_rowid":"7"}',
  ];
  const hex = await encode('cursor', `${lines.join('\n')}\n`);
  assert.equal(hex, ['030a0162', '0a22080a0210030a020a00', '0412020801'].join(''));
});

test('encode() lets other work run during a large result', async (t) => {
  const other = t.mock.fn();
  setImmediate(other);
  const rows = Array<string>(50_000).fill('[{"type":"null"}]').join();
  const response = `{"type":"execute","result":{"cols":[],"rows":[${rows}]}}`;
  await encode('socket', `{"type":"response_ok","request_id":1,"response":${response}}`);
  assert.equal(other.mock.callCount(), 1);
});
