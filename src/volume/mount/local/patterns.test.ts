import assert from 'node:assert/strict';
import { test } from 'node:test';

import * as fc from 'fast-check';

import { cpuMsOf } from '../../../base/pure/cpu-time.suite.ts';
import { matcherOf } from '../../fuse/path-patterns.ts';
import { CachePatterns, LocalPattern } from './patterns.ts';

/** The matcher of release 0.8, which backtracks. */
function expressionOf(patterns: readonly string[]): RegExp {
  const wildcards: Readonly<Record<string, string>> = {
    '**/': '(?:.*/)?',
    '**': '.*',
    '*': '[^/]*',
    '?': '[^/]',
  };
  const sources = patterns.map((pattern) =>
    Buffer.from(pattern)
      .toString('latin1')
      .replaceAll(/\*\*\/?|\W/g, (part) => wildcards[part] ?? `\\${part}`),
  );
  return new RegExp(`^(?:${sources.join('|')})(?:/|$)`, 's');
}

const pattern = fc.string({
  unit: fc.constantFrom('a', 'b', '/', '*', '*', '**', '**/', '?', '.', 'é', '[', '\\', '\n'),
  maxLength: 7,
});
const paths = fc.array(
  fc.string({ unit: fc.constantFrom('a', 'a', 'b', '/', '/', '.', 'Ã©', '[', '\\', '\n') }),
  { minLength: 10, maxLength: 10 },
);

test('matcherOf() agrees with 0.8, wherever a pattern lies in the words of bits', async () => {
  const lists = fc.array(pattern, { minLength: 1, maxLength: 3 });
  const property = fc.property(fc.nat(60), lists, paths, (offset, patterns, paths) => {
    const all = ['z'.repeat(offset + 1), ...patterns];
    const expected = expressionOf(all);
    assert.deepEqual(
      paths.map(matcherOf(all)),
      paths.map((path) => expected.test(path)),
    );
  });
  await fc.assert(property, { seed: 1, numRuns: 1500 });
});

test('matcherOf() skips a row of empty wildcards that spans several words of bits', () => {
  const matches = matcherOf([`a/${'**/'.repeat(80)}b`]);
  assert.deepEqual(['a/b', 'a/x/y/b', 'a/xb'].map(matches), [true, true, false]);
});

test('depthIn() agrees with release 0.8', async () => {
  const property = fc.property(pattern, paths, (text, paths) => {
    const expected = expressionOf([text]);
    const local = new LocalPattern(text);
    for (const path of paths) {
      const names = path.split(/(?<=\/)/);
      const last = names.findIndex((_, at) => expected.test(names.slice(0, at + 1).join('')));
      assert.equal(local.depthIn(path), expected.test(path) ? last + 1 : 0, path);
    }
  });
  await fc.assert(property, { seed: 2, numRuns: 1000 });
});

test('patterns that make other matchers backtrack take little time, also at every limit', () => {
  const deep = 'a/'.repeat(2000);
  const lists = ['*a', '**a', '**/a', '**/', '*?', '**/*'].map((part) =>
    Array.from({ length: 100 }, (_, at) => `${part.repeat(250 / part.length)}b${at}`),
  );
  const cpuMs = cpuMsOf(() => {
    assert(!matcherOf([`${'*a'.repeat(12)}*b`])('a'.repeat(60)));
    for (const list of lists) assert(!['a'.repeat(255), deep].some(matcherOf(list)));
    const kept = Array.from({ length: 100 }, (_, at) => `**/${'a/'.repeat(at)}?`);
    assert(new CachePatterns([...kept, '**/b'], ['**/b']).isCache(`${deep}b`));
  });
  assert(cpuMs < 5000, `${cpuMs} ms`);
});
