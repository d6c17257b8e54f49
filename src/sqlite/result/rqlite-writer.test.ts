import assert from 'node:assert/strict';
import { test } from 'node:test';

import * as fc from 'fast-check';

import type { Value } from '../../base/pure/value.ts';
import { createRowsWriter } from './create-writer.ts';
import { replyFailure } from './failure.ts';
import { formatFromNumber, formatToNumber, PLAIN_FORMAT, type ResultFormat } from './format.ts';
import { TYPE } from './row-source.ts';
import type { ResultColumn, RowsWriter } from './rows-writer.ts';
import { ValueRow } from './value-row.ts';

const NO_CHANGES = { changed: false, lastInsertId: 0n, rowsAffected: 0, seconds: 0 };

/** Calls `write` with a new writer and returns the output. */
function written(format: Partial<ResultFormat>, write: (writer: RowsWriter) => void): string {
  const writer = createRowsWriter({ ...PLAIN_FORMAT, ...format });
  write(writer);
  return new TextDecoder().decode(writer.finish());
}

/** Returns the JSON of a result with the given columns and rows. */
function rows(
  columns: readonly (readonly [name: string, type: string | null])[],
  list: readonly (readonly Value[])[],
  format: Partial<ResultFormat> = {},
): string {
  const named: ResultColumn[] = columns.map(([name, type]) => ({ name, type, table: 'city' }));
  return written(format, (writer) => {
    writer.open(named);
    for (const row of list) writer.row(new ValueRow(row));
    writer.close({ ...NO_CHANGES, seconds: 0.25 });
  });
}

const CITY = [
  ['id', 'INTEGER'],
  ['name', 'TEXT'],
] as const;

test('write results include last_insert_id and rows_affected unless they are zero', () => {
  const text = written({}, (writer) => {
    writer.changes({ changed: true, lastInsertId: 0n, rowsAffected: 0, seconds: 1 });
    writer.changes({ changed: true, lastInsertId: 1n, rowsAffected: 1, seconds: 1 });
    writer.changes({
      changed: true,
      lastInsertId: -9007199254740993n,
      rowsAffected: 0,
      seconds: 1,
    });
    writer.error({ message: 'UNIQUE constraint failed: city.id', code: 2067 }, false);
  });
  assert.equal(
    text,
    '{},{"last_insert_id":1,"rows_affected":1},{"last_insert_id":-9007199254740993},' +
      '{"error":"UNIQUE constraint failed: city.id"}',
  );
});

test('query results have columns and types, and omit "values" if there are no rows', () => {
  assert.equal(
    rows(CITY, [[1n, 'Oslo']]),
    '{"columns":["id","name"],"types":["integer","text"],"values":[[1,"Oslo"]]}',
  );
  assert.equal(rows(CITY, []), '{"columns":["id","name"],"types":["integer","text"]}');
  assert.equal(rows([], []), '{}');
  assert.equal(rows([], [], { associative: true }), '{"rows":[]}');
});

test('associative rows are objects with sorted keys, and write results have "rows":null', () => {
  const associative = true;
  assert.equal(
    rows(
      [
        ['name', 'TEXT'],
        ['id', 'INTEGER'],
        ['name', 'TEXT'],
      ],
      [['a', 1n, 'b']],
      { associative },
    ),
    '{"types":{"id":"integer","name":"text"},"rows":[{"id":1,"name":"b"}]}',
  );
  assert.equal(
    rows(CITY, [], { associative }),
    '{"types":{"id":"integer","name":"text"},"rows":[]}',
  );
  const others = written({ associative }, (writer) => {
    writer.changes({ changed: true, lastInsertId: 3n, rowsAffected: 1, seconds: 0 });
    writer.error({ message: 'no such table: x', code: 2067 }, true);
    writer.error({ message: 'no such table: x', code: 2067 }, false);
  });
  assert.equal(
    others,
    '{"last_insert_id":3,"rows_affected":1,"rows":null},{"rows":[],"error":"no such table: x"},' +
      '{"error":"no such table: x"}',
  );
});

test('with errorCodes, errors from SQLite include the names of their result codes', () => {
  const errors = (writer: RowsWriter): void => {
    writer.error({ message: 'UNIQUE constraint failed: t.a', code: 2067 }, false);
    writer.error({ message: 'no such table: x', code: 1 }, true);
    writer.error({ message: 'query timeout', code: null }, false);
  };
  assert.equal(
    written({ errorCodes: true, associative: true }, errors),
    '{"error":"UNIQUE constraint failed: t.a",' +
      '"code":"SQLITE_CONSTRAINT","extended_code":"SQLITE_CONSTRAINT_UNIQUE"},' +
      '{"rows":[],"error":"no such table: x",' +
      '"code":"SQLITE_ERROR","extended_code":"SQLITE_ERROR"},{"error":"query timeout"}',
  );
  assert.equal(
    written({}, errors),
    '{"error":"UNIQUE constraint failed: t.a"},{"error":"no such table: x"},' +
      '{"error":"query timeout"}',
  );
});

test('timings come last in each result', () => {
  const timings = true;
  const text = written({ timings }, (writer) => {
    writer.changes({ changed: true, lastInsertId: 1n, rowsAffected: 1, seconds: 0.0002 });
    writer.changes({ changed: true, lastInsertId: 0n, rowsAffected: 0, seconds: 1e-7 });
  });
  assert.equal(text, '{"last_insert_id":1,"rows_affected":1,"time":0.0002},{"time":1e-7}');
  assert.equal(
    rows(CITY, [[1n, 'Oslo']], { timings }),
    '{"columns":["id","name"],"types":["integer","text"],"values":[[1,"Oslo"]],"time":0.25}',
  );
  assert.equal(
    rows(CITY, [], { timings, associative: true }),
    '{"types":{"id":"integer","name":"text"},"rows":[],"time":0.25}',
  );
});

test('a column type is the declared type, or else is inferred from the first row', () => {
  const columns = [
    ['count(*)', null],
    ['a', null],
    ['b', null],
    ['c', null],
    ['d', null],
    ['e', 'VARCHAR(20)'],
  ] as const;
  assert.equal(
    rows(columns, [[3n, 1.5, 'x', new Uint8Array([1]), null, 'y']]),
    '{"columns":["count(*)","a","b","c","d","e"],' +
      '"types":["integer","real","text","blob","","varchar(20)"],' +
      '"values":[[3,1.5,"x","AQ==",null,"y"]]}',
  );
  assert.equal(
    rows(
      [
        ['a', null],
        ['b', 'INT'],
      ],
      [],
    ),
    '{"columns":["a","b"],"types":["","int"]}',
  );
});

test("numbers are printed as Go's encoder does", () => {
  const numbers: readonly (readonly [value: number | bigint, text: string])[] = [
    [1, '1'],
    [-0, '-0'],
    [1e21, '1e+21'],
    [1e20, '100000000000000000000'],
    [1e-7, '1e-7'],
    [1e-6, '0.000001'],
    [1.5e300, '1.5e+300'],
    [0.1, '0.1'],
    [9007199254740993n, '9007199254740993'],
    [2n ** 63n - 1n, '9223372036854775807'],
    [-(2n ** 63n), '-9223372036854775808'],
  ];
  for (const [value, text] of numbers)
    assert.match(
      rows([['a', 'X']], [[value]]),
      new RegExp(`\\[\\[${text.replace('+', '\\+')}\\]\\]`),
    );
});

test('an infinite REAL value fails the whole reply, as in rqlite', () => {
  const fails = (value: number): string | null => {
    const writer = createRowsWriter(PLAIN_FORMAT);
    writer.open([{ name: 'a', type: null, table: null }]);
    writer.row(new ValueRow([value]));
    writer.close(NO_CHANGES);
    writer.changes({ changed: true, lastInsertId: 1n, rowsAffected: 1, seconds: 0 });
    return replyFailure(writer.finish());
  };
  const message =
    'json: error calling MarshalJSON for type *http.DBResults: json: unsupported value: ';
  assert.equal(fails(Infinity), `${message}+Inf`);
  assert.equal(fails(-Infinity), `${message}-Inf`);
  assert.equal(fails(1), null);
  assert.equal(replyFailure(new Uint8Array(0)), null);
});

test('text is escaped as Go does, in values, names and errors', () => {
  const text = '<a & "b">\\ \n\r\t\b\f\u0001\u2028\u2029é😀\u007f';
  const escaped =
    '"\\u003ca \\u0026 \\"b\\"\\u003e\\\\ \\n\\r\\t\\b\\f\\u0001\\u2028\\u2029é😀\u007f"';
  assert.equal(
    rows([[text, 'TEXT']], [[text]]),
    `{"columns":[${escaped}],"types":["text"],"values":[[${escaped}]]}`,
  );
  assert.equal(
    written({}, (writer) => {
      writer.error({ message: text, code: null }, false);
    }),
    `{"error":${escaped}}`,
  );
});

test('any string round-trips through the JSON output', async () => {
  await fc.assert(
    fc.property(fc.string({ unit: 'grapheme' }), fc.string({ unit: 'binary' }), (one, two) => {
      const text = rows(
        [
          ['a', 'TEXT'],
          ['b', null],
        ],
        [[one, two]],
      );
      const parsed = JSON.parse(text) as { values: unknown };
      assert.deepEqual(parsed.values, [[one, two]]);
    }),
  );
});

test('blobs are written as base64 or integer arrays, or as strings in TEXT columns', async () => {
  await fc.assert(
    fc.property(fc.uint8Array(), (bytes) => {
      const base64 = Buffer.from(bytes).toString('base64');
      assert.match(
        rows([['a', 'BLOB']], [[bytes]]),
        new RegExp(`"values":\\[\\["${base64.replaceAll('+', '\\+')}"\\]\\]`),
      );
      const array = rows([['a', 'BLOB']], [[bytes]], { blobArrays: true });
      assert.deepEqual((JSON.parse(array) as { values: unknown }).values, [[[...bytes]]]);
    }),
  );
  assert.match(rows([['a', 'TEXT']], [[new Uint8Array([104, 105])]]), /\[\["hi"\]\]/);
});

test('BOOLEAN, DATE, DATETIME and TIMESTAMP columns are converted', () => {
  const columns = [
    ['a', 'BOOLEAN'],
    ['b', 'DATETIME'],
    ['c', 'DATE'],
    ['d', 'TIMESTAMP'],
  ] as const;
  const cases: readonly (readonly [readonly Value[], string])[] = [
    [
      [1n, 1700000000n, '2004-02-14', '2004-02-14 07:15:00'],
      '[true,"2023-11-14T22:13:20Z","2004-02-14T00:00:00Z","2004-02-14T07:15:00Z"]',
    ],
    [
      [0n, 1700000000123n, '2004-02-14T07:15', '2004-02-14T07:15:00.5000Z'],
      '[false,"2023-11-14T22:13:20.123Z","2004-02-14T07:15:00Z","2004-02-14T07:15:00.5Z"]',
    ],
    [
      ['no', 1.5, 'rubbish', '2004-02-14 07:15:00+02:00'],
      '["no",1.5,"rubbish","2004-02-14T07:15:00+02:00"]',
    ],
    [[null, -1n, '2004-02-30', null], '[null,"1969-12-31T23:59:59Z","2004-02-30",null]'],
    [
      [5n, 999999999999n, '2004-13-01', -1n],
      '[true,999999999999,"2004-13-01","1969-12-31T23:59:59Z"]',
    ],
  ];
  for (const [row, text] of cases)
    assert.ok(rows(columns, [row]).includes(`"values":[${text}]`), rows(columns, [row]));
});

test('text in a date column that is not a time is returned as it is stored', () => {
  const texts = ['', '05/03/2024', '2024-03-05 10:11:12+02', '2024-03-05 24:00', '"née"\n'];
  for (const text of [...texts, '2024-03-05 10:11:12+25:00', '2024-03-05 10:11:12+02:61'])
    for (const type of ['DATE', 'DATETIME', 'TIMESTAMP'])
      assert.deepEqual(JSON.parse(rows([['a', type]], [[text]])).values, [[text]]);
});

test('a blob in a text column stays a blob unless it is UTF-8', () => {
  const blobs = [
    [Uint8Array.of(255, 0, 254)],
    [Uint8Array.of(97, 0xc3)],
    [Uint8Array.of(0xc3, 0xa9)],
  ];
  for (const type of ['TEXT', 'JSON', 'VARCHAR(9)']) {
    assert.deepEqual(JSON.parse(rows([['a', type]], blobs)).values, [['/wD+'], ['YcM='], ['é']]);
    const { values } = JSON.parse(rows([['a', type]], blobs, { blobArrays: true }));
    assert.deepEqual(values, [[[255, 0, 254]], [[97, 0xc3]], ['é']]);
  }
});

test('integer timestamps convert to the correct dates', async () => {
  await fc.assert(
    fc.property(fc.integer({ min: -62167219200, max: 253402300799 }), (seconds) => {
      const want = new Date(seconds * 1000).toISOString().replace('.000Z', 'Z');
      assert.ok(rows([['a', 'DATE']], [[BigInt(seconds)]]).includes(`"${want}"`));
    }),
  );
});

test('rewind() discards results, including an open result and a failure', () => {
  const columns: ResultColumn[] = [{ name: 'a', type: null, table: null }];
  for (const associative of [false, true]) {
    const text = written({ associative }, (writer) => {
      writer.error({ message: 'stays', code: 2067 }, true);
      const { length } = writer;
      writer.error({ message: 'goes', code: 2067 }, true);
      writer.open(columns);
      writer.row(new ValueRow([1n]));
      writer.row(new ValueRow([Infinity]));
      writer.rewind(length);
      writer.error({ message: 'too large', code: 2067 }, true);
    });
    const rest = associative ? '{"rows":[],"error":' : '{"error":';
    assert.equal(text, `${rest}"stays"},${rest}"too large"}`);
  }
});

test('resume() continues the output of another writer, even after a failure', () => {
  const begin = (value: number): Uint8Array => {
    const writer = createRowsWriter(PLAIN_FORMAT);
    writer.open([{ name: 'a', type: 'REAL', table: null }]);
    writer.row(new ValueRow([value]));
    writer.close(NO_CHANGES);
    return writer.finish();
  };
  const more = (before: Uint8Array): Uint8Array => {
    const writer = createRowsWriter(PLAIN_FORMAT);
    writer.resume(before);
    const { length } = writer;
    writer.error({ message: 'goes', code: 2067 }, false);
    writer.rewind(length);
    writer.error({ message: 'no', code: 2067 }, false);
    return writer.finish();
  };
  assert.equal(
    new TextDecoder().decode(more(begin(1.5))),
    '{"columns":["a"],"types":["real"],"values":[[1.5]]},{"error":"no"}',
  );
  assert.match(String(replyFailure(more(begin(Infinity)))), /unsupported value: \+Inf/);
});

test("writers that are open at the same time do not overwrite each other's output", () => {
  const one = createRowsWriter(PLAIN_FORMAT);
  one.error({ message: 'one', code: 2067 }, false);
  const two = createRowsWriter(PLAIN_FORMAT);
  two.error({ message: 'two', code: 2067 }, false);
  one.error({ message: 'three', code: 2067 }, false);
  const first = one.finish();
  two.error({ message: 'four', code: 2067 }, false);
  const second = two.finish();
  createRowsWriter(PLAIN_FORMAT).error({ message: 'five', code: 2067 }, false);
  assert.equal(new TextDecoder().decode(first), '{"error":"one"},{"error":"three"}');
  assert.equal(new TextDecoder().decode(second), '{"error":"two"},{"error":"four"}');
});

test('each invalid UTF-8 byte is written as an escaped U+FFFD, as in Go', async () => {
  const text = (bytes: readonly number[]): string =>
    written({}, (writer) => {
      writer.open([{ name: 'a', type: 'TEXT', table: null }]);
      writer.row(
        Object.assign(new ValueRow([Uint8Array.from(bytes)]), { typeOf: () => TYPE.text }),
      );
      writer.close(NO_CHANGES);
    });
  assert.match(text([0x41, 0xe2, 0x82, 0x42, 0xff]), /\[\["A\\ufffd\\ufffdB\\ufffd"\]\]/);
  assert.match(text([0xef, 0xbf, 0xbd]), /\[\["\ufffd"\]\]/);
  await fc.assert(
    fc.property(fc.uint8Array({ max: 255, maxLength: 80 }), (bytes) => {
      const { values } = JSON.parse(text([...bytes])) as { values: unknown };
      assert.deepEqual(values, [[decodeByByte(bytes)]]);
    }),
  );
});

/** Decodes UTF-8 as Go does: invalid input is consumed one byte at a time. */
function decodeByByte(bytes: Uint8Array): string {
  const decoder = new TextDecoder('utf-8', { fatal: true, ignoreBOM: true });
  const decode = (from: number, size: number): string | null => {
    try {
      return decoder.decode(bytes.subarray(from, from + size));
    } catch {
      return null;
    }
  };
  let text = '';
  for (let at = 0; at < bytes.length;) {
    const size = [1, 2, 3, 4].find((some) => decode(at, some) !== null) ?? 0;
    text += size === 0 ? '\ufffd' : (decode(at, size) ?? '');
    at += Math.max(size, 1);
  }
  return text;
}

test('formatFromNumber() reverses formatToNumber()', () => {
  for (const timings of [false, true])
    for (const associative of [false, true])
      for (const errorCodes of [false, true]) {
        const format: ResultFormat = { ...PLAIN_FORMAT, timings, associative, errorCodes };
        assert.deepEqual(formatFromNumber(formatToNumber(format)), format);
      }
});

test('RqliteWriter can prefix columns with their table, and write integers as strings', () => {
  const text = rows([['id', 'INTEGER']], [[2n ** 62n]], { qualifiedColumns: true });
  assert.match(text, /"columns":\["city\.id"\]/);
  const options = { integerTexts: true, associative: true };
  assert.match(rows([['id', 'INTEGER']], [[2n ** 62n]], options), /\{"id":"4611686018427387904"\}/);
});
