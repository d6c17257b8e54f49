import assert from 'node:assert/strict';
import { test } from 'node:test';

import { assembleAdapter } from './assembler.ts';

/** Wraps a function in an adapter module, and records the arguments that it receives. */
function adapt(signature: string, doubles: 'imports' | 'exports', result: unknown) {
  const calls: unknown[][] = [];
  const inner = (...values: unknown[]) => {
    calls.push(values);
    return result;
  };
  const adapter = assembleAdapter({ inner: signature }, doubles);
  const { exports } = new WebAssembly.Instance(adapter, { functions: { inner } });
  return { calls, outer: exports['inner'] as (...values: unknown[]) => unknown };
}

test('assembleAdapter() passes 64-bit integers to callbacks as doubles', () => {
  const { calls, outer } = adapt('iiij:i', 'imports', 7);
  assert.equal(outer(1, -2, 3, -(2n ** 40n)), 7);
  assert.deepEqual(calls, [[1, -2, 3, -(2 ** 40)]]);
});

test('assembleAdapter() converts doubles to and from the 64-bit integers of C functions', () => {
  const { calls, outer } = adapt('ijd:j', 'exports', 2n ** 53n);
  assert.equal(outer(1, 2 ** 33, 0.5), 2 ** 53);
  assert.deepEqual(calls, [[1, 2n ** 33n, 0.5]]);
});

test('assembleAdapter() takes the nearest integer when a double is out of range', () => {
  const { calls, outer } = adapt('j:i', 'exports', 0);
  for (const value of [1e300, -1e300, Number.NaN, 1.9]) outer(value);
  assert.deepEqual(calls.flat(), [2n ** 63n - 1n, -(2n ** 63n), 0n, 1n]);
});

test('assembleAdapter() supports function indexes that need more than one byte', () => {
  const names = Array.from({ length: 150 }, (_, i) => `f${i}`);
  const adapter = assembleAdapter(
    Object.fromEntries(names.map((name) => [name, 'i:i'])),
    'imports',
  );
  const functions = Object.fromEntries(names.map((name, i) => [name, (x: number) => x + i]));
  const { exports } = new WebAssembly.Instance(adapter, { functions });
  names.forEach((name, i) => assert.equal((exports[name] as (x: number) => number)(1), 1 + i));
});
