import assert from 'node:assert/strict';
import { DatabaseSync as NativeDatabase } from 'node:sqlite';
import { test } from 'node:test';

import { below, Sfc32 } from '../../base/pure/prng.ts';
import { MemoryFiles } from './memory-files.ts';
import { loadModule } from './module.ts';
import { Sqlite } from './sqlite.ts';

const sqlite = new Sqlite({
  module: loadModule(),
  heapBytesMax: 2 ** 26,
  files: new MemoryFiles(),
  clock: Date.now,
});
const connection = sqlite.open(':memory:', { readOnly: false });

/** Returns the integer that `sql` gives, or its error. */
function answerOf(sql: string): unknown {
  const { statement } = connection.prepare(sql);
  assert(statement !== null);
  try {
    statement.step();
    return statement.integer(0);
  } catch (error) {
    return (error as Error).message;
  } finally {
    statement.finalize();
  }
}

test('LIKE finds a word at every position, in either case, and not beyond the text', () => {
  const wrong = `WITH n(i) AS (VALUES (0) UNION ALL SELECT i + 1 FROM n WHERE i < 40),
    dots(d) AS (SELECT replace(hex(zeroblob(i)), '00', '.') FROM n),
    words(w) AS (VALUES ('a'), ('aB'), ('Abc'), ('a long WORD with more than 16 letters'))
    SELECT sum(a.d || upper(w) || b.d NOT LIKE '%' || w || '%')
      + sum(substr(a.d || w, 1, length(a.d || w) - 1) LIKE '%' || w || '%')
    FROM dots a, dots b, words`;
  assert.equal(answerOf(wrong), 0);
});

test('LIKE agrees with native SQLite on wildcards, escapes, zeros and malformed text', () => {
  using native = new NativeDatabase(':memory:');
  const random = new Sfc32(1);
  const pieces = '61 41 62 42 25 25 5f 5c 7c 00 c3a4 c384 c1a1 80 e1'.split(' ');
  const some = (max: number): string =>
    Array.from({ length: below(random, max + 1) }, () => pieces[below(random, pieces.length)]).join(
      '',
    );
  const dots = (): string => '2e'.repeat(below(random, 24));
  const text = (hex: string): string =>
    [`NULL`, '1234567890123456789'][below(random, 40)] ?? `CAST(x'${hex}' AS TEXT)`;
  const answers = new Set();
  for (let left = 20_000; left > 0; left--) {
    const escape = left % 2 === 0 ? '' : `ESCAPE ${text(some(2))}`;
    const like = `${text(dots() + some(12) + dots())} LIKE ${text(`25${some(3)}25`)} ${escape}`;
    const sql = `SELECT ifnull(${like}, -1) AS answer`;
    let expected;
    try {
      expected = native.prepare(sql).get()?.['answer'];
    } catch (error) {
      expected = (error as Error).message;
    }
    assert.equal(answerOf(sql), expected, sql);
    answers.add(expected);
  }
  assert.equal(answers.size, 4);
});

test('LIKE still uses an index, and refuses a pattern that is too long', () => {
  connection.exec('CREATE TABLE t (a TEXT COLLATE NOCASE UNIQUE)');
  const seeks = `SELECT count(*) FROM bytecode('SELECT a FROM t WHERE a LIKE ''ab%''')
    WHERE opcode = 'SeekGE'`;
  assert.equal(answerOf(seeks), 1);
  const long = "SELECT hex(zeroblob(20)) LIKE '%a%' || hex(zeroblob(25000))";
  assert.equal(answerOf(long), 'LIKE or GLOB pattern too complex');
});
