// Tier: long
// Guards data: a table is rebuilt through a temporary one, also while the leader changes.

import assert from 'node:assert/strict';
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { DatabaseSync } from 'node:sqlite';
import { Readable } from 'node:stream';
import { after, beforeEach, test } from 'node:test';

import { messageOf } from '../../src/base/pure/errors.ts';
import { runLines } from '../../src/cli/compat/rqlite/lines.ts';
import { Client } from '../../src/cli/shell/client.ts';
import { ABSENT, COMMANDS } from '../../src/cli/shell/commands/all.ts';
import { runDotCommand, type Shell } from '../../src/cli/shell/commands/command.ts';
import { complete } from '../../src/cli/shell/complete.ts';
import { Output } from '../../src/cli/shell/output.ts';
import { PLAIN } from '../../src/cli/shell/row-format.ts';
import { runScript } from '../../src/cli/shell/script-run.ts';
import { Session } from '../../src/cli/shell/session.ts';
import { TypedLines } from '../../src/cli/shell/typed-lines.ts';
import { TemporaryStore } from '../../src/database/state/temporary-store.ts';
import { connect } from '../../src/sdk/remote/index.ts';
import { portTo } from '../../src/sdk/remote/port-to.ts';
import { until } from '../cluster/nodes.ts';
import { httpSession, socketSession } from './hrana-streams.ts';
import { LibraryCluster } from './nodes.ts';

const transactionLimits = { idleMs: 50_000, totalMs: 600_000 };
const cluster = await LibraryCluster.start(3, { transactionLimits });
const db = connect({ nodes: cluster.urls });
after(async () => {
  await db.close();
  await cluster[Symbol.asyncDispose]();
});

const PERSON = `DROP TABLE IF EXISTS person; DROP TABLE IF EXISTS filler; CREATE TABLE filler (n);
  CREATE TABLE person (id INTEGER PRIMARY KEY, name TEXT);
  INSERT INTO person VALUES (1, 'Ann'), (2, 'Bob'), (3, 'Cy')`;
beforeEach(() => db.batch([PERSON]));

const SAVE = 'CREATE TEMP TABLE keep AS SELECT id, name FROM person;';
const DROP = 'DROP TABLE person;';
const CREATE = 'CREATE TABLE person(id INTEGER PRIMARY KEY, name TEXT NOT NULL);';
const FILL = 'INSERT INTO person SELECT id, name FROM keep;';
const REBUILD = [SAVE, DROP, CREATE, FILL];

/** Makes the copy larger than any node keeps. */
const SAVE_LARGE = SAVE.replace('name', 'name, zeroblob(23000000)');

/** Only a load accepts this statement. */
const AS_LOAD = 'CREATE TABLE IF NOT EXISTS sqlite_stat1 (tbl, idx, stat);';

const ENDED = /this session has ended.*Open a new session.*database restore/;

const STATE = `SELECT group_concat(id || name)
  || (SELECT sql FROM sqlite_schema WHERE name = 'person') AS state FROM person`;

test('a rebuild keeps its rows at the prompt, typed line by line', async () => {
  await using shell = openShell({ isTyped: true });
  assert.deepEqual(await type(shell, REBUILD), []);
  await assertLikeSqlite(REBUILD);
});

test('Tab during a statement does not disturb the session', async () => {
  await using shell = openShell({ isTyped: true });
  await type(shell, [SAVE]);
  const changes = Array.from({ length: 10 }, () => 'UPDATE keep SET id = -id;');
  const tabs = async (): Promise<void> => {
    for (let count = 0; count < 30; count++) await complete(shell, 'SELECT * FROM ');
  };
  const [errors] = await Promise.all([type(shell, [DROP, ...changes, CREATE, FILL]), tabs()]);
  assert.deepEqual(errors, []);
  await assertLikeSqlite(REBUILD);
});

test("a rebuild keeps its rows in rqlite's shell", async () => {
  await using shell = openShell({ isTyped: false });
  await runLines(shell, Readable.from([`${REBUILD.join('\n')}\n`]));
  await assertLikeSqlite(REBUILD);
});

test('a rebuild keeps its rows in a script, whatever lies between its steps', async () => {
  const csv = join(await cluster.folder(), 'more.csv');
  await writeFile(csv, '4,Di\n');
  await using shell = openShell({ isTyped: false });
  const padding = `INSERT INTO filler VALUES (length('${'x'.repeat(300_000)}'));\n`.repeat(8);
  const imported = `.import --csv ${csv} keep`;
  await run(shell, [SAVE, '.print saved', DROP, padding, imported, 'VACUUM;', CREATE, FILL]);
  await assertLikeSqlite([...REBUILD, "INSERT INTO person VALUES (4, 'Di')"]);
});

test('a transaction that no request can hold uses and leaves temporary tables', async () => {
  const padding = `INSERT INTO filler VALUES (length('${'é'.repeat(500_000)}'));\n`.repeat(17);
  await using shell = openShell({ isTyped: false });
  await run(shell, ['BEGIN;', SAVE, padding, DROP, 'COMMIT;', CREATE]);
  const failing = ['BEGIN;', FILL, padding, FILL, 'COMMIT;'];
  await assert.rejects(run(shell, failing), /:21: UNIQUE.*from line 1 was rolled back/);
  await run(shell, ['BEGIN;', padding, FILL, 'COMMIT;']);
  await assertLikeSqlite(REBUILD);
});

test('a load uses and leaves temporary tables, and leaves none of its own', async () => {
  const definition = "'CREATE VIRTUAL TABLE words USING fts5vocab(filler, row)'";
  const dumped = `INSERT INTO sqlite_master VALUES ('table', 'words', 'words', 0, ${definition});`;
  const written: unknown[] = [];
  await using shell = openShell({ isTyped: false, written });
  await run(shell, [
    'BEGIN;',
    SAVE,
    dumped,
    DROP,
    'COMMIT;',
    'DROP TABLE words;',
    '.tables temp.%',
  ]);
  assert.deepEqual(written, ['temp.keep\n']);
  await run(shell, ['BEGIN;', AS_LOAD, CREATE, FILL, 'COMMIT;']);
  await assertLikeSqlite(REBUILD);
});

test('a load that leaves too large a table is rolled back, unless it ends the script', async () => {
  await using shell = openShell({ isTyped: false });
  const script = ['BEGIN;', AS_LOAD, SAVE_LARGE, DROP, 'COMMIT;', CREATE];
  await assert.rejects(run(shell, script), ENDED);
  await assertLikeSqlite([]);
  await run(shell, ['.use main', 'BEGIN;', AS_LOAD, SAVE_LARGE, DROP, CREATE, FILL, 'COMMIT;']);
  await assertLikeSqlite(REBUILD);
});

test('.tables, .indexes and .schema show temporary objects as sqlite3 does', async () => {
  const written: unknown[] = [];
  await using shell = openShell({ isTyped: false, written });
  const objects = 'CREATE TEMP TABLE person (a); CREATE UNIQUE INDEX by_a ON person (a);';
  await run(shell, [objects, '.tables p%', '.indexes person', '.schema temp.person']);
  assert.deepEqual(written, [
    'person\ntemp.person\n',
    'temp.by_a\n',
    'CREATE TABLE temp.person (a);\nCREATE UNIQUE INDEX temp.by_a ON person (a);\n',
  ]);
});

test('a rebuild keeps its rows over one stream, and no other session sees its table', async () => {
  using sockets = new DisposableStack();
  const socket = await socketSession(`ws://${cluster.urls[1]}/dev/main`, sockets);
  for (const send of [httpSession(cluster.urls, 'main'), socket]) {
    await db.batch([PERSON]);
    const other = httpSession(cluster.urls, 'main');
    assert.deepEqual(await other(['CREATE TEMP TABLE keep AS SELECT 7']), [{ values: '' }]);
    for (const sql of REBUILD) {
      assert.deepEqual(await send([sql]), [{ values: '' }]);
      assert.deepEqual(await other(['SELECT * FROM keep']), [{ values: '7' }]);
      await db.execute('INSERT INTO filler SELECT name FROM sqlite_temp_master');
    }
    await send(['BEGIN READONLY']);
    await db.execute('DELETE FROM filler WHERE 0');
    assert.deepEqual(await send(['SELECT id FROM keep']), [{ values: '1,2,3' }]);
    await send(['COMMIT']);
    assert.deepEqual(await httpSession(cluster.urls, 'main')(['SELECT * FROM filler']), [
      { values: '' },
    ]);
    await assertLikeSqlite(REBUILD);
  }
});

test('a change of leader ends a session with temporary objects, and no other', async () => {
  await using shell = openShell({ isTyped: true });
  const stream = httpSession(cluster.urls, 'main');
  const tidy = httpSession(cluster.urls, 'main');
  await type(shell, [SAVE]);
  await stream([SAVE]);
  await tidy([SAVE]);
  await tidy(['DROP TABLE keep']);
  for (let count = 0; count < 2; count++) {
    await cluster.node(0).cluster.transferLeadership();
    for (const sql of [DROP, 'SELECT 1;']) {
      assert.match(String(await type(shell, [sql])), ENDED);
      assert.match(JSON.stringify(await stream([sql])), ENDED);
    }
    assert.match(String(await type(shell, [`BEGIN; ${AS_LOAD} ${DROP} COMMIT;`])), ENDED);
    const settings = { level: 'weak', timeoutMs: 60_000, signal: null } as const;
    const asked = shell.client.run([DROP], { ...settings, stopsWrites: false, transaction: false });
    await assert.rejects(asked, { code: 'session-ended' });
  }
  assert.deepEqual(await tidy(['SELECT count(*) FROM person']), [{ values: '3' }]);
  assert.deepEqual(await type(shell, ['.use main', ...REBUILD]), []);
  await assertLikeSqlite(REBUILD);
});

test('a table beyond the limit ends its session before the original is dropped', async () => {
  const stream = httpSession(cluster.urls, 'main');
  await stream([SAVE_LARGE]);
  assert.match(JSON.stringify(await stream([DROP])), /has ended.*exceeded the \d+ bytes/);
  await using typed = openShell({ isTyped: true });
  const errors = await type(typed, [SAVE_LARGE, DROP]);
  assert.equal(errors.filter((error) => ENDED.test(error)).length, 2, errors.join());
  await using piped = openShell({ isTyped: false });
  await assert.rejects(run(piped, [SAVE_LARGE, DROP, '.print dropped', CREATE, FILL]), ENDED);
  await assertLikeSqlite([]);
  await run(piped, ['.use main', SAVE_LARGE, DROP, CREATE, FILL]);
  await assertLikeSqlite(REBUILD);
});

test('a rebuild is rolled back if other sessions leave no memory for its copy', async (t) => {
  t.mock.method(TemporaryStore.prototype, 'makeRoom', () => false);
  for (const isTyped of [true, false]) {
    await using shell = openShell({ isTyped });
    const lines = ['BEGIN;', SAVE, DROP, 'COMMIT;', '.print dropped', CREATE, FILL];
    if (isTyped) assert.match((await type(shell, lines)).join(), ENDED);
    else await assert.rejects(run(shell, lines), ENDED);
    await assertLikeSqlite([]);
  }
});

test('the pages of a dropped table do not count against the limit', async () => {
  const stream = httpSession(cluster.urls, 'main');
  await stream(['CREATE TEMP TABLE small AS SELECT 5', SAVE_LARGE, 'DROP TABLE keep']);
  assert.deepEqual(await stream(['SELECT * FROM small']), [{ values: '5' }]);
});

test('without a session, the miss of a discarded table has its cause, and is a loss', async () => {
  const losses = async (): Promise<string> => {
    const status = await fetch(`http://${cluster.urls[await cluster.leader()]}/problems`);
    return status.text();
  };
  await db.batch(['CREATE TEMP TABLE empty (a)', 'CREATE TEMP TABLE used AS SELECT 1']);
  await assert.rejects(db.execute('DELETE FROM empty'), /no such table: empty\. A temp.*action$/);
  await assert.rejects(db.execute('DROP TABLE used'), /no such table: used\. A temp.*action$/);
  await assert.rejects(db.execute('DELETE FROM never'), /no such table: never$/);
  assert.doesNotMatch(await losses(), /discarded-rows/);
  await db.batch(['CREATE TEMP TABLE Saved AS SELECT * FROM person']);
  await assert.rejects(
    db.execute('INSERT INTO filler SELECT id FROM temp.SAVED'),
    /no such table: temp.SAVED\. A temporary table .* was discarded .*database restore/,
  );
  await until('the loss', async () => (await losses()).includes('discarded-rows') || null);
});

test('the end of a shell discards its tables, which is no loss', async () => {
  {
    await using shell = openShell({ isTyped: false });
    await run(shell, ['CREATE TEMP TABLE of_shell AS SELECT 1;']);
  }
  await until('the cause', async () => {
    const error = await db.execute('DELETE FROM of_shell').then(() => '', messageOf);
    return error.includes('was discarded') || null;
  });
  await assert.rejects(db.execute('DELETE FROM of_shell'), /in one batch or transaction$/);
});

function openShell(options: { isTyped: boolean; written?: unknown[] }): Shell & AsyncDisposable {
  const client = new Client(portTo({ nodes: [...cluster.urls] }), 'main');
  const session = new Session({
    connection: client,
    output: new Output((text) => options.written?.push(text)),
    level: 'weak',
    timeoutMs: 60_000,
    format: PLAIN,
    stopsWrites: options.isTyped,
    describe: null,
    onError: (error) => assert.fail(error),
  });
  const shell = { session, client, commands: COMMANDS, absent: ABSENT, isOver: false };
  return { ...shell, [Symbol.asyncDispose]: () => client[Symbol.asyncDispose]() };
}

/** Types each line, also after an error, as a paste does. Returns the errors. */
async function type(shell: Shell, lines: readonly string[]): Promise<readonly string[]> {
  const typed = new TypedLines(shell, false);
  const errors: string[] = [];
  for (const line of lines)
    await typed.take(line).catch((error: unknown) => errors.push(messageOf(error)));
  return errors;
}

function run(shell: Shell, lines: readonly string[]): Promise<void> {
  return runScript(shell.session, {
    name: 'script',
    source: [lines.join('\n')],
    onProgress: () => undefined,
    onCommand: (line) => runDotCommand(shell, line),
  });
}

/** Asserts that `person` is what `statements` make of it on one connection of SQLite. */
async function assertLikeSqlite(statements: readonly string[]): Promise<void> {
  using real = new DatabaseSync(':memory:');
  for (const sql of [PERSON, ...statements]) real.exec(sql);
  const [answer] = await httpSession(cluster.urls, 'main')([STATE]);
  assert.deepEqual(answer, { values: real.prepare(STATE).get()?.['state'] });
}
