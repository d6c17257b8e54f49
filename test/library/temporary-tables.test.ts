// Tier: long
// Guards data: a table is rebuilt through a temporary one, also while the leader changes.

import assert from 'node:assert/strict';
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { DatabaseSync } from 'node:sqlite';
import { Readable } from 'node:stream';
import { after, beforeEach, test } from 'node:test';

import { messageOf, QuorliteError } from '../../src/base/pure/errors.ts';
import { runLines } from '../../src/cli/compat/rqlite/lines.ts';
import { Client } from '../../src/cli/shell/client.ts';
import { ABSENT, COMMANDS } from '../../src/cli/shell/commands/all.ts';
import { runDotCommand, type Shell } from '../../src/cli/shell/commands/command.ts';
import { complete } from '../../src/cli/shell/complete.ts';
import { Output } from '../../src/cli/shell/output.ts';
import { PLAIN } from '../../src/cli/shell/row-format.ts';
import { runScript } from '../../src/cli/shell/script-run.ts';
import { Session } from '../../src/cli/shell/session.ts';
import { shell as shellCommand } from '../../src/cli/shell/shell.ts';
import { TypedLines } from '../../src/cli/shell/typed-lines.ts';
import { ReplicatedDatabase } from '../../src/database/requests/replicated-database.ts';
import { TemporaryStore } from '../../src/database/state/temporary-store.ts';
import type { SqlRequest } from '../../src/sdk/api/port.ts';
import { HttpPort } from '../../src/sdk/remote/http-port.ts';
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

const REMEDY = /this session has ended.*and drop .* in one transaction.*Open a new session/;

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

test('the end of a file that the session outlasts does not commit half a rebuild', async () => {
  const file = join(await cluster.folder(), 'half.sql');
  await writeFile(file, `${SAVE_LARGE}\n${DROP}\n`);
  const lines = [`.read ${file}`, CREATE, FILL];
  await using typed = openShell({ isTyped: true });
  assert.match(String((await type(typed, lines))[0]), REMEDY);
  await assertLikeSqlite([]);
  await using piped = openShell({ isTyped: false });
  await assert.rejects(run(piped, lines), REMEDY);
  await assertLikeSqlite([]);
  await assert.rejects(runShell({ command: lines.join('\n'), file: null }), REMEDY);
  await assert.rejects(runShell({ command: SAVE_LARGE + DROP, file }), REMEDY);
  await assertLikeSqlite([]);
});

test('the last request of a shell may leave a table beyond the limit', async () => {
  const whole = [SAVE_LARGE, DROP, CREATE, FILL].join('\n');
  const file = join(await cluster.folder(), 'whole.sql');
  await writeFile(file, whole);
  for (const script of [
    { command: null, file },
    { command: `SELECT 1 WHERE 0;\n.read ${file}\n`, file: null },
    { command: `${whole}\n.quit\n`, file: null },
  ]) {
    await db.batch([PERSON]);
    await runShell(script);
    await assertLikeSqlite(REBUILD);
  }
});

test('a whole rebuild at the prompt works if it drops its large copy', async () => {
  const whole = [SAVE_LARGE, DROP, CREATE, FILL].join(' ');
  await using shell = openShell({ isTyped: true });
  assert.match(String(await type(shell, [whole])), REMEDY);
  await assertLikeSqlite([]);
  assert.deepEqual(await type(shell, ['.use main', `${whole} DROP TABLE keep;`]), []);
  await assertLikeSqlite(REBUILD);
});

for (const lack of ['size', 'memory'])
  test(`a stream's DROP is rolled back if its copy cannot be kept: ${lack}`, async (t) => {
    if (lack === 'memory') t.mock.method(TemporaryStore.prototype, 'makeRoom', () => false);
    const save = lack === 'size' ? SAVE_LARGE : SAVE;
    using sockets = new DisposableStack();
    const openers = [
      () => httpSession(cluster.urls, 'main'),
      () => socketSession(`ws://${cluster.urls[1]}/dev/main`, sockets),
    ];
    for (const open of openers) {
      for (const requests of [[[save, DROP]], [['BEGIN'], [save], [DROP], ['COMMIT']]]) {
        const send = await open();
        const answers = [];
        for (const request of requests) answers.push(await send(request));
        await assertLikeSqlite([]);
        assert.match(JSON.stringify(answers.at(-1)), REMEDY);
        await send(['ROLLBACK']);
        assert.match(JSON.stringify(await send([DROP])), ENDED);
      }
      // A request is split at a BEGIN that stays open.
      for (const request of [
        [save, 'BEGIN', DROP],
        [save, DROP, 'BEGIN'],
      ]) {
        const send = await open();
        assert.match(JSON.stringify(await send(request)), REMEDY);
        await send(['COMMIT']);
        await assertLikeSqlite([]);
      }
      const reader = await open();
      assert.deepEqual((await reader([save, 'SELECT id FROM keep']))[1], { values: '1,2,3' });
    }
    // The end of the stream is known here, although it has had a temporary table before.
    const steps = ['CREATE TEMP TABLE small (a)', [save, DROP, CREATE, FILL].join('')];
    const requests = steps
      .slice(Number(lack === 'memory'))
      .map((sql) => ({ type: 'sequence', sql }));
    const body = JSON.stringify({ requests: [...requests, { type: 'close' }] });
    await (await fetch(`http://${cluster.urls[0]}/v2/pipeline`, { method: 'POST', body })).text();
    await assertLikeSqlite(REBUILD);
  });

test("a lost reply to a shell's first temporary table ends its session", async (t) => {
  const lose = (): Promise<never> => Promise.reject(new QuorliteError('unknown-outcome', 'lost'));
  const { execute } = HttpPort.prototype;
  for (const [isTyped, line] of [
    [false, SAVE],
    [true, SAVE],
    [false, `BEGIN; ${AS_LOAD} ${SAVE} COMMIT;`],
  ] as const) {
    await using shell = openShell({ isTyped });
    t.mock.method(HttpPort.prototype, 'query', lose);
    t.mock.method(HttpPort.prototype, 'tryLoad', lose);
    t.mock.method(HttpPort.prototype, 'execute', function (this: HttpPort, request: SqlRequest) {
      const reply = execute.call(this, request);
      return request.mayStayOpen ? reply : reply.then(lose);
    });
    assert.match(String(await type(shell, [line])), /outcome is unknown/);
    t.mock.restoreAll();
    assert.match(String(await type(shell, [DROP])), ENDED);
    await assertLikeSqlite([]);
  }
});

test("a lost reply to a stream's first temporary table ends its session", async (t) => {
  using sockets = new DisposableStack();
  const socket = await socketSession(`ws://${cluster.urls[1]}/dev/main`, sockets);
  const { execute } = ReplicatedDatabase.prototype;
  for (const send of [httpSession(cluster.urls, 'main'), socket]) {
    t.mock.method(
      ReplicatedDatabase.prototype,
      'execute',
      async function (this: ReplicatedDatabase, ...args: Parameters<typeof execute>) {
        const reply = await execute.apply(this, args);
        if (args[0].work.statements[0]?.sql !== SAVE) return reply;
        throw new QuorliteError('unknown-outcome', 'lost');
      },
    );
    assert.deepEqual(await send([SAVE]), [{ error: 'lost' }]);
    t.mock.restoreAll();
    assert.match(JSON.stringify(await send([DROP])), ENDED);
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
    isLast: true,
    onProgress: () => undefined,
    onCommand: (line) => runDotCommand(shell, line),
  });
}

/** Runs `quorlite shell` with `--command` and `--file`. */
function runShell(script: { command: string | null; file: string | null }): Promise<number> {
  const access = { url: cluster.urls.join(), ca: null, cert: null, key: null, insecure: false };
  const format = { level: 'weak', mode: 'list', formulas: 'keep', timeout: 60_000 } as const;
  return shellCommand({ ...access, user: null, token: null, db: 'main', ...format, ...script });
}

/** Asserts that `person` is what `statements` make of it on one connection of SQLite. */
async function assertLikeSqlite(statements: readonly string[]): Promise<void> {
  using real = new DatabaseSync(':memory:');
  for (const sql of [PERSON, ...statements]) real.exec(sql);
  const [answer] = await httpSession(cluster.urls, 'main')([STATE]);
  assert.deepEqual(answer, { values: real.prepare(STATE).get()?.['state'] });
}
