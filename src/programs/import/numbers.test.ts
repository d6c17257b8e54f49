import assert from 'node:assert/strict';
import { test } from 'node:test';

import * as fc from 'fast-check';

import { isShortInteger, numberOf, realText, SHORT_FRACTION, storageOf } from './numbers.ts';
import { literalKindOf } from './spelling.ts';

const RUNS = { seed: 1, numRuns: 2000 };

const digits = fc.string({ unit: fc.constantFrom('0', '1', '9'), minLength: 1, maxLength: 18 });
const longDigits = fc.bigInt(0n, 10n ** 17n).map(String);
const wholes = fc
  .tuple(fc.constantFrom('', '-'), fc.oneof(fc.constant('0'), digits, longDigits))
  .map((parts) => parts.join(''));
const fractions = fc
  .tuple(wholes, fc.nat(7), digits)
  .map(([whole, zeros, rest]) => `${whole}.${'0'.repeat(zeros)}${rest}`);

test('the patterns of short numbers match only what storageOf() stores without loss', async () => {
  const check = (text: string): void => {
    const withComma = text.replace('.', ',');
    assert.deepEqual([numberOf(text, '.'), numberOf(withComma, ',')], [text, text]);
    assert.equal(SHORT_FRACTION[','].test(withComma), SHORT_FRACTION['.'].test(text));
    if (isShortInteger(text)) assert.equal(storageOf(text), 'integer');
    if (SHORT_FRACTION['.'].test(text)) assert.equal(storageOf(text), 'real');
  };
  await fc.assert(fc.property(fc.oneof(wholes, fractions), check), RUNS);
});

test('literalKindOf() takes a text for a REAL only if realText() spells it so', async () => {
  const check = (text: string): void =>
    assert.equal(literalKindOf(text), realText(Number(text)) === text ? 'real' : null);
  const exported = fc.double({ noNaN: true }).map(realText);
  await fc.assert(fc.property(fc.oneof(fractions, exported), check), RUNS);
});
