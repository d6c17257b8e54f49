// Tier: long

// Several sessions at once, each against a connection of its own to a real SQLite file.

import assert from 'node:assert/strict';
import { join } from 'node:path';
import { DatabaseSync } from 'node:sqlite';
import { test } from 'node:test';

import { below, Sfc32 } from '../../src/base/pure/prng.ts';
import { DEFAULTS, sqlRequestOf } from '../../src/sdk/api/options.ts';
import { partsOf } from '../../src/sdk/api/quorlite.ts';
import { SessionPort } from '../../src/sdk/api/session-port.ts';
import { connect } from '../../src/sdk/remote/index.ts';
import { SHORT_TEXT_LENGTH } from '../../src/sqlite/execute/statements.ts';
import { LIBSQL_SESSION } from '../../src/sqlite/request/session-state.ts';
import { LibraryCluster } from './nodes.ts';

const SCHEMA = `
  CREATE TABLE parent (id INTEGER PRIMARY KEY, name TEXT CHECK (name <> 'bad'));
  CREATE TABLE child (id INTEGER PRIMARY KEY, parent REFERENCES parent ON DELETE CASCADE);
  CREATE TABLE counted (n);
  CREATE TRIGGER again AFTER INSERT ON counted WHEN new.n < 3
    BEGIN INSERT INTO counted VALUES (new.n + 1); END`;

const PRAGMAS = [
  'foreign_keys',
  'foreign_keys',
  'recursive_triggers',
  'case_sensitive_like',
  'ignore_check_constraints',
  'reverse_unordered_selects',
];

const STATEMENTS = [
  ...PRAGMAS.flatMap((name) => ['ON', 'OFF', 'OFF'].map((to) => `PRAGMA ${name} = ${to}`)),
  ...[1, 2, 3].flatMap(() => [
    "INSERT INTO parent (name) VALUES ('Ab'), ('ab')",
    "INSERT INTO parent (name) VALUES ('bad')",
    'INSERT INTO child (parent) VALUES (last_insert_rowid())',
    'INSERT INTO child (parent) SELECT min(id) FROM parent',
    'INSERT INTO counted VALUES (1)',
    'DELETE FROM parent WHERE id = (SELECT min(id) FROM parent)',
    'SELECT last_insert_rowid(), changes(), total_changes()',
    "SELECT count(*) FROM parent WHERE name LIKE 'a%'",
    'SELECT id, parent FROM child LIMIT 4',
    'SELECT count(*) FROM counted',
    'PRAGMA foreign_keys',
  ]),
  'BEGIN IMMEDIATE',
  'BEGIN IMMEDIATE',
];

/** Returns the values of a statement as text, or its error, and whether a transaction is open. */
type Session = (sql: string) => Promise<readonly [answer: string, isOpen: boolean]>;

test('each session gives the results of a connection of its own', async (t) => {
  const transactionLimits = { idleMs: 50_000, totalMs: 600_000 };
  await using cluster = await LibraryCluster.start(3, { transactionLimits });
  await using remote = connect({ nodes: cluster.urls.map((url) => `http://${url}`) });
  await cluster.node(0).execute(SCHEMA);
  using stack = new DisposableStack();
  const random = new Sfc32(Number(process.env['PROPERTY_SEED'] ?? 1), 0);
  const anyUrl = (): string => cluster.urls[below(random, 3)] ?? '';
  const sessions = [
    hranaSession(anyUrl),
    hranaSession(anyUrl),
    portSession(partsOf(cluster.node(1)).port),
    portSession(partsOf(remote).port),
  ].map((ours) => {
    const theirs = stack.use(
      new DatabaseSync(join(cluster.root, 'real.db'), { returnArrays: true }),
    );
    theirs.exec('PRAGMA synchronous = OFF');
    return { ours, theirs };
  });
  sessions[0]?.theirs.exec(SCHEMA);
  let [holder, errors] = [null as (typeof sessions)[number] | null, 0];
  const steps = Number(process.env['STEPS'] ?? 600);
  for (let step = 0; step < steps || holder !== null; step++) {
    const session = holder ?? sessions[below(random, sessions.length)];
    assert(session !== undefined);
    const ends = holder !== null && below(random, 4) === 0;
    const choices = ends ? ['COMMIT', 'ROLLBACK'] : STATEMENTS;
    const sql = choices[below(random, choices.length)] ?? '';
    // SQLite applies this PRAGMA inside a transaction too.
    if (holder !== null && sql.startsWith('PRAGMA recursive_triggers')) continue;
    if (holder === null && step % 150 === 149) await cluster.node(0).cluster.transferLeadership();
    const forWorker = below(random, 5) === 0 ? ` /*${' '.repeat(SHORT_TEXT_LENGTH)}*/ ` : ' ';
    const expected = [answerOf(session.theirs, sql), session.theirs.isTransaction] as const;
    assert.deepEqual(await session.ours(sql.replace(' ', forWorker)), expected, `${step}: ${sql}`);
    holder = session.theirs.isTransaction ? session : null;
    if (expected[0].includes('failed')) errors++;
  }
  t.diagnostic(`${steps} statements were equal, ${errors} of them errors`);
  assert(errors > 0);
});

function answerOf(connection: DatabaseSync, sql: string): string {
  try {
    return (connection.prepare(sql).all() as unknown as number[][]).flat().map(String).join();
  } catch (error) {
    return (error as Error).message;
  }
}

function portSession(port: ReturnType<typeof partsOf>['port']): Session {
  const session = SessionPort.begin(port, LIBSQL_SESSION);
  return async (sql) => {
    const statements = [{ sql, positional: [], named: [] }];
    const request = sqlRequestOf(statements, { level: 'linearizable' }, DEFAULTS);
    const response = await (session.session.transaction !== null || sql.startsWith('BEGIN')
      ? session.execute({ ...request, mayStayOpen: true })
      : session.query(request));
    const [outcome] = response.outcomes;
    const answer = outcome?.kind === 'done' ? outcome.values.map(String).join() : outcome?.message;
    return [answer ?? '', response.transaction !== null];
  };
}

/** One stream over HTTP, whose requests go to any node. */
function hranaSession(anyUrl: () => string): Session {
  let baton: string | null = null;
  return async (sql) => {
    const requests = [{ type: 'execute', stmt: { sql } }, { type: 'get_autocommit' }];
    const response = await fetch(`http://${anyUrl()}/v3/pipeline`, {
      method: 'POST',
      headers: { 'content-type': 'application/json', 'x-quorlite-level': 'linearizable' },
      body: JSON.stringify({ baton, requests }),
    });
    const body = (await response.json()) as {
      baton: string;
      results: [
        { error?: Error; response?: { result: { rows: { value?: string }[][] } } },
        { response: { is_autocommit: boolean } },
      ];
    };
    const [{ error, response: done }, state] = body.results;
    baton = body.baton;
    const values = done?.result.rows.flat().map(({ value }) => value ?? 'null');
    const answer = error?.message.replace('SQLite error: ', '') ?? values?.join() ?? '';
    return [answer, !state.response.is_autocommit];
  };
}
