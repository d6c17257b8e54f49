// Tier: long

// Random databases go through every backup format and every way in, and come back equal.
// ROUND_TRIPS sets how many, and PROPERTY_SEED selects others.

import assert from 'node:assert/strict';
import { createReadStream, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { DatabaseSync } from 'node:sqlite';
import { after, test } from 'node:test';
import { zstdCompressSync } from 'node:zlib';

import * as fc from 'fast-check';

import { Client } from '../../src/cli/shell/client.ts';
import { COMMANDS } from '../../src/cli/shell/commands/all.ts';
import { runDotCommand } from '../../src/cli/shell/commands/command.ts';
import { Output } from '../../src/cli/shell/output.ts';
import { PLAIN } from '../../src/cli/shell/row-format.ts';
import { Session } from '../../src/cli/shell/session.ts';
import { type BackupOptions, open, type Quorlite } from '../../src/index.ts';
import { portTo } from '../../src/sdk/remote/port-to.ts';
import { LibraryCluster } from './nodes.ts';

const PAGE_SIZES = [512, 1024, 2048, 4096, 8192, 16_384, 32_768, 65_536];
const ENCODINGS = ['UTF-8', 'UTF-16le', 'UTF-8', 'UTF-16be', 'UTF-8'];
const ROUNDS = Number(process.env['ROUND_TRIPS'] ?? PAGE_SIZES.length);
const seed = Number(process.env['PROPERTY_SEED'] ?? 1);

const cluster = await LibraryCluster.start(1);
after(() => cluster[Symbol.asyncDispose]());
const [db, url] = [cluster.node(0), `http://${cluster.urls[0]}`];
const folder = await cluster.folder();

const PLAIN_FORMATS: readonly BackupOptions[] = [
  {},
  { format: 'delete' },
  { vacuum: true },
  { format: 'sql' },
  { format: 'sql' },
];
const FORMATS = PLAIN_FORMATS.flatMap((format) => [format, { ...format, compress: true }]);

async function post(target: string, body: Uint8Array): Promise<void> {
  const response = await fetch(url + target, { method: 'POST', body });
  assert.doesNotMatch(await response.text(), /error/);
}

async function inShell(name: string, line: string): Promise<void> {
  await using client = new Client(portTo({ nodes: [url], discover: false }), 'main');
  await client.use(name);
  const session = new Session({
    connection: client,
    output: new Output(() => {}),
    level: 'weak',
    timeoutMs: 30_000,
    format: { ...PLAIN, mode: 'csv' },
    stopsWrites: false,
    describe: null,
    onError: (message) => assert.fail(message),
  });
  await runDotCommand({ session, client, commands: COMMANDS, absent: {}, isOver: false }, line);
}

/** Each loads a file into the empty database `name`. */
const WAYS: readonly ((name: string, file: string) => Promise<void>)[] = [
  (name, file) => db.databases.load(name, file),
  (name, file) => post(`/db/load?db=${name}`, readFileSync(file)),
  (name, file) => inShell(name, `${file.endsWith('sql') ? '.read' : '.restore'} ${file}`),
  (name, file) => post(`/boot?db=${name}`, readFileSync(file)),
  (name, file) => db.databases.load(name, createReadStream(file, { highWaterMark: 999 })),
  (name, file) => inShell(name, `.restore ${file}`),
  (name, file) => post(`/databases/${name}/load`, readFileSync(file)),
];

const TEXT = fc.string({ unit: fc.constantFrom(...Array.from('ab \'";\n\r-*/\\é😀\uFEFF')) });
const NAME = TEXT.map((text) => text.replaceAll('"', '""'));
const VALUE = fc.oneof(
  fc.constant(null),
  fc.bigInt(-(2n ** 63n), 2n ** 63n - 1n),
  fc.double({ noNaN: true }),
  TEXT.map((text) => `.${text}`),
  fc.constantFrom('a\0b', 'long '.repeat(3000)),
  fc.uint8Array({ maxLength: 40 }),
);
const CONTENT = fc.record({
  table: NAME,
  column: NAME,
  type: fc.constantFrom('', 'TEXT', 'INTEGER', 'REAL', 'BLOB', 'NUMERIC COLLATE NOCASE'),
  rows: fc.array(fc.tuple(VALUE, VALUE), { minLength: 5, maxLength: 40 }),
  odd: fc.uint8Array({ minLength: 1 }),
  version: fc.integer(),
  vacuum: fc.nat(2),
});
type Content = typeof CONTENT extends fc.Arbitrary<infer Value> ? Value : never;

function write(path: string, content: Content, round: number): void {
  const [table, column] = [`"t${content.table}"`, `"c${content.column}"`];
  const encoding = ENCODINGS[round % ENCODINGS.length];
  // SQLite can only be told to reserve bytes by the header of an empty file.
  const pageSize = PAGE_SIZES[round % PAGE_SIZES.length] ?? 0;
  {
    using file = new DatabaseSync(path);
    file.exec(`PRAGMA page_size=${pageSize}; PRAGMA encoding='${encoding}';
      PRAGMA auto_vacuum=${content.vacuum}; CREATE TABLE x(y); DROP TABLE x; VACUUM`);
  }
  if (round % 3 === 1) {
    const empty = readFileSync(path);
    empty.writeUInt8(16, 20);
    empty.writeUInt16BE(pageSize - 16, 105);
    writeFileSync(path, empty);
  }
  using file = new DatabaseSync(path);
  file.exec(`PRAGMA synchronous=OFF; BEGIN; PRAGMA user_version=${content.version};
    CREATE TABLE ${table}(${column} ${content.type}, b, kind AS (typeof(b)));
    CREATE INDEX by_value ON ${table}(${column} DESC, b);
    CREATE TABLE counted(id INTEGER PRIMARY KEY AUTOINCREMENT, a);
    CREATE TABLE keyed(a, k TEXT PRIMARY KEY, size AS (k || '.') STORED) WITHOUT ROWID;
    CREATE TABLE note(body);
    CREATE VIRTUAL TABLE words USING fts5(body, content=note);
    CREATE VIRTUAL TABLE boxes USING rtree(id, low, high);
    CREATE VIEW kinds AS SELECT kind FROM ${table} -- the end
    ;CREATE TRIGGER copied AFTER INSERT ON ${table} BEGIN
      INSERT INTO counted(a) VALUES(new.b); INSERT INTO keyed VALUES(new.b, 'é' || new.rowid);
      INSERT INTO note(rowid, body) VALUES(3 * new.rowid, 'café n' || new.rowid);
    END`);
  const insert = file.prepare(`INSERT INTO ${table} VALUES(?, ?)`);
  for (const row of content.rows) insert.run(...row);
  if (encoding === 'UTF-8')
    file.prepare(`INSERT INTO ${table} VALUES(1, CAST(? AS TEXT))`).run(content.odd);
  file.exec(`DELETE FROM ${table} WHERE rowid = 2; DELETE FROM counted WHERE id > 4;
    ALTER TABLE counted ADD later TEXT DEFAULT 'ü'; INSERT INTO counted VALUES(NULL, 1, 'ö');
    INSERT INTO words(words) VALUES('rebuild'); INSERT INTO boxes SELECT id, 0, id FROM counted;
    ANALYZE; COMMIT`);
}

/** Returns everything that a program can read from a file. */
function describe(path: string, showsBytes: boolean): unknown {
  using file = new DatabaseSync(path, { readBigInts: true, returnArrays: true });
  const all = (sql: string): unknown[][] => file.prepare(sql).all() as unknown as unknown[][];
  const tables = all(`SELECT format('"%w"', name), wr FROM pragma_table_list
    WHERE schema = 'main' AND name NOT LIKE 'sqlite%' ORDER BY name`);
  const [[table] = []] = tables.filter(([name]) => String(name).startsWith('"t'));
  return [
    ...tables.map(([name, isKeyed]) => {
      const rowid = isKeyed === 1n || name === '"kinds"' ? '' : 'rowid,';
      return [name, all(`SELECT ${rowid} * FROM ${String(name)}`)];
    }),
    all(`SELECT type, name, rtrim(sql, char(10, 32)) FROM sqlite_schema
      WHERE name <> 'sqlite_stat4' ORDER BY name`),
    all(`SELECT hex(b) FROM ${String(table)} WHERE ${showsBytes} ORDER BY rowid`),
    all('SELECT * FROM sqlite_sequence'),
    all('SELECT * FROM sqlite_stat1 ORDER BY 1, 2'),
    all("SELECT rowid, body FROM words('cafe n3')"),
    all('SELECT * FROM pragma_user_version, pragma_integrity_check'),
  ];
}

async function described(from: Quorlite, showsBytes: boolean): Promise<unknown> {
  rmSync(join(folder, 'result.db'), { force: true });
  await from.backup(join(folder, 'result.db'), { format: 'delete' });
  return describe(join(folder, 'result.db'), showsBytes);
}

test('a database survives its conversion, each backup format and each way in', async () => {
  let trip = 0;
  for (const [round, content] of (await fc.sample(CONTENT, { numRuns: ROUNDS, seed })).entries()) {
    const showsBytes = ENCODINGS[round % ENCODINGS.length] === 'UTF-8';
    let file = join(folder, `${round}.db`);
    write(file, content, round);
    const wanted = describe(file, showsBytes);
    if (round % 2 === 1) writeFileSync(file, zstdCompressSync(readFileSync(file)));
    for (let step = 0; step < 4; step++, trip++) {
      const name = `d${trip}`;
      await db.databases.create(name);
      await WAYS[trip % WAYS.length]?.(name, file);
      assert.deepEqual(await described(db.database(name), showsBytes), wanted, `${name} ${file}`);
      const format = FORMATS[(trip - round) % FORMATS.length] ?? {};
      file = join(folder, `${name}.${format.format ?? 'db'}`);
      await db.database(name).backup(file, format);
      await db.databases.drop(name);
    }
  }
});

test('a new cluster starts from a compressed dump', async () => {
  const [content] = (await fc.sample(CONTENT, { numRuns: 1, seed })) as [Content];
  write(join(folder, 'first.db'), content, 0);
  await db.databases.load('first', join(folder, 'first.db'));
  await db.database('first').backup(join(folder, 'first.gz'), { format: 'sql', compress: true });
  const autoRestore = join(folder, 'restore.json');
  const plan = { version: 1, type: 'file', sub: { dir: folder, name: 'first.gz' } };
  writeFileSync(autoRestore, JSON.stringify(plan));
  await using restored = await open({ directory: join(folder, 'restored'), autoRestore });
  assert.deepEqual(await described(restored, true), describe(join(folder, 'first.db'), true));
});
