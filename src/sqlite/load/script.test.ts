import assert from 'node:assert/strict';
import { DatabaseSync } from 'node:sqlite';
import { test } from 'node:test';

import * as fc from 'fast-check';

import { ConnectionState } from '../execute/connection-state.ts';
import { DEFAULT_LIMITS } from '../execute/work.ts';
import type { ScriptOutcome } from '../request/script-part.ts';
import { MemoryFiles } from '../wasm/memory-files.ts';
import { loadModule } from '../wasm/module.ts';
import { Sqlite } from '../wasm/sqlite.ts';
import { textRows } from './check.ts';
import { Script } from './script.ts';

const sqlite = new Sqlite({
  module: loadModule(),
  heapBytesMax: 2 ** 28,
  files: new MemoryFiles(),
  clock: Date.now,
});

/** An empty database that runs scripts, which have one character for each byte. */
class Target implements Disposable {
  readonly #connection = sqlite.open(':memory:', { readOnly: false });
  readonly #state = new ConnectionState(this.#connection, () => 0, null);

  constructor(foreignKeys = false) {
    this.#state.settings = { foreignKeys, recursiveTriggers: false };
  }

  run(text: string, { size = Infinity, convertsFts = false } = {}): ScriptOutcome {
    const script = new Script(this.#state, DEFAULT_LIMITS);
    for (let rest = Buffer.from(text, 'latin1'); ; rest = rest.subarray(size)) {
      const part = { bytes: rest.subarray(0, size), isLast: rest.length === 0, convertsFts };
      const outcome = script.run(part, DEFAULT_LIMITS);
      if (outcome === null) continue;
      this.#state.leave();
      return outcome;
    }
  }

  /** Runs a script that must succeed, and returns its warnings. */
  load(...given: Parameters<Target['run']>): readonly string[] {
    const outcome = this.run(...given);
    assert.ok('warnings' in outcome, JSON.stringify(outcome));
    return outcome.warnings;
  }

  ask(sql: string): string {
    return textRows(this.#connection, sql).join(' ');
  }

  [Symbol.dispose](): void {
    this.#connection.close();
  }
}

const FAMILY = `CREATE TABLE author(id INTEGER PRIMARY KEY);
  CREATE TABLE book(author REFERENCES author ON DELETE CASCADE);
  INSERT INTO book VALUES(1),(1); INSERT INTO author VALUES(1);`;

test('PRAGMA foreign_keys holds for the script, but not inside its transaction', () => {
  const cases = [
    [true, 'PRAGMA foreign_keys=OFF; BEGIN; DROP TABLE author; COMMIT;', '2'],
    [true, 'BEGIN; PRAGMA foreign_keys=OFF; DELETE FROM author; COMMIT;', '0'],
    [true, 'DELETE FROM author', '0'],
    [false, 'DELETE FROM author', '2'],
    [false, 'PRAGMA foreign_keys=ON; DELETE FROM author', '0'],
  ] as const;
  for (const [isOn, script, books] of cases) {
    using target = new Target(isOn);
    target.load(FAMILY);
    target.load(script);
    assert.equal(target.ask('SELECT count(*) FROM book'), books, script);
  }
});

test('a script that fails names the line, and changes nothing', () => {
  const schema = "INSERT INTO sqlite_master VALUES('table','t','t',0,";
  const cases: readonly (readonly [string, RegExp, number?])[] = [
    ['\nBEGIN;\nDELETE FROM book;\n', /ends inside the transaction/, 2],
    ['DELETE FROM book;\nSAVEPOINT a;', /ends inside the transaction/, 2],
    ['BEGIN; DELETE FROM book; ROLLBACK; -- due to errors', /ends with ROLLBACK/],
    ['BEGIN;\nBEGIN;', /within a transaction/, 2],
    ['DELETE FROM book;\n\nEND', /cannot commit - no transaction/, 3],
    ["DELETE FROM book; /*\n*/ INSERT INTO book VALUES('\n", /unrecognized token/, 2],
    ['INSERT INTO author VALUES(2);\r\nINSERT INTO author VALUES(2);', /UNIQUE/, 2],
    ['SELECT 1;\nINSERT INTO book VALUES(9);\nPRAGMA defer_foreign_keys=0;', /FOREIGN KEY/, 2],
    ['.bail on\n.import a.csv a\n', /\.import is a command .* \.read/, 2],
    ['-- nothing', /no statements/],
    ['CREATE TABLE caf\xe9(x);', /name is not UTF-8/, 1],
    ["INSERT INTO book VALUES('a\0');", /NUL/, 1],
    ["VACUUM INTO 'x';", /VACUUM/, 1],
    ["ATTACH 'x' AS x;", /ATTACH/, 1],
    [`\n${schema}'CREATE TABLE t(x)');`, /only virtual tables/, 2],
    [`${schema}'CREATE VIRTUAL TABLE t USING fts5(x) y');`, /malformed/],
    [`CREATE TABLE t(x); ${schema}'CREATE VIRTUAL TABLE t USING fts5(x)');`, /exists/, 1],
    ['PRAGMA writable_schema=ON; DELETE FROM sqlite_master;', /may not be modified/, 1],
  ];
  using target = new Target(true);
  target.load(FAMILY);
  const state = 'SELECT count(*), (SELECT group_concat(name) FROM sqlite_schema) FROM book, author';
  for (const [script, message, line] of cases)
    for (const size of [1, Infinity]) {
      const outcome = target.run(script, { size });
      assert.ok('error' in outcome, script);
      assert.match(outcome.error, message);
      assert.equal(outcome.line, line, script);
      assert.equal(target.ask(state), '2,author,book');
    }
});

test('a script has the result that it has in SQLite', () => {
  const scripts = [
    'INSERT INTO t VALUES(1); BEGIN; DELETE FROM t; ROLLBACK; VACUUM; INSERT INTO t VALUES(2)',
    'SAVEPOINT a; INSERT INTO t VALUES(1); SAVEPOINT b; DELETE FROM t; ROLLBACK TO B; RELEASE a;',
    'SAVEPOINT a; INSERT INTO t VALUES(1); COMMIT; BEGIN; SAVEPOINT a; RELEASE a; END;',
    'CREATE TEMP TABLE k AS SELECT 7; PRAGMA user_version=3; INSERT INTO t SELECT * FROM k;',
    `CREATE TABLE c(x); CREATE VIEW v AS SELECT 5 FROM c; PRAGMA legacy_alter_table=ON;
     ALTER TABLE c RENAME TO old; CREATE TABLE c AS SELECT 1; DROP TABLE old;
     INSERT INTO t SELECT * FROM v`,
    `CREATE TRIGGER r AFTER INSERT ON t WHEN new.x < 3 BEGIN INSERT INTO t VALUES(new.x + 1); END;
     INSERT INTO t VALUES(0); PRAGMA recursive_triggers=ON; INSERT INTO t VALUES(0);`,
    "INSERT INTO t VALUES(';'); insert into t values(last_insert_rowid() + changes()) returning x;",
    "INSERT INTO t VALUES(1-2),(0x10),(1_000),(-.5),(5.),(1e2),('a'||'b'),(nullif(1,2)),(-0);",
  ];
  for (const script of scripts) {
    using target = new Target();
    using own = new DatabaseSync(':memory:');
    target.load(`CREATE TABLE t(x); ${script}`, { size: 7 });
    own.exec(`CREATE TABLE t(x); ${script}`);
    const select = 'SELECT group_concat(quote(x)) AS x FROM t';
    assert.equal(target.ask(select), own.prepare(select).get()?.['x'], script);
  }
});

test('the literals of an INSERT have the values that SQLite gives them', async () => {
  const quoted = (text: string): string => `'${text.replaceAll("'", "''")}'`;
  const text = fc.string({ unit: fc.constantFrom(...Array.from("a';\n\r-(),\xe9\xc3\xa9\\")) });
  const literal = fc.oneof(
    fc.bigInt(-(2n ** 64n), 2n ** 64n).map(String),
    fc.integer().map(String),
    fc.tuple(fc.integer(), fc.nat(999)).map((parts) => parts.join('.')),
    fc.double({ min: -1e30, max: 1e30, noNaN: true }).map((value) => value.toExponential(8)),
    fc.constantFrom('NULL', 'null', '-9223372036854775808', '-0.0', '1e999', "x''", "''"),
    fc.uint8Array().map((bytes) => `X'${Buffer.from(bytes).toString('hex')}'`),
    text.map(quoted),
    text.map((one) => `replace(${quoted(one)}, 'a', char(10))`),
    text.map((one) => `CAST(${quoted(one)} AS TEXT)`),
  );
  const rows = fc.array(fc.tuple(literal, literal), { minLength: 1 });
  await fc.assert(
    fc.property(rows, fc.integer({ min: 1, max: 300 }), (pairs, size) => {
      using target = new Target();
      const lines = pairs.map(
        (pair) =>
          `INSERT INTO fast VALUES(${pair.join()});\nINSERT INTO slow SELECT ${pair.join()};`,
      );
      target.load(`CREATE TABLE fast(a, b); CREATE TABLE slow(a, b);\n${lines.join('\n')}`, {
        size,
      });
      const values = (table: string): string =>
        target.ask(`SELECT typeof(a), hex(a), typeof(b), hex(b) FROM ${table}`);
      assert.equal(values('fast'), values('slow'));
    }),
  );
});

test('a script keeps its bytes, whatever ends its lines', () => {
  for (const end of ['\n', '\r\n', '\r']) {
    using target = new Target();
    const lines = [
      '\xef\xbb\xbf-- caf\xe9',
      "CREATE TABLE t(a -- it's",
      "DEFAULT '\xe8');",
      '# note',
    ];
    const inserts = ["INSERT INTO t VALUES('\xe9\r');", 'INSERT INTO t DEFAULT VALUES;', '\x1a'];
    const warnings = target.load([...lines, ...inserts].join(end));
    assert.equal(target.ask('SELECT hex(a) FROM t'), 'E90D E8');
    assert.match(warnings.join(), /^Line 2 is the first that is not UTF-8/);
  }
});

test("a dump may write to SQLite's own tables", () => {
  using target = new Target();
  target.load(`PRAGMA writable_schema=ON; CREATE TABLE IF NOT EXISTS sqlite_sequence(name,seq);
    DELETE FROM "sqlite_sequence"; INSERT INTO sqlite_sequence VALUES('t',7);
    CREATE TABLE t(id INTEGER PRIMARY KEY AUTOINCREMENT); CREATE TABLE sqlite_stat1(tbl,idx,stat);
    INSERT INTO sqlite_stat1 VALUES('t',NULL,'5'); INSERT INTO sqlite_stat4 VALUES(1,2,3,4,5,6);
    PRAGMA writable_schema=OFF; INSERT INTO t VALUES(NULL);`);
  assert.equal(target.ask('SELECT id, stat FROM t, sqlite_stat1'), '8,5');
});

/** Returns a dump with the FTS4 table `s`, which has one row. */
function withFts4(options: string): string {
  return `CREATE TABLE note(t); INSERT INTO note(rowid, t) VALUES(4, 'running dogs');
    PRAGMA writable_schema=ON; INSERT INTO sqlite_master(type,name,tbl_name,rootpage,sql)
    VALUES('table','s','s',0,'CREATE VIRTUAL TABLE s USING fts4(t TEXT${options})');
    CREATE TABLE 's_content'(docid INTEGER PRIMARY KEY, 'c0t'); CREATE TABLE 's_segdir'(level);
    INSERT INTO s_content VALUES(4, 'running dogs'); PRAGMA writable_schema=OFF;
    CREATE TRIGGER i AFTER INSERT ON note
    BEGIN INSERT INTO s(docid, t) VALUES(new.rowid, new.t); END;`;
}

test('a table whose module is missing is named, and can be dropped with its data', () => {
  const cases = { '': 'note i', ', content=s_content': 'note s_content i' };
  for (const [options, left] of Object.entries(cases)) {
    using target = new Target();
    assert.match(target.load(withFts4(options)).join(), /^The table s needs the module fts4/);
    target.load('DROP TABLE IF EXISTS main."S"');
    assert.equal(target.ask('SELECT name FROM sqlite_schema'), left);
    assert.equal(target.ask('PRAGMA integrity_check'), 'ok');
  }
});

test('DROP TABLE fails if a trigger that it fires needs a missing module', () => {
  using target = new Target(true);
  target.load(`${FAMILY} ${withFts4('')} CREATE TRIGGER d DELETE ON book BEGIN DELETE FROM s; END`);
  assert.match(JSON.stringify(target.run('DROP TABLE author')), /no such module: fts4/);
});

test('FTS4 tables become FTS5 tables, with their rowids and triggers', () => {
  const convertsFts = true;
  const cases = {
    ', tokenize=porter': 'run',
    ', content="note", prefix="2,3"': 'ru*',
    ', tokenize=unicode61 "separators=n"': 'ru',
  };
  for (const [options, query] of Object.entries(cases)) {
    using target = new Target();
    assert.deepEqual(target.load(withFts4(options), { convertsFts }), []);
    target.load("INSERT INTO note VALUES('runs')");
    assert.equal(target.ask(`SELECT rowid FROM s('${query}')`), '4 5');
  }
  using target = new Target();
  for (const options of [', content=""', ', tokenize=icu', ', languageid=l'])
    assert.match(JSON.stringify(target.run(withFts4(options), { convertsFts })), /cannot become/);
  target.load("CREATE VIRTUAL TABLE d USING fts3; INSERT INTO d VALUES('a')", { convertsFts });
  assert.equal(target.ask("SELECT content FROM d('a')"), 'a');
});
