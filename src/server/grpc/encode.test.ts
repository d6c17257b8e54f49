import assert from 'node:assert/strict';
import { test } from 'node:test';

import * as fc from 'fast-check';

import { loadService } from '../../base/net/proto.ts';
import { toHex } from '../../base/pure/bytes.ts';
import { encodeResults } from './encode.ts';
import { valueMessage } from './messages.ts';
import { SQL_SERVICE } from './sql.ts';

test('encodeResults() writes the same bytes as the protobuf library', async () => {
  const batch = loadService(SQL_SERVICE)['Batch'];
  const integer = fc.bigInt(-(2n ** 63n), 2n ** 63n - 1n);
  const text = fc.string({ unit: 'binary', size: 'medium' });
  const value = fc.oneof(
    integer,
    fc.integer().map(BigInt),
    fc.double({ noNaN: true }),
    text,
    fc.uint8Array(),
    fc.constant(null),
  );
  const property = fc.property(
    fc.array(fc.tuple(value, value)),
    integer,
    text,
    (rows, rowid, name) => {
      const error = { message: name, code: 'SQLITE_ERROR' };
      const done = {
        columns: [name, 'b'],
        types: ['', 'INT'],
        values: rows.flat(),
        rowsAffected: 300,
        lastInsertRowid: rowid,
      };
      const message = {
        columns: [
          { name, type: '' },
          { name: 'b', type: 'INT' },
        ],
        rows: rows.map((row) => ({ values: row.map(valueMessage) })),
        rows_affected: 300,
        last_insert_rowid: String(rowid),
      };
      assert.equal(
        toHex(
          encodeResults(
            [
              { kind: 'done', ...done },
              { kind: 'error', ...error },
            ],
            812,
          ),
        ),
        batch?.responseSerialize({ results: [message, { error }], index: 812 }).toString('hex'),
      );
    },
  );
  await fc.assert(property);
});
