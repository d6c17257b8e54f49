import assert from 'node:assert/strict';
import { test } from 'node:test';

import { makeRepository } from './repository.ts';
import { checkWords } from './words.ts';

const findings = (text: string, path = 'src/raft/a.ts'): string[] =>
  checkWords(makeRepository({ [path]: text })).map(({ line, message }) => `${line} ${message}`);

const REFUSED: readonly (readonly [string, RegExp, string?])[] = [
  ['class A {\n  private b = 1;\n}', /do not use private/],
  ['class A {\n  public constructor() {}\n}', /do not use private/],
  ['class A {\n  protected async b() {}\n}', /do not use private/],
  ["test.only('a', f);", /remove .only/, 'src/db/a.test.ts'],
  ["test('a', { only: true }, f);", /remove .only/, 'src/db/a.test.ts'],
  ['await setTimeout(50);', /do not sleep/, 'test/cluster/a.test.ts'],
  ['await timers.setTimeout(50);', /do not sleep/, 'test/cluster/a.test.ts'],
  ['await sleep(50);', /do not sleep/, 'src/db/a.suite.ts'],
  ['await new Promise((resolve) => setTimeout(resolve, 5));', /do not sleep/, 'sim/a.test.ts'],
];

for (const [text, expected, path] of REFUSED) {
  test(`checkWords() refuses ${text.replaceAll(/\s+/g, ' ')}`, () => {
    const found = findings(text, path);
    assert.equal(found.length, 1);
    assert.match(found[0] ?? '', expected);
  });
}

const ALLOWED: readonly (readonly [string, string?])[] = [
  ['const enumerable = { private: true, public: any.thing(), any: 1 };'],
  ["const text = 'enum A { private b: any }'; // enum A {, private b: any"],
  ['await setTimeout(50);', 'src/db/a.ts'],
  ['list.only(1);', 'src/db/a.ts'],
  ['setTimeout(() => fail(), 50);', 'src/db/a.test.ts'],
];

for (const [text, path] of ALLOWED) {
  test(`checkWords() allows ${text} in ${path ?? 'src/raft/a.ts'}`, () => {
    assert.deepEqual(findings(text, path), []);
  });
}

test('checkWords() reports the line number of the forbidden word', () => {
  assert.match(findings('a;\n\n  private b = 1;').join(), /^3 /);
});
