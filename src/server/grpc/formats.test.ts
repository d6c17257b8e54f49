import assert from 'node:assert/strict';
import { test } from 'node:test';

import { loadProtos } from '../../base/net/proto.ts';

const FILES = [
  'resqlite/raft.proto',
  'resqlite/resqlite.proto',
  'quorlite/v1/sql.proto',
  'grpc/health/v1/health.proto',
];
const VALUES = [{ integer: -1 }, { real: 2 }, { text: 'a' }, { blob: Buffer.of(7) }, {}];

/** Expected encodings, written by hand. Generated clients depend on these field numbers. */
const GOLDEN: readonly (readonly [type: string, message: object, hex: string])[] = [
  ['proto_raft.ClientCommandRequest', { command: 'a', query: 'b' }, '0a0161 120162'],
  [
    'proto_raft.ClientCommandResponse',
    { responseStatus: 9, newLeaderId: 'a', queryResponse: 'b' },
    '0809 120161 1a0162',
  ],
  ['proto_resqlite.SqlCommandRequest', { dbName: 'a', query: 'b' }, '0a0161 120162'],
  ['proto_resqlite.SqlCommandResponse', { response: 'a' }, '0a0161'],
  ['quorlite.v1.ExecuteRequest', { acknowledge: 'a' }, '120161'],
  ['quorlite.v1.BatchRequest', { acknowledge: 'a' }, '1a0161'],
  ['quorlite.v1.TransactionRequest', { acknowledge: 'a' }, '1a0161'],
  ['quorlite.v1.QueryRequest', { max_lag: 0 }, '2800'],
  ['grpc.health.v1.HealthCheckResponse', { status: 'NOT_SERVING' }, '0802'],
  [
    'quorlite.v1.Row',
    { values: VALUES },
    '0a020801 0a09110000000000000040 0a031a0161 0a03220107 0a00',
  ],
  [
    'quorlite.v1.Statement',
    { sql: 'a', positional: [{}], named: [{ name: 'b', value: {} }] },
    '0a0161 1200 1a050a01621200',
  ],
  [
    'quorlite.v1.Result',
    { columns: [{}], rows: [{}], rows_affected: 1, last_insert_rowid: 1, error: {} },
    '0a00 1200 1801 2002 2a00',
  ],
];

test('gRPC messages encode to the expected bytes', () => {
  const types = loadProtos(FILES);
  for (const [name, message, hex] of GOLDEN) {
    const type = types[name] as { serialize(message: object): Buffer };
    assert.equal(type.serialize(message).toString('hex'), hex.replaceAll(' ', ''), name);
  }
});
