import assert from 'node:assert/strict';
import { test } from 'node:test';

import * as fc from 'fast-check';

import { QuorliteError } from '../../base/pure/errors.ts';
import type { Value } from '../../base/pure/value.ts';
import { STATEMENTS_MAX } from '../../sqlite/request/limits.ts';
import { parseStatements } from './statements.ts';

function values(parameters: string): readonly Value[] {
  return parseStatements(`[["x",${parameters}]]`)[0]?.positional ?? [];
}

/** Returns the code and message of the error that parsing `body` throws. */
function refusal(body: string): string {
  try {
    parseStatements(body);
  } catch (error) {
    assert(error instanceof QuorliteError);
    return `${error.code}: ${error.message}`;
  }
  return 'none';
}

/** Reference implementation: converts a number's source text to its SQLite value. */
function meaning(source: string): Value {
  if (!/^-?\d+$/.test(source)) return Number(source);
  const integer = BigInt(source);
  return BigInt.asIntN(64, integer) === integer ? integer : Number(source);
}

test('parseStatements() keeps 64-bit integers exact and makes other numbers REAL', async () => {
  const digits = fc.bigInt({ min: 0n, max: 10n ** 20n }).map(String);
  const fraction = fc.oneof(
    fc.constantFrom(
      '.0',
      '.000',
      '.5',
      '.999999999',
      '.00000000000000000001',
      '.99999999999999999',
    ),
    fc.nat().map((n) => `.${n}`),
  );
  const exponent = fc.constantFrom('e0', 'E+2', 'e-3', 'e10');
  const number = fc
    .tuple(
      fc.constantFrom('', '-'),
      fc.oneof(digits, fc.nat(1_000).map(String)),
      fc.option(fraction, { nil: '' }),
      fc.option(exponent, { nil: '', freq: 5 }),
    )
    .map((parts) => parts.join(''));
  await fc.assert(
    fc.property(fc.array(number, { minLength: 1, maxLength: 4 }), (sources) => {
      assert.deepEqual(values(sources.join(' , ')), sources.map(meaning), sources.join());
      // Named parameters must produce the same values.
      const members = sources.map((source, at) => `"p${at}":${source}`).join(',');
      const [statement] = parseStatements(`[["x",{${members}}]]`);
      assert.deepEqual(
        statement?.named.map(([, value]) => value),
        sources.map(meaning),
      );
    }),
    { numRuns: 500 },
  );
});

test('parseStatements() tells REAL from INTEGER where a fraction rounds to a whole number', () => {
  assert.deepEqual(values('4503599627370497.25,3'), [4503599627370497, 3n]);
  assert.deepEqual(values('0.99999999999999999999,1'), [1, 1n]);
  assert.deepEqual(values('1234567.9999999999999'), [1234568]);
  assert.deepEqual(values('9007199254740992.5'), [9007199254740992]);
});

test('parseStatements() is not misled by numbers inside strings', () => {
  assert.deepEqual(values(String.raw`"1.0,","\"[2e5]",3`), ['1.0,', '"[2e5]', 3n]);
});

test('parseStatements() rejects deeply nested arrays without a stack overflow', () => {
  const depth = 350_000;
  const nested = '['.repeat(depth) + ']'.repeat(depth);
  assert.equal(refusal(nested), 'invalid-request: invalid request');
  const unsupported = 'invalid-request: unsupported type []interface {}';
  assert.equal(refusal(`[["a",${nested}]]`), unsupported);
  assert.equal(refusal(`[["a",1.0,${nested}]]`), unsupported);
});

test('parseStatements() rejects numbers used as SQL and invalid JSON numbers', () => {
  assert.equal(refusal('["a",1.0]'), 'invalid-request: invalid request');
  assert.equal(refusal('["a",[1.0]]'), 'invalid-request: invalid request');
  for (const parameter of [
    '{1.5:2,"a":2.0}',
    '1.,2.0',
    '01.0',
    '0000000000000000001,1.0',
    '1.2.0',
  ]) {
    assert.equal(refusal(`[["a",${parameter}]]`), 'invalid-request: invalid JSON body', parameter);
  }
});

test('parseStatements() accepts any parameter name', () => {
  const [statement] = parseStatements('[["x",{"__proto__":1,"1":2,"":3}]]');
  assert.deepEqual(statement?.named.toSorted(), [
    ['', 3n],
    ['1', 2n],
    ['__proto__', 1n],
  ]);
});

test('parseStatements() enforces its limits', () => {
  const body = `[${'"",'.repeat(STATEMENTS_MAX)}""]`;
  assert.equal(refusal(body), 'too-large: more than 100000 statements in one request');
  const digits = '7'.repeat(1001);
  assert.equal(refusal(`[["x",${digits}]]`), 'too-large: a number has more than 1000 digits');
});

test('parseStatements() rejects JSON that is slow to parse, and names the limit', () => {
  const many = (item: string, count: number): string => `${`${item},`.repeat(count)}${item}`;
  const names = Array.from({ length: 100_001 }, (_, at) => `"${at}":1`).join();
  const bodies = {
    '400000 JSON arrays and objects': `[${many('[]', 400_000)}]`,
    '2000000 JSON strings': `[["a",${many('""', 2_000_000)}]]`,
    '100000 distinct JSON keys': `[["a",{${names}}]]`,
    '1000 characters in a JSON key': `[["a",{"${'x'.repeat(70_000)}":1}]]`,
    '1000000 floating-point numbers or very long integers': `[["a",${many('1.0', 1_000_000)}]]`,
  };
  for (const [limit, body] of Object.entries(bodies)) {
    assert.equal(refusal(body), `too-large: the request has more than ${limit}`);
  }
  const values = many('1', 2_000_000);
  assert.equal(
    refusal(`[["a",${values}]]`),
    'too-large: more than 2000000 parameters in one request',
  );
  // An array of bytes is a blob, and counts as a single parameter. Brackets inside a string do not
  // count toward the limit on the number of JSON arrays.
  const text = JSON.stringify(many('["a"]', 400_000));
  assert.equal(refusal(`[["a",[${values}],${text}]]`), 'none');
});

test('parseStatements() does not use a reviver, which makes JSON.parse eight times slower', (t) => {
  const { mock } = t.mock.method(JSON, 'parse');
  assert.deepEqual(values('[12,13],1.0'), [Uint8Array.of(12, 13), 1]);
  assert.deepEqual(new Set(mock.calls.map((call) => call.arguments.length)), new Set([1]));
});

test('parseStatements() rejects a huge integer before the slow conversion to a bigint', (t) => {
  const { mock } = t.mock.method(globalThis, 'BigInt');
  const body = `[["x",${'7'.repeat(16_000_000)}]]`;
  assert.equal(refusal(body), 'too-large: a number has more than 1000 digits');
  assert.equal(mock.callCount(), 0);
});

test('parseStatements() keeps a REAL before, between and after long strings', () => {
  const long = JSON.stringify(`${'a"'.repeat(3000)}\\`);
  for (const at of [0, 1, 2]) {
    const body = `[["SELECT ?, ?, ?", ${[long, long].toSpliced(at, 0, '2.0').join()}]]`;
    assert.equal(parseStatements(body)[0]?.positional[at], 2);
  }
});

test('parseStatements() leaves a text that only resembles a blob literal', () => {
  for (const text of ["x' ", "x'0'", "x'012'", "x'0g'", "x'00''", "x'\u0130\u0131'", "x'00 11'"]) {
    const body = JSON.stringify([['SELECT ?', text]]);
    assert.equal(parseStatements(body)[0]?.positional[0], text);
  }
});
