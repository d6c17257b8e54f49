import assert from 'node:assert/strict';
import { test } from 'node:test';

import * as fc from 'fast-check';

import { matcherOf, pageOf } from './name-page.ts';

test('matcherOf() agrees with a regular expression', async () => {
  const textOf = (...units: string[]) =>
    fc.string({ unit: fc.constantFrom(...units), minLength: 1, maxLength: 6 });
  const agrees = (pattern: string, name: string): boolean => {
    const source = pattern.replaceAll('.', '\\.').replaceAll('*', '.*');
    return matcherOf(pattern)(name) === new RegExp(`^${source}$`).test(name);
  };
  await fc.assert(fc.property(textOf('a', '.', '*'), textOf('a', '.'), agrees), { numRuns: 2000 });
});

test('matcherOf() refuses what is no pattern', () => {
  for (const pattern of [undefined, /a/, '', 'a'.repeat(129)])
    assert.throws(() => matcherOf(pattern), { code: 'invalid-request', message: /tenant-\*/ });
});

test('pageOf() puts each name on one page, and each absent name in the range of one', async () => {
  const name = fc.string({
    unit: fc.constantFrom('a', 'b', 'ｚ', '𠀀'),
    minLength: 1,
    maxLength: 3,
  });
  const lists = fc.uniqueArray(name);
  const check = (all: string[], absent: string, limit: number): void => {
    const pages = [pageOf(all, { limit })];
    for (let after = pages[0]?.next; after !== undefined; after = pages.at(-1)?.next)
      pages.push(pageOf(all, { limit, after }));
    assert.deepEqual(
      pages.flatMap(({ names }) => names),
      all.toSorted(),
    );
    assert.equal(pages.length, Math.max(1, Math.ceil(all.length / limit)));
    assert.equal(pages.filter(({ covers }) => covers(absent)).length, 1);
  };
  await fc.assert(fc.property(lists, name, fc.integer({ min: 1, max: 4 }), check));
});
