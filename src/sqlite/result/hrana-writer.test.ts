import assert from 'node:assert/strict';
import { test } from 'node:test';

import { createRowsWriter } from './create-writer.ts';
import { PLAIN_FORMAT, type ResultProtocol } from './format.ts';
import { readHranaResults } from './hrana-results.ts';
import type { RowsWriter } from './rows-writer.ts';
import { ValueRow } from './value-row.ts';

const INSERTED = { changed: true, lastInsertId: 3n, rowsAffected: 1, seconds: 0 };
const READ = { ...INSERTED, changed: false };

/** Calls `write` with a new writer. Returns each result as its kind, a space, and its JSON. */
function written(
  write: (writer: RowsWriter) => void,
  protocol: ResultProtocol = 'hrana',
): string[] {
  const writer = createRowsWriter({ ...PLAIN_FORMAT, protocol });
  write(writer);
  const results = readHranaResults(writer.finish());
  return results.map(({ kind, json }) => `${kind} ${new TextDecoder().decode(json)}`);
}

test('HranaWriter tags every value with its type and writes integers as strings', () => {
  const values = [
    null,
    1n,
    -(2n ** 63n),
    1,
    0.5,
    'a"\u001e',
    new Uint8Array([1, 2]),
    Infinity,
    -Infinity,
  ];
  const columns = values.map((_, at) => ({
    name: `c${at}`,
    type: at === 1 ? 'INTEGER' : null,
    table: null,
  }));
  const [result = ''] = written((writer) => {
    writer.open(columns);
    writer.row(new ValueRow(values));
    writer.close(READ);
  });
  const { cols, rows } = JSON.parse(result.slice('result '.length)) as Record<string, unknown[]>;
  assert.deepEqual(cols?.[1], { name: 'c1', decltype: 'INTEGER' });
  assert.deepEqual(rows?.[0], [
    { type: 'null' },
    { type: 'integer', value: '1' },
    { type: 'integer', value: '-9223372036854775808' },
    { type: 'float', value: 1 },
    { type: 'float', value: 0.5 },
    { type: 'text', value: 'a"\u001e' },
    { type: 'blob', base64: 'AQI' },
    { type: 'float', value: Infinity },
    { type: 'float', value: -Infinity },
  ]);
});

test('HranaWriter writes blobs of every length in base64 without padding', () => {
  const blobs = [0, 1, 2, 3, 16, 32].map((length) => new Uint8Array(length).fill(0xfb));
  const [result = ''] = written((writer) => {
    writer.open(blobs.map((_, at) => ({ name: `c${at}`, type: 'BLOB', table: null })));
    writer.row(new ValueRow(blobs));
    writer.close(READ);
  });
  const { rows } = JSON.parse(result.slice('result '.length)) as { rows: { base64: string }[][] };
  assert.deepEqual(
    rows[0]?.map(({ base64 }) => base64),
    blobs.map((blob) => Buffer.from(blob).toString('base64').replaceAll('=', '')),
  );
});

test('HranaWriter writes change counts, error codes and skipped statements', () => {
  assert.deepEqual(
    written((writer) => {
      writer.changes(INSERTED);
      writer.changes(READ);
      writer.error({ message: 'UNIQUE constraint failed: t.a', code: 2067 }, false);
      writer.error({ message: 'timeout', code: null }, true);
      writer.skipped();
      writer.describe({
        parameters: [':a', null],
        columns: [{ name: 'b', type: null, table: null }],
        isExplain: false,
        isReadOnly: true,
      });
    }),
    [
      'result {"cols":[],"rows":[],"affected_row_count":1,"last_insert_rowid":"3"}',
      'result {"cols":[],"rows":[],"affected_row_count":0,"last_insert_rowid":null}',
      'error {"message":"SQLite error: UNIQUE constraint failed: t.a","code":"SQLITE_CONSTRAINT",' +
        '"extended_code":"SQLITE_CONSTRAINT_UNIQUE"}',
      'error {"message":"timeout","code":"SQL"}',
      'skipped null',
      'result {"params":[{"name":":a"},{"name":null}],"cols":[{"name":"b","decltype":null}],' +
        '"is_explain":false,"is_readonly":true}',
    ],
  );
});

test('HranaWriter writes one cursor entry per line', () => {
  const write = (writer: RowsWriter): void => {
    writer.open([{ name: 'a', type: null, table: null }]);
    writer.row(new ValueRow([1n]));
    writer.row(new ValueRow(['x']));
    writer.close(READ);
    writer.error({ message: 'no', code: null }, true);
  };
  assert.deepEqual(written(write, 'hrana-cursor'), [
    [
      'result "cols":[{"name":"a","decltype":null}]}',
      '{"type":"row","row":[{"type":"integer","value":"1"}]}',
      '{"type":"row","row":[{"type":"text","value":"x"}]}',
      '{"type":"step_end","affected_row_count":0,"last_insert_rowid":null}',
    ].join('\n'),
    'error {"message":"no","code":"SQL"}',
  ]);
});

test('HranaWriter can rewind, and can resume the output of another writer', () => {
  const first = createRowsWriter({ ...PLAIN_FORMAT, protocol: 'hrana' });
  first.skipped();
  const { length } = first;
  first.open([]);
  first.rewind(length);
  const results = first.finish().slice();
  const both = written((writer) => {
    writer.resume(results);
    writer.skipped();
  });
  assert.deepEqual(both, ['skipped null', 'skipped null']);
  assert.deepEqual(readHranaResults(new Uint8Array()), []);
});
