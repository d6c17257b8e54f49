import assert from 'node:assert/strict';
import { test } from 'node:test';

import { makeRepository } from './repository.ts';
import { checkWords } from './words.ts';

const findings = (text: string, path = 'src/raft/a.ts'): string[] =>
  checkWords(makeRepository({ [path]: text })).map(({ line, message }) => `${line} ${message}`);

const REFUSED: readonly (readonly [string, RegExp, string?])[] = [
  ['export enum Role { leader }', /do not use enum/],
  ['const enum Role {}', /do not use enum/],
  ['class A {\n  private b = 1;\n}', /do not use private/],
  ['class A {\n  public constructor() {}\n}', /do not use private/],
  ['class A {\n  protected async b() {}\n}', /do not use private/],
  ['let a: any;', /do not use `any`/],
  ['let a: Map<string, any>;', /do not use `any`/],
  ['let a = b as any;', /do not use `any`/],
  ['let a: string | any[];', /do not use `any`/],
  ['let a: () => any;', /do not use `any`/],
  ['console.log(1);', /do not use console/, 'src/db/a.ts'],
  ["test.only('a', f);", /remove .only/, 'src/db/a.test.ts'],
  ["test('a', { only: true }, f);", /remove .only/, 'src/db/a.test.ts'],
  ['await setTimeout(50);', /do not sleep/, 'test/cluster/a.test.ts'],
  ['await timers.setTimeout(50);', /do not sleep/, 'test/cluster/a.test.ts'],
  ['await sleep(50);', /do not sleep/, 'src/db/a.suite.ts'],
  ['await new Promise((resolve) => setTimeout(resolve, 5));', /do not sleep/, 'sim/a.test.ts'],
  ['// TODO later', /do not leave to-do/],
  ['/* FIXME */', /do not leave to-do/],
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
  ['/** any of these, or any */ let anyone: string; if (a) any();'],
  ['console.log(1);', 'src/apps/cli/main.ts'],
  ['console.log(1);', 'bench/write.ts'],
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
