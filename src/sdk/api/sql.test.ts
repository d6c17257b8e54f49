import assert from 'node:assert/strict';
import { test } from 'node:test';

import { list, Sql, sql, type TemplateValue } from './sql.ts';
import type { Parameter } from './value.ts';

test('sql binds every value as a parameter of the matching SQLite type', () => {
  const blob = Uint8Array.of(1);
  const values = [1, 1.5, 2n, 'a', true, false, null, blob, 2 ** 60] as const;
  const [a, b, c, d, e, f, g, h, i] = values;
  const { sql: text, positional } = sql`SELECT ${a},${b},${c},${d},${e},${f},${g},${h},${i}`;
  assert.equal(text, `SELECT ${values.map(() => '? ').join(',')}`);
  assert.deepEqual(positional, [1n, 1.5, 2n, 'a', 1n, 0n, null, blob, 2 ** 60]);
});

test('sql inlines nested fragments and keeps their parameters in order', () => {
  const inner = sql`b = ${2} OR ${sql`c = ${3}`}`;
  const { sql: text, positional } = sql`SELECT ${1} WHERE ${inner} AND d = ${4}${sql``}`;
  assert.equal(text, 'SELECT ?  WHERE b = ?  OR c = ?  AND d = ? ');
  assert.deepEqual(positional, [1n, 2n, 3n, 4n]);
});

test('list() binds each value, and joins values and fragments with commas', () => {
  const { sql: text, positional } =
    sql`${0} IN (${list([1, "'", sql`(${2}, ${3})`])}), (${list([])})`;
  assert.equal(text, '?  IN (? , ? , (? , ? )), ()');
  assert.deepEqual(positional, [0n, 1n, "'", 2n, 3n]);
});

test('list() and sql say what to do with an unusable list', () => {
  const most = Array.from({ length: 32_766 }, () => 1);
  assert.equal(sql`${list(most)}`.positional.length, most.length);
  assert.throws(() => list([...most, 1]), { code: 'too-large', message: /json_each/ });
  assert.throws(() => list('abc' as never), /pass an array/);
  assert.throws(() => list([undefined as never]), /Cannot store undefined/);
  assert.throws(() => sql`IN (${[1] as never})`, /list\(values\)/);
});

test('sql rejects a value that is interpolated inside quotes or a comment', () => {
  const refused = { code: 'invalid-request', message: /in quotes or in a comment/ };
  const value: TemplateValue = 'x';
  assert.throws(() => sql`SELECT '${value}'`, refused);
  assert.throws(() => sql`SELECT 'it''s ${value}'`, refused);
  assert.throws(() => sql`SELECT "${value}"`, refused);
  assert.throws(() => sql`SELECT 1 /*${value}*/`, refused);
  assert.throws(() => sql`SELECT 1 -- ${value}`, refused);
  assert.equal(
    sql`SELECT 'it''s', "a" /* b */ -- c
    , ${value}`.positional.length,
    1,
  );
});

test('parameter names are accepted with or without a prefix such as $', () => {
  assert.deepEqual(new Sql('SELECT :a, $b', { a: 1, $b: null }).named, [
    ['a', 1n],
    ['b', null],
  ]);
});

test('a value that SQLite cannot store is rejected with advice', () => {
  const refuse = (value: unknown, message: RegExp): void => {
    const error = { code: 'invalid-request', message };
    assert.throws(() => new Sql('SELECT ?', [value as Parameter]), error);
    assert.throws(() => sql`SELECT ${value as Parameter}`, error);
  };
  refuse(undefined, /^Cannot store undefined: a value must be null,/);
  refuse(new Date(), /^Cannot store \[object Date\]: .*toISOString/);
  refuse([1], /^Cannot store \[object Array\]: .*JSON\.stringify/);
  refuse(2n ** 63n, /^Cannot store the integer 9223372036854775808: integers must fit in 64 bits$/);
});

test('sql rejects a nested fragment with named parameters', () => {
  const inner = new Sql('a = :a', { a: 1 });
  assert.throws(() => sql`SELECT ${inner}, ${2}`, { code: 'invalid-request' });
});

test('Sql accepts an interface as named parameters, and still rejects a Date', () => {
  interface City {
    readonly name: string;
    readonly founded?: Date;
  }
  const city: City = { name: 'Oslo' };
  assert.deepEqual(new Sql('SELECT :name', city).named, [['name', 'Oslo']]);
  const refused = { code: 'invalid-request', message: /^Cannot store \[object Date\]/ };
  const dated: City = { ...city, founded: new Date(0) };
  assert.throws(() => new Sql('SELECT :founded', dated), refused);
  // @ts-expect-error -- the compiler checks the values of an object literal
  assert.throws(() => new Sql('SELECT :founded', { founded: new Date(0) }), refused);
  // @ts-expect-error -- and those of an array
  assert.throws(() => new Sql('SELECT ?', [new Date(0)]), refused);
});
