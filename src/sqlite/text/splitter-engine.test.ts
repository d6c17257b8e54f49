import assert from 'node:assert/strict';
import { DatabaseSync } from 'node:sqlite';
import { test } from 'node:test';

import { below, type Random, Sfc32 } from '../../base/pure/prng.ts';
import { type ScriptStatement, StatementSplitter } from './splitter.ts';

const STATEMENTS = [
  'select 1',
  `select ';'`,
  `select 'it''s;' , "a" from t`,
  'insert into "x;y" values(1)',
  `insert into [e;nd] values('/*;')`,
  `create trigger tr after insert on t begin
    update t set a=case when new.a then 1 else 2 end; select 1; end`,
  `create temp trigger if not exists tr after delete on t begin delete from t where b=';end;'; end`,
  'create trigger tr update of a on t begin select 1; -- end;\n /* ; end; */ select 2;;; end',
  'explain create trigger tr before update on t begin select 1; end',
  'explain query plan create trigger tr before update on t begin select 1; end',
  'CREATE /* ; */ TRIGGER tr AFTER INSERT ON t BEGIN SELECT 1; END',
  `create temporary trigger "tr;" after insert on t when new.a>1 begin
    insert into t values(';',1); end`,
  '/* c;c */ select /*;*/ 2',
  '-- l;l\nselect 3',
  "select x'00', `a` from t",
  'begin',
  'end',
  `create table q(a default 'x;', "end" int)`,
  'create temp table trigger(a)',
  'create view v as select 1 as "begin;"',
  'explain query plan select 1',
  'select case when 1 then 2 end',
  'savepoint s',
  `select '''', ''''';'`,
  "select $a(;), :b::c(;'), :d::(;), @e",
  'create virtual table f using fts5(?0$a(;), ?$a(;))',
  'select 1 - -1, 4/2, 3*2, a->>b from t',
  '\uFEFFcreate trigger tr after insert on t begin select 1; end',
  'select 1 as é, 2 as a$b',
  'select 1 /* open to the end of the',
  'select 1 \v, 2',
  `select "open ; name`,
  'garbage',
];
const SEPARATORS = [';', ' ; ', ';;\n', ' ; -- x;y\n', '; /* ; */ ', ';\uFEFF', '; \v;', ';--\n'];

/** A script of a few statements; the last one may lack its semicolon. */
function randomScript(random: Random): string {
  let script = '';
  for (let left = 1 + below(random, 5); left > 0; left--)
    script += pick(random, STATEMENTS) + pick(random, SEPARATORS);
  return below(random, 3) === 0 ? script.replace(/[;\s]+$/, '') : script;
}

function pick(random: Random, from: readonly string[]): string {
  return from[below(random, from.length)] ?? '';
}

/** Splits a script with SQLite itself, up to the first statement that it rejects. */
function splitByEngine(database: DatabaseSync, script: string): { texts: string[]; all: boolean } {
  const texts: string[] = [];
  let rest = script;
  for (;;) {
    let source: string;
    try {
      source = database.prepare(rest).sourceSQL;
    } catch (error) {
      return { texts, all: error instanceof Error && /no statements/.test(error.message) };
    }
    texts.push(source);
    rest = rest.slice(source.length);
  }
}

/** All statements of a script. */
function splitStatements(script: string): ScriptStatement[] {
  const splitter = new StatementSplitter();
  const statements = splitter.push(script);
  const last = splitter.finish();
  return last === null ? statements : [...statements, last];
}

const BLANKS = /^(?:[\s\uFEFF;]|--.*(?:\n|$)|\/\*(?:[^*]|\*(?!\/))*(?:\*\/|$))*/;

/** Asserts that `text` equals `source`, apart from surrounding blanks and empty statements. */
function requireSame(text: string, source: string, script: string): void {
  const from = BLANKS.exec(source)?.[0].length ?? 0;
  assert.ok(source.startsWith(text, from), JSON.stringify(script));
  const rest = source.slice(from + text.length);
  assert.equal(BLANKS.exec(rest)?.[0], rest, JSON.stringify(script));
}

function openDatabase(): DatabaseSync {
  const database = new DatabaseSync(':memory:');
  database.exec('create table t(a,b); create table "x;y"(z); create table [e;nd](k)');
  return database;
}

test('StatementSplitter agrees with SQLite when scripts are random', () => {
  const database = openDatabase();
  const random = new Sfc32(7, 11);
  let whole = 0;
  for (let round = 0; round < 20_000; round++) {
    const script = randomScript(random);
    const { texts, all } = splitByEngine(database, script);
    const mine = splitStatements(script);
    if (all) whole++;
    else assert.ok(mine.length > texts.length, JSON.stringify(script));
    if (all) assert.equal(mine.length, texts.length, JSON.stringify(script));
    for (const [at, source] of texts.entries()) requireSame(mine[at]?.text ?? '', source, script);
  }
  assert.ok(whole > 10_000, `only ${whole} scripts consisted entirely of valid SQL`);
});

/** Quoted text and comments, in which a semicolon does not end a statement. */
const QUOTED = /'[^']*'|"[^"]*"|`[^`]*`|\[[^\]]*\]|--.*\n|\/\*.*?\*\//gs;

test('StatementSplitter agrees with SQLite when tokens are random', () => {
  const database = openDatabase();
  const random = new Sfc32(9, 11);
  const pieces =
    `' '' " "" [ ] \` x x' 0 1_0 . e - -- / /* */ * a é $ $a $a( $a(; : :: :b :b::c( @ # ? ?0 ` +
    '( ) ; ; < > = create trigger end begin explain temp';
  const alphabet = [...pieces.split(' '), ' ', '\n', '\v', '\uFEFF'];
  let compared = 0;
  for (let round = 0; round < 20_000; round++) {
    let soup = '';
    for (let left = 1 + below(random, 9); left > 0; left--) soup += pick(random, alphabet);
    // A virtual table's arguments may be any tokens, as long as the parentheses are balanced.
    const script = `create virtual table f using fts5(${soup}); select 2`;
    const [source] = splitByEngine(database, script).texts;
    // Skip invalid SQL, and arguments with an unquoted semicolon. SQLite's parser accepts such a
    // semicolon, but the splitter ends the statement there, as sqlite3_complete() does.
    if (source === undefined || soup.replaceAll(QUOTED, '').includes(';')) continue;
    requireSame(splitStatements(script)[0]?.text ?? '', source, script);
    compared++;
  }
  assert.ok(compared > 3_000, `only ${compared} scripts could be compared`);
});

test('StatementSplitter returns texts that SQLite prepares with nothing left over', () => {
  const database = openDatabase();
  const random = new Sfc32(8, 11);
  for (let round = 0; round < 1_000; round++)
    for (const { text } of splitStatements(randomScript(random))) {
      let source = text;
      try {
        source = database.prepare(text).sourceSQL;
      } catch {
        // The statement is invalid, so there is nothing to compare.
      }
      assert.equal(source, text);
    }
});

test('StatementSplitter reports offsets that exclude surrounding blanks and comments', () => {
  const script = ' ; -- one;\n select 1 ;/* x */; values(2) -- end\n';
  assert.deepEqual(splitStatements(script), [
    { text: 'select 1 ;', start: 12, end: 22 },
    { text: 'values(2)', start: 31, end: 40 },
  ]);
  for (const { text, start, end } of splitStatements(script))
    assert.equal(script.slice(start, end), text);
});

test('StatementSplitter returns nothing when there is no token', () => {
  for (const script of ['', ' \n', ';', ';; ;', '-- only\n', '/* only */;', '/* open ;', '\uFEFF'])
    assert.deepEqual(splitStatements(script), [], JSON.stringify(script));
});

test('StatementSplitter does not split after an unterminated quote or trigger', () => {
  for (const rest of [`select 'a; b`, 'select [a;', 'create trigger a after insert on t begin x;'])
    assert.deepEqual(
      splitStatements(`select 1;${rest}`).map(({ text }) => text),
      ['select 1;', rest],
    );
  // Only the sequence "; END;" ends a CREATE TRIGGER statement, so "; end x;" does not.
  const trigger = 'create trigger a after insert on t begin select 1; end x; select 2; end;';
  assert.deepEqual(splitStatements(trigger)[0]?.text, trigger);
  // A semicolon still ends the statement when it follows an illegal token such as "@(1".
  assert.equal(splitStatements('select @(1; select 2)').length, 2);
  // Invalid SQL must be kept, so that SQLite can report the syntax error.
  assert.deepEqual(splitStatements('select 1; /*')[1]?.text, '/*');
});
