import assert from 'node:assert/strict';
import { test } from 'node:test';

import type { Value } from '../../base/pure/value.ts';
import { adapt } from './adapt.ts';

const LARGE = 2n ** 60n;

test('a scalar function receives and returns ordinary JavaScript values', () => {
  const seen: unknown[] = [];
  const call = (value: Value): Value => {
    seen.push(value);
    return value;
  };
  const same = adapt('same', { call });
  const values = [null, 1n, LARGE, 1.5, 'x', Uint8Array.of(1)];
  assert.deepEqual(
    values.map((value) => same.call([value])),
    values,
  );
  assert.deepEqual(seen, [null, 1, LARGE, 1.5, 'x', Uint8Array.of(1)]);
  adapt('same', { call, integers: 'bigint' }).call([1n]);
  assert.equal(seen.at(-1), 1n);
  const results = [true, false, undefined, 2, 2 ** 60];
  assert.deepEqual(
    results.map((result) => adapt('f', { call: () => result }).call([])),
    [1n, 0n, null, 2n, 2 ** 60],
  );
});

test('the SQL arity is the JavaScript parameter count, unless varargs is set', () => {
  const call = (a: Value, b: Value): Value => a ?? b;
  assert.equal(adapt('f', { call }).arity, 2);
  assert.equal(adapt('f', { call, varargs: true }).arity, -1);
  assert.equal(adapt('f', { step: (_state, value) => value }).arity, 1);
  assert.equal(adapt('f', { step: () => 1 }).arity, 0);
});

test("an aggregate's step function can return a new state or change it in place", () => {
  const count = adapt('count_all', { start: 10, step: (count: number) => count + 1 }).begin();
  count.step([]);
  count.step([]);
  assert.equal(count.value(), 12n);
  const list = adapt('list', {
    start: (): Value[] => [],
    step: (list: Value[], value) => void list.push(value),
    inverse: (list: Value[]) => void list.shift(),
    result: (list: Value[]) => list.join(),
  });
  assert.equal(list.kind, 'window');
  const [one, other] = [list.begin(), list.begin()];
  one.step(['a']);
  one.step(['b']);
  other.step(['c']);
  one.inverse(['a']);
  assert.deepEqual([one.value(), other.value()], ['b', 'c']);
  const emptied = adapt('f', { start: 1, step: () => null }).begin();
  emptied.step([]);
  assert.equal(emptied.value(), null);
  const hidden = adapt('f', { start: 1, step: () => 2, result: () => undefined }).begin();
  assert.equal(hidden.value(), null);
});

test('any value that a user function throws becomes an SQL error', () => {
  const failing = (error: unknown): (() => void) => {
    const call = (): never => {
      throw error;
    };
    return () => void adapt('f', { call }).call([]);
  };
  const thrown: [error: unknown, message: string][] = [
    [new RangeError('too far'), 'too far'],
    ['text', 'text'],
    [new Error(), 'f() failed'],
    [Object.create(null), '[Object: null prototype] {}'],
  ];
  for (const [error, message] of thrown)
    assert.throws(failing(error), { name: 'SqliteError', code: 1, message });
  const recursive = (): number => recursive() + 1;
  assert.throws(() => adapt('f', { call: recursive }).call([]), { message: /call stack size/ });
});

test('an unsupported result type is an error that names the function', () => {
  const giving = (result: unknown): (() => void) => {
    return () => void adapt('f', { call: () => result as Value }).call([]);
  };
  assert.throws(giving(new Date(0)), {
    message: /^f\(\) returned an invalid value\. Cannot store \[object Date\]: /,
  });
  assert.throws(giving(2n ** 64n), {
    message: /^f\(\) returned an invalid value\. .* integers must fit in 64 bits$/,
  });
  const promise = /^f\(\) returned a promise, but SQL functions are synchronous$/;
  // This also checks that a rejected promise is handled. Otherwise the test process would exit.
  assert.throws(giving(Promise.resolve(1)), { message: promise });
  assert.throws(giving(Promise.reject(new Error('unhandled'))), { message: promise });
  const { step } = adapt('f', { step: () => Promise.resolve(1) }).begin();
  assert.throws(() => step([]), { message: promise });
});
