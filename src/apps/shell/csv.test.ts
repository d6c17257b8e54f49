import assert from 'node:assert/strict';
import { test } from 'node:test';

import { type CsvRecord, csvRecords } from './csv.ts';

const TEXT = '\uFEFFa,"b ""x"", y",\r\n\r\n"",2\n"three\r\nlines\n",z"z\nlast,';

async function read(pieces: readonly string[]): Promise<readonly CsvRecord[]> {
  const source = async function* (): AsyncGenerator<string> {
    yield* pieces;
  };
  const records: CsvRecord[] = [];
  for await (const record of csvRecords(source())) records.push(record);
  return records;
}

test('csvRecords() returns the same records wherever the input is split', async () => {
  const records = [
    { fields: ['a', 'b "x", y', ''], line: 1 },
    { fields: ['', '2'], line: 3 },
    { fields: ['three\r\nlines\n', 'z"z'], line: 4 },
    { fields: ['last', ''], line: 7 },
  ];
  for (let cut = 1; cut <= TEXT.length; cut++) {
    assert.deepEqual(await read([TEXT.slice(0, cut), TEXT.slice(cut)]), records, `${cut}`);
  }
  assert.deepEqual(await read([]), []);
});

test('csvRecords() rejects an unclosed quote, and text after a closing quote', async () => {
  await assert.rejects(read(['a\n"b\nc\n']), /^Error: line 2 has a quote/);
  await assert.rejects(read(['"a"b\n']), /^Error: line 1 has a quote/);
});
