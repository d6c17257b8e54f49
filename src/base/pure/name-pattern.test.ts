import assert from 'node:assert/strict';
import { test } from 'node:test';

import fc from 'fast-check';

import { matcherOf } from './name-pattern.ts';

test('matcherOf() agrees with a regular expression', () => {
  const textOf = (...units: string[]) =>
    fc.string({ unit: fc.constantFrom(...units), minLength: 1, maxLength: 6 });
  const agrees = (pattern: string, name: string): boolean => {
    const source = pattern.replaceAll('.', '\\.').replaceAll('*', '.*');
    return matcherOf(pattern)(name) === new RegExp(`^${source}$`).test(name);
  };
  fc.assert(fc.property(textOf('a', '.', '*'), textOf('a', '.'), agrees), { numRuns: 2000 });
});

test('matcherOf() refuses what is no pattern', () => {
  for (const pattern of [undefined, /a/, '', 'a'.repeat(129)])
    assert.throws(() => matcherOf(pattern), { code: 'invalid-request', message: /tenant-\*/ });
});
