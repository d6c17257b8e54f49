import assert from 'node:assert/strict';
import path from 'node:path';
import { test } from 'node:test';

import * as fc from 'fast-check';

import { matchesPattern } from './glob.ts';
import { isLocal } from './link.ts';

/** Generates normalized absolute paths, whose names consist of the `pieces`. */
function pathsOf(pieces: string): fc.Arbitrary<string> {
  const name = fc.string({
    unit: fc.constantFrom(...pieces.split(' ')),
    minLength: 1,
    maxLength: 3,
  });
  const names = fc.array(name, { minLength: 1, maxLength: 3 });
  return names.map((all) => path.resolve('/', ...all));
}

test("matchesPattern() agrees with Node's function", async () => {
  const patterns = pathsOf(
    'a b . * * * ** /**/ /**/ ? 😀 [ab] [!a] [^.] [.] [a-] []a] [z-a] [😀] [ ] { } , {a,b} {,a} ' +
      '{a,{b,.}} {a/b,*} {**,a} {1..2} $ \\ ( !(a) +(a|b) /[[:alpha:]]*/',
  );
  const files = fc.array(pathsOf('a a a a b b . 1 😀 [ ] $ -'), { minLength: 10, maxLength: 10 });
  let matches = 0;
  const property = fc.property(patterns, files, (pattern, files) => {
    for (const file of files) {
      const expected = path.matchesGlob(file, pattern);
      assert.equal(matchesPattern(file, pattern), expected, file);
      if (expected) matches++;
    }
  });
  await fc.assert(property, { seed: 4, numRuns: 300 });
  assert(matches > 50, String(matches));
});

test('isLocal() answers for patterns that make Node backtrack', () => {
  const name = 'a'.repeat(60);
  for (const part of ['*a', '*[a-c]', '*?'])
    for (const end of ['b', '{b,c}']) {
      const local = [`/app/${part.repeat(12)}*${end}`];
      assert(!isLocal({ local }, `/app/${name}`));
      assert(isLocal({ local }, `/app/${name}b`));
    }
  assert(!isLocal({ local: [`${'/**/a'.repeat(12)}/b`] }, '/a'.repeat(60)));
});

test('matchesPattern() agrees with Node about groups, named classes and ranges', async () => {
  const pieces =
    'a a b . * ? 😀 [ab] [!a] [.] [[:alpha:]] [![:digit:]b] [[:xdigit:]] {1..3} {01..2} {b..a} ' +
    '{5..0..2} !(a) !(a*|b) !(*) @(a|.b) @(*) ?(a) *(a|b?) +(*a|.) +(+(a)|b) *(?(a)b) +( !( | )';
  const name = fc.string({
    unit: fc.constantFrom(...pieces.split(' ')),
    minLength: 1,
    maxLength: 3,
  });
  const file = fc.string({
    unit: fc.constantFrom(...'a a a b b . 0 1 😀'.split(' ')),
    minLength: 1,
    maxLength: 4,
  });
  let matches = 0;
  const property = fc.property(name, fc.array(file, { minLength: 20 }), (name, files) => {
    const pattern = path.resolve('/', name);
    for (const file of files.map((one) => path.resolve('/', one))) {
      const expected = path.matchesGlob(file, pattern);
      assert.equal(matchesPattern(file, pattern), expected, file);
      if (expected) matches++;
    }
  });
  await fc.assert(property, { seed: 6, numRuns: 150 });
  assert(matches > 100, String(matches));
});

test('isLocal() answers for groups, named classes and ranges that make Node backtrack', () => {
  const name = 'a'.repeat(80);
  const stars = '*a'.repeat(12);
  const starts = ['+(a|aa)', '*(+(a)a)', `!(${stars}c)`, '*[[:alpha:]]'.repeat(12)];
  for (const pattern of [...starts.map((start) => `${start}1`), `${stars}{1..300}`]) {
    const local = [`/app/${pattern}`];
    assert(!isLocal({ local }, `/app/${name}`), pattern);
    assert(isLocal({ local }, `/app/${name}1`), pattern);
  }
});

test('isLocal() ends an irregular pattern at the time limit', () => {
  assert.throws(() => isLocal({ local: ['/app/+(a|aa|)b'] }, `/app/${'a'.repeat(80)}`), {
    code: 'configuration',
    message: /of --exclude: it takes more than 250 ms\. Use only/,
  });
});
