import assert from 'node:assert/strict';
import { Readable } from 'node:stream';
import { test } from 'node:test';

import { CsvError, parse } from 'csv-parse/sync';
import * as fc from 'fast-check';

import { csvRecords } from './csv-records.ts';
import { type CsvRecord, type Dialect, QuoteError } from './csv-scanner.ts';
import { lineEndsIn, RECORD_LENGTH_MAX } from './terms.ts';

const STRICT: Dialect = { separator: ',', quotes: 'strict', isSpaced: false };

/** A comma stands for the separator. */
const USUAL = ['a', 'é😀', ' ', ',', ',', '\n', '\r\n', ',"x",', ',""\n', '\n"a""b\r\n,\r",'];
const UNUSUAL = ['"', '""', ',"', '",', '\r', '\0', '\t', '\u00A0', '\uFEFF', '|'];

test('csvRecords() agrees with csv-parse, also in errors, wherever the text is cut', async () => {
  const dialects = fc.record({
    separator: fc.constantFrom(',', '\t', ' ', '||', ' | ', '→', '\0'),
    quotes: fc.constantFrom('strict', 'loose', 'none'),
    isSpaced: fc.boolean(),
  });
  const texts = fc.oneof(
    fc.string({ unit: fc.constantFrom(...USUAL), maxLength: 20, size: 'max' }),
    fc.string({ unit: fc.constantFrom(...USUAL, ...UNUSUAL), maxLength: 20, size: 'max' }),
    fc.string({ unit: fc.constantFrom(...UNUSUAL) }),
  );
  await fc.assert(
    fc.property(texts, dialects, fc.array(fc.nat(8)), async (pattern, dialect, lengths) => {
      const text = pattern.replaceAll(',', dialect.separator);
      assert.deepEqual(await scanned(piecesOf(text, lengths), dialect), parsed(text, dialect));
    }),
    { seed: 1, numRuns: 2000 },
  );
});

test('csvRecords() takes a record of 15 MiB, and refuses a much longer one', async () => {
  const piece = 'x'.repeat(2 ** 16);
  const field = Array.from({ length: RECORD_LENGTH_MAX / piece.length }, () => piece);
  const [, record] = await scanned(['name\n"abc', ...field, '"\nnext\n'], STRICT);
  assert.deepEqual(record, { line: 2, cells: [`abc${field.join('')}`], quoted: [true] });
  await assert.rejects(
    scanned(['name\n"abc', ...field, piece], STRICT),
    /the record on line 2 has more than 15 MiB/,
  );
});

function* piecesOf(text: string, lengths: readonly number[]): Generator<string> {
  let start = 0;
  for (const length of lengths) {
    yield text.slice(start, start + length);
    start += length;
  }
  yield text.slice(start);
}

async function scanned(pieces: Iterable<string>, dialect: Dialect): Promise<readonly unknown[]> {
  const records: CsvRecord[] = [];
  try {
    for await (const group of csvRecords(Readable.from(pieces), dialect)) records.push(...group);
    return records;
  } catch (error) {
    if (!(error instanceof QuoteError)) throw error;
    return [...records, error];
  }
}

function parsed(text: string, { separator, quotes, isSpaced }: Dialect): readonly unknown[] {
  const records: CsvRecord[] = [];
  let line = 1;
  let quoted: boolean[] = [];
  try {
    parse(text, {
      delimiter: separator,
      record_delimiter: ['\r\n', '\n', '\r'],
      quote: quotes === 'none' ? null : '"',
      relax_quotes: quotes === 'loose',
      relax_column_count: true,
      ltrim: isSpaced,
      cast: (cell, { index, quoting }) => {
        if (quoting) quoted[index] = true;
        return cell;
      },
      on_record: (cells) => {
        records.push({ line, cells, quoted });
        line += 1 + lineEndsIn(cells.join(','));
        quoted = [];
        return null;
      },
    });
    return records;
  } catch (error) {
    if (!(error instanceof CsvError)) throw error;
    return [...records, new QuoteError(line, error.code === 'INVALID_OPENING_QUOTE')];
  }
}
