import assert from 'node:assert/strict';
import { test } from 'node:test';

import * as fc from 'fast-check';

import { Pattern } from '../../base/pure/regexp.ts';
import { Client } from '../execute/client.suite.ts';
import { textRows } from '../load/check.ts';
import { MemoryFiles } from '../wasm/memory-files.ts';
import { loadModule } from '../wasm/module.ts';
import { Sqlite } from '../wasm/sqlite.ts';
import { adapt } from './adapt.ts';

const client = new Client();
const free = (): void => {};

test("Pattern matches what JavaScript's engine matches", async () => {
  const atom = fc.constantFrom(
    'a',
    'B',
    'é',
    '😀',
    '.',
    '[a-c]',
    '[^a\\]]',
    '\\d',
    '\\W',
    '\\p{Lu}',
    '\\.',
    '\\x61',
    '\\ud83d\\ude00',
  );
  const quantifier = fc.constantFrom('', '', '*', '+', '?', '{2}', '{0,2}', '{2,}', '*?', '{0}');
  const { sequence } = fc.letrec<{ sequence: string; item: string }>((tie) => ({
    sequence: fc.array(tie('item'), { maxLength: 3 }).map((items) => items.join('')),
    item: fc.oneof(
      { maxDepth: 3 },
      fc.tuple(atom, quantifier).map((parts) => parts.join('')),
      fc.constantFrom('^', '$', '\\b', '|'),
      fc
        .tuple(fc.constantFrom('(', '(?:'), tie('sequence'), fc.constant(')'), quantifier)
        .map((parts) => parts.join('')),
    ),
  }));
  const text = fc.string({
    unit: fc.constantFrom('a', 'b', 'B', 'É', '😀', '1', '.', '\n'),
    maxLength: 6,
  });
  const flag = fc.constantFrom('', 'i', 'm', 's');
  const property = fc.property(
    sequence,
    flag,
    fc.array(text, { minLength: 5 }),
    (source, flags, texts) => {
      const pattern = new Pattern(flags === '' ? source : `(?${flags})${source}`, free);
      const expected = new RegExp(`^[^]*?(?:${source})`, `${flags}u`);
      for (const one of texts) assert.equal(pattern.test(one, free), expected.test(one), one);
    },
  );
  await fc.assert(property, { seed: 35, numRuns: 1000 });
});

test('a long class matches what it matches in one piece', async () => {
  const escapes = String.raw`\] \b \d \W \p{Lu} \P{L} \p{Script=Greek} \u{17f} \ud83d\ude00`;
  const item = fc.constantFrom(...`a K k-m - ^ é ${escapes}`.split(' '));
  const items = fc.array(fc.oneof(item, fc.constant('0'.repeat(31))), { maxLength: 12 });
  const property = fc.property(items, fc.constantFrom('', 'i'), (all, flags) => {
    const source = `[${all.join('')}]`;
    const compile = () => new Pattern(flags === '' ? source : `(?i)${source}`, free);
    let expected: RegExp;
    try {
      expected = new RegExp(source, `${flags}u`);
    } catch {
      return assert.throws(compile, /malformed pattern/);
    }
    const pattern = compile();
    for (const one of 'aAklsS-^]\b7 λΛéÉ😀\u212a\u017f')
      assert.equal(pattern.test(one, free), expected.test(one), one);
  });
  await fc.assert(property, { numRuns: 500 });
});

test("REGEXP differs from that of SQLite's shell as the manual says", () => {
  const sql = String.raw`SELECT char(10) REGEXP '.', char(13) REGEXP '.', char(10) REGEXP '(?s).',
    char(160) REGEXP '\s'`;
  assert.deepEqual(client.rows(sql), [[0, 0, 1, 1]]);
});

test('a pattern that makes other engines backtrack takes linear work', () => {
  for (const source of ['(a+)+$', '(a|aa)*b', '(.*)*(.*)*b']) {
    let steps = 0;
    assert(!new Pattern(source, free).test(`${'a'.repeat(10_000)}!`, (more) => (steps += more)));
    assert(steps < 300_000, `${source}: ${steps}`);
  }
});

test('REGEXP refuses what it cannot match, and stops at the time limit', () => {
  const refused: [string, RegExp][] = [
    ['(a', /malformed pattern: unterminated group/],
    ['[[:alpha:]]', /malformed pattern/],
    ['(a)\\1', /not supported/],
    ['(?<=a)b', /not supported/],
    ['((){999}){999999999}', /more than 10000 states/],
    ['a'.repeat(4097), /more than 4096 characters/],
    ['('.repeat(200) + ')'.repeat(200), /nested more than 100 deep/],
  ];
  for (const [pattern, message] of refused)
    assert.match(
      JSON.stringify(client.run([["SELECT 'a' REGEXP ?", pattern]], { rows: true })),
      message,
    );
  const sql = String.raw`SELECT 'a-b c' REGEXP 'a\-b\ c', NULL REGEXP 'a', 1.0 REGEXP '^1\.0$'`;
  assert.deepEqual(client.rows(sql), [[1, null, 1]]);
  assert(new Pattern('(?ii)A', free).test('a', free));
  const slow = new Client();
  slow.tickMs = 1;
  const endless = "SELECT format('%.9999999c', 'a') REGEXP '.{4000}b'";
  assert.match(JSON.stringify(slow.run([endless], { rows: true, statementMs: 9 })), /timeout/);
});

test('generate_series() counts in both directions, up to the limits of an integer', () => {
  const cases = {
    '(1, 3)': '1,2,3',
    "('10', 1.5, -4)": '10,6,2',
    '(1, 2, 0)': '1,2',
    '(3, 1)': null,
    '(1, NULL)': null,
    '(7) LIMIT 2': '7,8',
    ' WHERE start = 1 AND stop = 5 AND value > 3': '4,5',
    '(9223372036854775806, 9223372036854775807)': '9223372036854775806,9223372036854775807',
  };
  for (const [rest, expected] of Object.entries(cases))
    assert.deepEqual(
      client.rows(`SELECT group_concat(value) FROM (SELECT value FROM generate_series${rest})`),
      [[expected]],
    );
  const joined = 'SELECT count(*) FROM generate_series(1, a.value) b, generate_series(1, 4) a';
  assert.deepEqual(client.rows(joined), [[10]]);
});

function open(
  options: Partial<ConstructorParameters<typeof Sqlite>[0]>,
): (sql: string) => string[] {
  const base = { module: loadModule(), heapBytesMax: 2 ** 24, files: new MemoryFiles() };
  const connection = new Sqlite({ ...base, clock: Date.now, ...options }).open(':memory:', {
    readOnly: false,
  });
  return (sql) => textRows(connection, sql).flat();
}

test('UUIDs are distinct, and those of version 7 increase while the clock stands still', () => {
  const ask = open({ clock: () => 0x0123_4567_89ab });
  for (const version of [4, 7]) {
    const ids = ask(`SELECT uuid${version}() FROM generate_series(1, 5000)`);
    const form = new RegExp(`^[0-9a-f]{8}-[0-9a-f]{4}-${version}...-[89ab]...-[0-9a-f]{12}$`);
    assert.equal(new Set(ids.filter((id) => form.test(id))).size, 5000);
    if (version === 4) continue;
    assert.match(ids[0] ?? '', /^01234567-89ab-7000/);
    assert.deepEqual(ids, ids.toSorted());
  }
});

test('after reseed(), results and the work counted do not depend on earlier statements', () => {
  const sqlite = new Sqlite({
    module: loadModule(),
    heapBytesMax: 2 ** 24,
    files: new MemoryFiles(),
    clock: () => 1000,
    random: (into) => void into.fill(7),
  });
  const runs = [1, 2, 3].map(() => {
    const connection = sqlite.open(':memory:', { readOnly: false });
    let checks = 0;
    connection.setProgress(1000, () => ++checks < 0);
    sqlite.reseed();
    const sql = "SELECT uuid4(), uuid7(), format('%.3000c', 'x') REGEXP 'abcdefgh'";
    return [textRows(connection, sql), checks];
  });
  assert.deepEqual(runs.slice(1), [runs[0], runs[0]]);
});

test("a user's function hides ours, whatever its number of arguments", () => {
  const functions = [adapt('REGEXP', { call: () => 'mine', varargs: true })];
  assert.deepEqual(open({ functions })("SELECT 'a' REGEXP 'b'"), ['mine']);
});
