import assert from 'node:assert/strict';
import { DatabaseSync } from 'node:sqlite';
import { test } from 'node:test';

import * as fc from 'fast-check';

import { csvField } from '../../base/pure/csv-field.ts';
import { messageOf, QuorliteError } from '../../base/pure/errors.ts';
import { inspect } from './inspect.ts';
import { DETECT, type ImportOptions } from './terms.ts';
import { type Failure, write } from './write.ts';

/** The options of the shell's `.import`. */
const SHELL = { isText: true, usualSeparator: ',' };

/** Imports into the table `t` of a SQLite database. */
class Importer {
  readonly db = new DatabaseSync(':memory:', { returnArrays: true });
  notes = '';
  requests = 0;
  pieceBytes = 1e6;
  beforeRequest = (): void => undefined;

  constructor(schema = '') {
    this.db.exec(schema);
  }

  async import(content: string | Buffer, options: Partial<ImportOptions> = {}): Promise<this> {
    const [file, size] = [Buffer.from(content), this.pieceBytes];
    const bytes = async function* (): AsyncGenerator<Uint8Array> {
      for (let at = 0; at < file.length; at += size) yield file.subarray(at, at + size);
    };
    const select = async (sql: string): Promise<string[][]> =>
      this.all(sql).map((row) => row.map(String));
    const plan = await inspect(bytes, { table: 't', select }, { ...DETECT, ...options });
    this.notes = plan.notes.join('\n');
    await write(plan, { run: async (statements) => this.#run(statements), signal: null });
    return this;
  }

  all(sql: string): unknown[][] {
    return this.db.prepare(sql).all() as unknown as unknown[][];
  }

  /** The columns and then the rows as SQL literals, on one line. */
  get text(): string {
    const columns = this.all("SELECT name, type FROM pragma_table_xinfo('t')");
    const values = columns.map(([name]) => `quote("${String(name).replaceAll('"', '""')}")`);
    const rows = this.all(`SELECT ${values.join()} FROM t`);
    return [columns.map((column) => column.join(' ').trimEnd()), ...rows].join(' / ');
  }

  #run(statements: readonly string[]): Failure | null {
    this.requests++;
    this.beforeRequest();
    for (const [at, sql] of ['BEGIN', ...statements, 'COMMIT'].entries())
      try {
        this.db.exec(sql);
      } catch (error) {
        this.db.exec('ROLLBACK');
        return { at: at - 1, message: messageOf(error) };
      }
    return null;
  }
}

const read = (content: string | Buffer, options = {}, schema = ''): Promise<Importer> =>
  new Importer(schema).import(content, options);

test('a table reads the same however it is saved', async () => {
  const plain = 'id,name,price\n1,Málaga,1234.5\n2,"a,b",-2\n';
  const wide = Buffer.from(`\uFEFF${plain.replaceAll(/,(?!b)/g, '\t')}`, 'utf16le');
  const files = [
    plain,
    `\uFEFF${plain.replaceAll('\n', '\r\n')}`,
    plain.replaceAll('\n', '\r').trim(),
    plain.replace('\n', '\r\n'),
    plain.replaceAll('\n', ',\n'),
    plain.replace('\n', ',\n'),
    plain.replaceAll('\n', '\n\n,,\n  \n'),
    plain.replaceAll(/,(?!b)/g, ', '),
    `Prices\n${plain}`,
    `Prices, "all" of them\nMarch 2024\n\n${plain}`,
    `Prices,,\n,,\n${plain}`,
    `# made by a, b, c, and d\n${plain}# end\n`,
    wide,
    Buffer.from(wide).swap16(),
    Buffer.from(plain, 'latin1'),
    'id;name;price\n1;Málaga;1.234,5\n2;a,b;−2\n',
    'Prices, all\nof March, 2024\n\nid;name;price\n1;Málaga;1234,5\n2;a,b;-2\n',
    'sep=:\nid:name:price\n1:Málaga:1\u00a0234.5\n2:a,b:-2\n',
    '"id"|"name"|"price"\n"1"|"Málaga"|"1,234.5"\n"2"|"a,b"|"-2"\n',
    '{"id":1,"name":"M\\u00e1laga","price":1234.5}\r\n\r\n{"price":-2,"ID":2,"name":"a,b"}',
    '[\n {"id": 1, "name": "Málaga",\n "price": 1.2345e3},\n {"id":2,"name":"a,b","price":-2}\n]',
  ];
  for (const file of files) {
    const { text } = await Object.assign(new Importer(), { pieceBytes: 7 }).import(file);
    const expected = "id INTEGER,name TEXT,price REAL / 1,'Málaga',1234.5 / 2,'a,b',-2.0";
    assert.equal(text, expected, String(file));
  }
});

test('a type is inferred only if it holds every value', async () => {
  const columns = {
    '7 007': "TEXT / '7' / '007'",
    '1 9223372036854775807': 'INTEGER / 1 / 9223372036854775807',
    '1 9223372036854775808': "TEXT / '1' / '9223372036854775808'",
    '9007199254740993 0.5': "TEXT / '9007199254740993' / '0.5'",
    '0.12345678901234567891': "TEXT / '0.12345678901234567891'",
    '9007199254740993.0': "TEXT / '9007199254740993.0'",
    '+4712345678': "TEXT / '+4712345678'",
    '12E3': "TEXT / '12E3'",
    '192.168.100.200': "TEXT / '192.168.100.200'",
    '1.234 .5 5E-1': 'REAL / 1.234 / 0.5 / 0.5',
    '1 NA  2': 'INTEGER / 1 / NULL / NULL / 2',
    'NA NO': "TEXT / 'NA' / 'NO'",
    "x'00ff' x''": "BLOB / X'00FF' / X''",
  };
  for (const [values, expected] of Object.entries(columns))
    assert.equal((await read(`a ${values}`.replaceAll(' ', '\n'))).text, `a ${expected}`);
  assert.equal((await read(`a\n${'1\n'.repeat(5000)}01`)).all('SELECT a FROM t')[5000]?.[0], '01');
});

test('the last of many values still decides the type of its column', async () => {
  for (const [usual, last, type] of [
    ['1.5', '2.25', 'REAL'],
    ['1.5', '01.5', 'TEXT'],
    ['1.5', '9007199254740993', 'TEXT'],
    ['1,5', '2.5', 'TEXT'],
    ["x'00'", "x'01'", 'BLOB'],
    ["x'00'", 'word', 'TEXT'],
  ]) {
    const importer = await read(`a;b\n${`${usual};x\n`.repeat(1100)}${last};x\n`);
    assert.deepEqual(importer.all("SELECT type FROM pragma_table_info('t')")[0], [type], last);
  }
});

test('every guess and everything that is skipped has a note', async () => {
  const notes: readonly (readonly [string | Buffer, RegExp])[] = [
    ['a,b\n1,x\n', /^$/],
    ['Report\n\na,b\nx,y\n', /header is on line 3.*"Report"/],
    [Buffer.from('a\nRené\n', 'latin1'), /Windows-1252. If "René" is wrong/],
    ['a,b\n1,2\n,\n', /Skipped line 3/],
    ['a\n1\n#N/A\n', /"#N\/A" on line 3 means NULL/],
    ['a\n1\n2\n$3\n', /"a" is text, because of "\$3" on line 4/],
    ['a\n01/02/2024\n', /dates in "a" stay as they are written/],
    ['a,b\nx,1\nTotal,1\n', /Line 3 looks like a total/],
    ['a\tb\n"Al" Y\t1\n', /all quotes are kept/],
  ];
  for (const [file, note] of notes) assert.match((await read(file)).notes, note);
});

test('a bank statement has numbers, whatever its signs and quotes', async () => {
  const amounts = {
    'a;b\nx;-412,35\nx;+20,10\n': [-412.35, 20.1],
    'a;b\nx;+20\nx;+1.020,10\n': [20, 1020.1],
    'a,b\nx,+20\nx,-3\n': [20, -3],
    '"a","b"\n"x","-412,35"\n"x","-3,20"\n': [-412.35, -3.2],
    'a,b\nx,"12,50"\nx,"3,05"\n': [12.5, 3.05],
    'a,b\nx,"1.200,5"\n': [1200.5],
    'a,b\nx,+47\nx,+1\n': ['+47', '+1'],
    'a,b\nx,+47.12345678\n': ['+47.12345678'],
    'a,b\nx,+0100\nx,-1000\n': ['+0100', '-1000'],
  };
  for (const [file, expected] of Object.entries(amounts))
    assert.deepEqual((await read(file)).all('SELECT b FROM t').flat(), expected, file);
  await assert.rejects(read('a,b\nx,"1,5"\nx,"12,13"\n'), /can be read in two ways/);
});

test('a bank statement with one wrong amount names that one', async () => {
  const file = 'a;b\nx;-412,35\nx;3,20 €\n';
  assert.match((await read(file)).notes, /because of "3,20 €" on line 3/);
  await assert.rejects(read(file, {}, 'CREATE TABLE t (a, b REAL)'), /"3,20 €" on line 3 is not/);
});

test('a bank statement in another code page shows the words that are misread', async () => {
  const czech = Buffer.from('název;m\xecsto\n\xe8aj;Plze\xf2\n', 'latin1');
  assert.match((await read(czech)).notes, /If "mìsto", "èaj", "Plzeò" or "název" is wrong/);
  const turkish = Buffer.from('ürün;ödeme\nçay;kap\xfd\n', 'latin1');
  assert.match((await read(turkish)).notes, /If "kapý", /);
});

test('a malformed or ambiguous file names its cause, and changes nothing', async () => {
  const cases: readonly (readonly [string | Buffer, RegExp, Partial<ImportOptions>?])[] = [
    ['a,b;c\nd,e;f\n', /separator may be "," or ";"/, { separator: 'semicolon' }],
    ['a;b\n1.234;x\n', /"1.234" on line 2 can be read in two ways/, { decimal: ',' }],
    ['a,b\n"1,234",x\n', /"1,234" on line 2 .* --decimal/, { decimal: '.' }],
    ['1,x\n2,y\n', /line 1 has numbers or dates/, { header: false }],
    ['A,,B,\na,b,c,d\n1,2,3,4', /line 1 may be the header or a title/, { skip: 1 }],
    ['tags\na|b\nc|d\n', /line 1 may be the header or a title/, { skip: 0 }],
    ['a,b\r\n"x\r\ny",1\r\n2\r\n', /line 4 has 1 field, but the header has 2/, { fill: true }],
    [
      Buffer.from('a\n\xcc\xee\xf1\xea\xe2\xe0', 'latin1'),
      /line 2 .*--encoding/,
      { encoding: 'cp1251' },
    ],
    [Buffer.from('a\n\xc3\xa9\n\xe9\n', 'latin1'), /line 3 is not UTF-8/],
    ['a,b\n1,2\n3,4,5\n', /line 3 has 3 fields/],
    ['a,b\n1,2\n3,"4\n5,6\n', /line 3 has a quote/],
    ['a,b\n5" disk,2\n"x,3\n"y",4\n', /line 3 has a quote/],
    ['', /no rows/],
    ['PK\x03\x04', /Save the sheet as CSV/],
    [`${'a,'.repeat(2000)}a\n`, /2001 columns/],
    ['{"a":1}\n{"a":}\n', /object on line 2 is not valid JSON/],
    ['{"a":1}\n{"a":"x\n{"a":3}\n', /object on line 2 is not valid JSON/],
    ['{"a":1}\n{"a":2', /line 2 is not closed/],
    ['[{"a":1},', /array is not closed/],
    ['{"a":1}\n7\n', /line 2 has something else/],
    ['["a","b"]\n[1,2]\n', /line 1 .* Each row must be an object/],
    ['[1,2]\n[3,4]\n', /line 1 .* Each row must be an object/],
    ['[\n ["a","b"],\n [1,2]\n]', /line 2 .* Each row must be an object/],
    ['{"a":"\\ud800"}', /surrogate/],
  ];
  for (const [file, message, remedy] of cases) {
    const importer = new Importer();
    await assert.rejects(importer.import(file), { message }, String(file));
    assert.equal(importer.requests, 0);
    if (remedy !== undefined) await importer.import(file, remedy);
  }
});

test('a header with rows below it is no title', async () => {
  const below = '\nregion,manager,status\nNorth,Ann,open\n';
  const tables = ['id,qty\n1,5\n2,7\n3,9\n', 'name,city\nAnn,\n', 'name\nAnn\n', 'a,b\n#1,5\n'];
  for (const above of [...tables, 'id,qty\n\n1,5\n']) {
    await assert.rejects(read(above + below), /line 1 and line \d may both be headers/, above);
    await assert.rejects(read(above + below, SHELL), /line \d has \d fields/, above);
  }
  await assert.rejects(read(`${tables[0]}${below}`), /use --skip 4/);
  assert.match((await read(`${tables[0]}${below}`, { skip: 4 })).text, /'North','Ann','open'$/);
  await assert.rejects(read('id,qty\n1,5\n\nstray,last,line\n'), /line 4 has 3 fields/);
  const schema = 'CREATE TABLE t (a, b, c)';
  await assert.rejects(read('a,b\n1,5\n\na,b,c\n2,7,9\n', {}, schema), /may both be headers/);
  const { notes } = await read('Account,7\nYear,2024\n\na,b,c\n2,7,9\n', {}, schema);
  assert.match(notes, /above it: "Account,7", "Year,2024"/);
});

test('a row that begins with # is no comment', async () => {
  const files = [
    'ticket,title\n#101,Login fails\n#102,Crash, then restart\n#103,Typo\n',
    'ticket,title\nA7,Login fails\n#102,Crash, then restart\nA9,Typo\n',
    'tag,title\nnone,x\n#new,Crash, then restart\n#old,Typo\n',
    'rank,title\n# 1,x\n# 2,Crash, then restart\n# 3,Typo\n',
    'tag,title\nnone,x\n"# new",a,b\nnone,y\n',
  ];
  for (const file of files)
    for (const options of [{}, SHELL])
      await assert.rejects(read(file, options), /line 3 has 3 fields/, file);
  const { text, notes } = await read('tag,n\n#a,1\n#b\n# the end\n', { fill: true });
  assert.equal(text, "tag TEXT,n INTEGER / '#a',1 / '#b',NULL");
  assert.match(notes, /line 4, a comment: "# the end"/);
});

test('a decimal mark that another column shows removes no separator', async () => {
  const places = 'name;lat;price\na;48.137;2,50\nb;52.520;3,10\n';
  const { text, notes } = await read(places);
  assert.equal(text, "name TEXT,lat TEXT,price REAL / 'a','48.137',2.5 / 'b','52.520',3.1");
  assert.match(notes, /"lat" is text, because "48.137" on line 2 .* comma it is 48137/);
  assert.match((await read('id,price,tags\n1,2.5,"101,102"\n')).text, /1,2.5,'101,102'$/);
  assert.match((await read(places, { decimal: ',' })).text, /'a',48137,2.5/);
  const table = (type: string): string => `CREATE TABLE t (name, lat ${type}, price)`;
  await assert.rejects(read(places, {}, table('REAL')), /"48.137" on line 2 can be read in two/);
  assert.match((await read(places, {}, table(''))).text, /'a','48.137',2.5/);
  assert.match((await read(places, {}, table('INT'))).notes, /"48.137" on line 2 means 48137/);
});

test('a value that is not stored as it is written has a note', async () => {
  const notes: readonly (readonly [string, RegExp, string?, Partial<ImportOptions>?])[] = [
    ['a,b\n"101,102,103",x\n', /"101,102,103" on line 2 means 101102103/],
    ['a;b\n1,234;2,5\n', /"1,234" on line 2 means 1.234/],
    ['a\tb\n1,5\tx\n', /"1,5" on line 2 means 1.5/],
    ['a, b\nx,  y\n', /Spaces after a separator are removed/],
    ['a\tb\n"\tx\n"\ty\n', /quote on line 2 makes one field of several lines/],
    ['a,b\n1,""\n2,3\n', /"" on line 2 means that there is no value/],
    ['a\n9007199254740993\n', /on line 2 is rounded/, 'a REAL'],
    ['a\n18446744073709551617\n', /on line 2 is rounded/, 'a INTEGER'],
    ['a\n007\n1E3\n', /^$/, 'a INTEGER'],
    ['{"a":0.12345678901234567891}', /on line 1 is rounded/],
    ['{"a":1e400}', /on line 1 is rounded/],
    ['{"id":1}{"ID":2}', /keys "id" and "ID" are one column/],
    ['a\nx\n', /Line 1 names columns/, 'a', SHELL],
    ["a,b\nx'00',\n", /With --infer they are NULL.*\n.*With --infer it is a blob/, '', SHELL],
  ];
  for (const [file, note, column, options] of notes)
    assert.match((await read(file, options, column && `CREATE TABLE t (${column})`)).notes, note);
  assert.equal((await read('a\n1.5e999\n1.5e-999\n')).text, "a TEXT / '1.5e999' / '1.5e-999'");
  assert.equal((await read('{"a":1.10}', {}, 'CREATE TABLE t (a TEXT)')).text, "a TEXT / '1.10'");
});

test('quotes mark text, except in a file that quotes more than it must', async () => {
  const texts = {
    'a,b,c\n"1","",1\n"2",x,"y"\n': "a TEXT,b TEXT,c / '1','',1 / '2','x','y'",
    'a,b,c\n"1","",""\n"2","x","3"\n': "a INTEGER,b TEXT,c INTEGER / 1,NULL,NULL / 2,'x',3",
    '"a","b"\n"1",""\n': 'a INTEGER,b TEXT / 1,NULL',
  };
  for (const [file, text] of Object.entries(texts)) assert.equal((await read(file)).text, text);
  const schema = 'CREATE TABLE t (a INT, b INT)';
  assert.match((await read('a,b\n"1","NA"\n', {}, schema)).text, / 1,NULL$/);
});

test('a column of vectors refuses other text', async () => {
  const schema = 'CREATE TABLE t (id, e FLOAT32(2))';
  await assert.rejects(read('id,e\n1,abc\n', {}, schema), /"abc" on line 2 does not fit/);
  await assert.rejects(read('{"e":[1,2,3]}', {}, schema), /line 1 .*it has 3 dimensions/);
});

test('a key that an object repeats, in any case, gives two columns', async () => {
  const { text } = await read('{"E":7}\n{"e":"trade","E":123,"a":1,"a":2}');
  const rows = "7,NULL,NULL,NULL / 123,'trade',1,2";
  assert.equal(text, `E_1 INTEGER,e_2 TEXT,a_3 INTEGER,a_4 INTEGER / ${rows}`);
  assert.equal((await read('[id],[2024]\n1,2\n', SHELL)).text, "[id] TEXT,[2024] TEXT / '1','2'");
});

test('without inference, the file is read as sqlite3 reads it', async () => {
  const texts = {
    'id,name,Name,,\n1, a,,b,\n':
      "id TEXT,name_2 TEXT,Name_3 TEXT,column_4 TEXT,column_5 TEXT / '1',' a','','b',''",
    'a\n1\n\n""\n2\n': "a TEXT / '1' / '' / '' / '2'",
    '1,2\n5" disk,\n,\n': `1 TEXT,2 TEXT / '5" disk','' / '',''`,
    'tags\na|b\nc|d\n': "tags TEXT / 'a|b' / 'c|d'",
    'a,b|c\nd,e|f\n': "a TEXT,b|c TEXT / 'd','e|f'",
  };
  for (const [file, text] of Object.entries(texts))
    assert.equal((await read(file, SHELL)).text, text);
  const schema = 'CREATE TABLE t (a INTEGER, b)';
  assert.match((await read('x,\na,2\n', SHELL, schema)).text, / 'x','' \/ 'a','2'$/);
  assert.match((await read('B,A\n1,2\n', SHELL, schema)).text, /b \/ 2,'1'$/);
  assert.match(
    (await read('p,q\n\n1,2\n3,4\n', { ...SHELL, skip: 2 }, schema)).text,
    /b \/ 3,'4'$/,
  );
  assert.match((await read('x;y\nz;w\n', SHELL, 'CREATE TABLE t (a)')).text, /^a \/ 'x;y'/);
});

test('an existing table is filled by name, with its types and defaults', async () => {
  const schema = `CREATE TABLE t (id INTEGER PRIMARY KEY, zip_code TEXT NOT NULL DEFAULT '?',
    price REAL NOT NULL DEFAULT 9, twice AS (price * 2))`;
  const rows = async (file: string, options = {}): Promise<string> =>
    (await read(file, options, schema)).text.replace(/.*? \/ /, '');
  assert.equal(
    await rows('Price;Zip Code;twice\n1,5;1.50;0\n;;\n;x;\n'),
    "1,'1.50',1.5,3.0 / 2,'x',9.0,18.0",
  );
  assert.equal(await rows('{"price":1}\n{}\n'), "1,'?',1.0,2.0 / 2,'?',9.0,18.0");
  assert.equal(await rows('a,b,c\n007,,1\n', { header: true }), "7,'',1.0,2.0");
  await assert.rejects(rows('a,b,c\n1,2,3\n'), /line 1 names no column/);
  await assert.rejects(rows('id,cost\n1,2\n'), /no column "cost", only id, zip_code/);
  await assert.rejects(rows('id,price\n1,$2\n'), /"\$2" on line 2 is not a number/);
  await assert.rejects(rows('id,price,\n1,2,3\n'), /field 3 has values, but no name/);
});

test('JSON keeps long integers, nested values and the order of keys', async () => {
  const { text } = await read(
    '{"b":9007199254740993,"1":{"x":[1.0,"},\\""]},"m":1,"s":"1"}\n{"m":"a","b":true,"h":1e20}\n' +
      '{"m":18446744073709551616,"s":null}',
  );
  assert.equal(
    text,
    `b INTEGER,1 TEXT,m,s TEXT,h REAL / 9007199254740993,'{"x":[1.0,"},\\""]}',1,'1',NULL` +
      " / 1,NULL,'a',NULL,1.0e+20 / NULL,NULL,'18446744073709551616',NULL,NULL",
  );
});

test('any text comes back from CSV and JSON, wherever the file is cut', async () => {
  const cell = fc.string({
    unit: fc.constantFrom(...'a,;\t"\'\\\r\n #é😀\0'.split(/(?:)/u)),
    maxLength: 6,
  });
  const table = fc.array(fc.tuple(cell, cell, cell), { minLength: 1, maxLength: 6 });
  const separators = fc.constantFrom(',', ';', '\t', '|');
  const property = fc.property(table, separators, fc.nat(40), async (rows, separator, size) => {
    const lines = [['a', 'b', 'c'], ...rows].map((row) =>
      row.map((text) => csvField(text, separator)).join(separator),
    );
    const objects = rows.map(([a, b, c]) => JSON.stringify({ a, b, c }));
    for (const file of [lines.join('\r\n'), objects.join('\n')]) {
      const importer = Object.assign(new Importer(), { pieceBytes: size + 1 });
      await importer.import(file, SHELL);
      const hex = rows.map((row) =>
        row.map((text) => Buffer.from(text).toString('hex').toUpperCase()),
      );
      assert.deepEqual(importer.all('SELECT hex(a), hex(b), hex(c) FROM t'), hex);
    }
  });
  await fc.assert(property, { numRuns: Number(process.env['PROPERTY_RUNS'] ?? 30) });
});

test('a row that the table rejects is named, and a small file leaves nothing', async () => {
  const importer = new Importer('CREATE TABLE t (a UNIQUE)');
  const file = `a\n${Array.from({ length: 1200 }, (_, at) => at % 1100).join('\n')}`;
  await assert.rejects(importer.import(file), /line 1102: UNIQUE.* Nothing was imported$/);
  assert.equal(importer.text, 'a');
});

/** More than one request holds. One non-ASCII letter triples the size that is assumed. */
const LARGE = Array.from(
  { length: 450 },
  (_, at) => `{"id":${at},"b":"é${'x'.repeat(1e4)}"}\n`,
).join('');

test('a large file becomes a new table only when it is complete', async () => {
  const importer = new Importer('CREATE VIEW invalid AS SELECT * FROM missing');
  const tables = (): string =>
    importer.all("SELECT name FROM sqlite_schema WHERE type = 'table'").join();
  importer.beforeRequest = () => {
    if (importer.requests !== 3) return;
    assert.match(tables(), /^t \(unfinished import \d+\)$/);
    throw new QuorliteError('no-leader', 'No leader');
  };
  await assert.rejects(importer.import(LARGE), /No leader. Nothing was imported$/);
  assert.equal(tables(), '');
  await importer.import(LARGE);
  assert.equal(tables(), 't');
  assert.deepEqual(importer.all('SELECT count(DISTINCT id), count(*) FROM t'), [[450, 450]]);
});

test('a large file that fails in an existing table says where to continue', async () => {
  const importer = new Importer('CREATE TABLE t (id UNIQUE, b); INSERT INTO t VALUES (300, 0)');
  const message = await importer.import(LARGE).catch(messageOf);
  const [, last, next] =
    /^line 301: .*Rows 1 to (\d+) of 450 .*--from-row (\d+)$/.exec(message as string) ?? [];
  importer.db.exec('DELETE FROM t WHERE b = 0');
  assert.deepEqual(importer.all('SELECT count(*) FROM t'), [[Number(last)]]);
  await importer.import(LARGE, { fromRow: Number(next) });
  assert.deepEqual(importer.all('SELECT count(*) FROM t'), [[450]]);
});
