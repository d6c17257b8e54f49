import assert from 'node:assert/strict';
import { test } from 'node:test';

import { QuorliteError } from '../../base/pure/errors.ts';
import { isBytes } from '../../base/pure/realms.ts';
import { unstyled } from '../../base/system/stdio.ts';
import type { Connection, RunSettings, StatementOutcome } from './connection.ts';
import { Output } from './output.ts';
import { PLAIN } from './row-format.ts';
import { runScript } from './script-run.ts';
import { Session } from './session.ts';

/** A fake cluster that rejects statements containing FAIL. */
class FakeCluster implements Connection {
  /** One line per request: a prefix (`tx` for a transaction, `one` otherwise) and the SQL. */
  readonly requests: string[] = [];
  /** Statements that took effect. */
  readonly applied: string[] = [];
  /** If set, the request with the given number (counted from 1) throws `error`. */
  lost: { readonly request: number; readonly error: QuorliteError } | null = null;

  async run(
    statements: readonly string[],
    settings: RunSettings,
  ): Promise<readonly StatementOutcome[]> {
    this.requests.push(`${settings.transaction ? 'tx' : 'one'} ${statements.join(' ')}`);
    if (this.lost?.request === this.requests.length) throw this.lost.error;
    const outcomes: StatementOutcome[] = [];
    for (const sql of statements) {
      const fails = /FAIL/.test(sql) || (settings.transaction && /LONELY/.test(sql));
      const failsOnRerun = /RACED/.test(sql) && this.requests.length > 1;
      if (fails || failsOnRerun)
        return [...outcomes, { kind: 'error', message: `no such thing: ${sql}` }];
      outcomes.push(
        sql.startsWith('SELECT')
          ? { kind: 'rows', rows: { columns: ['c'], rows: [[sql]] } }
          : { kind: 'done', rowsAffected: 1, lastInsertRowid: 7 },
      );
    }
    this.applied.push(...statements);
    return outcomes;
  }

  load(script: Iterable<Uint8Array>): Promise<{ error: string; line: number } | null> {
    const text = Buffer.concat([...script]).toString('latin1');
    this.requests.push(`load ${text}`);
    const line = text.split('\n').findIndex((one) => one.includes('FAIL')) + 1;
    return Promise.resolve(line === 0 ? null : { error: 'failed', line });
  }
}

interface Run {
  readonly cluster: FakeCluster;
  readonly session: Session;
  readonly output: string;
  readonly error: string | null;
}

async function run(
  text: string,
  cluster: FakeCluster = new FakeCluster(),
  bail = true,
): Promise<Run> {
  let output = '';
  const session = new Session({
    connection: cluster,
    output: new Output(
      (written) => (output += isBytes(written) ? String(written) : unstyled(written)),
    ),
    level: 'weak',
    timeoutMs: 1000,
    format: { ...PLAIN, mode: 'csv' },
    stopsWrites: false,
    describe: null,
    onError: ({ message }) => (output += `[${message}]`),
  });
  if (!bail) session.is.bail = false;
  const commands: string[] = [];
  const script = {
    name: 'x.sql',
    source: [text],
    isLast: true,
    onProgress: () => undefined,
    onCommand: async (line: string) => {
      commands.push(line);
      output += `[${line}]`;
      return line === '.quit' ? ('quit' as const) : ('go on' as const);
    },
  };
  try {
    await runScript(session, script);
    return { cluster, session, output, error: null };
  } catch (error) {
    assert.ok(error instanceof QuorliteError);
    return { cluster, session, output, error: error.message };
  }
}

test('runScript() batches consecutive statements into one transaction', async () => {
  const { cluster, error } = await run('INSERT 1;\nINSERT 2; INSERT 3;\n');
  assert.equal(error, null);
  assert.deepEqual(cluster.requests, ['tx INSERT 1; INSERT 2; INSERT 3;']);
});

test('runScript() loads a dump created by the sqlite3 shell', async () => {
  const dump = 'PRAGMA foreign_keys=OFF;\nBEGIN TRANSACTION;\nCREATE;\nINSERT;\nCOMMIT;\n';
  const { cluster } = await run(dump);
  assert.deepEqual(cluster.requests, ['one PRAGMA foreign_keys=OFF;', 'tx CREATE; INSERT;']);
});

test('runScript() stops at the first error with everything before it applied', async () => {
  const { cluster, error } = await run('INSERT 1;\nINSERT 2;\n\nFAIL 3;\nINSERT 4;\n');
  assert.equal(error, 'Cannot run x.sql:4: no such thing: FAIL 3;');
  assert.deepEqual(cluster.applied, ['INSERT 1;', 'INSERT 2;']);
});

test('runScript() continues after errors when bail is off', async () => {
  const script = 'INSERT 1;\nFAIL 2;\nINSERT 3;\nBEGIN;\nFAIL 4;\nCOMMIT;\nINSERT 5;\n';
  const { cluster, error, output } = await run(script, new FakeCluster(), false);
  assert.equal(error, null);
  assert.match(output, /^\[no such thing: FAIL 2;\]\[no such thing: FAIL 4;; the transaction /);
  assert.deepEqual(cluster.applied, ['INSERT 1;', 'INSERT 3;', 'INSERT 5;']);
});

test('runScript() retries a statement alone after it fails in a batch', async () => {
  const { cluster, error } = await run('INSERT 1; LONELY 2; INSERT 3;');
  assert.equal(error, null);
  assert.deepEqual(cluster.applied, ['INSERT 1;', 'LONELY 2;', 'INSERT 3;']);
});

test('runScript() rolls back an explicit transaction that fails', async () => {
  const { cluster, error } = await run('INSERT 0;\nBEGIN;\nINSERT 1;\nFAIL 2;\nCOMMIT;\n');
  const reason = 'no such thing: FAIL 2;; the transaction from line 2 was rolled back';
  assert.equal(error, `Cannot run x.sql:4: ${reason}`);
  assert.deepEqual(cluster.applied, ['INSERT 0;']);
});

test('runScript() reports an unknown outcome', async () => {
  const cluster = new FakeCluster();
  const error = new QuorliteError('unknown-outcome', 'the leader was lost');
  cluster.lost = { request: 1, error };
  const batch = await run('\nINSERT 1;\nINSERT 2;', cluster);
  assert.equal(
    batch.error,
    'Cannot run x.sql:2: the outcome is unknown: all or none of the 2 statements up to line 3 ' +
      'were applied (the leader was lost)',
  );
  assert.equal(cluster.requests.length, 1);
  const single = new FakeCluster();
  single.lost = { request: 1, error };
  const { error: message } = await run('INSERT 1;', single);
  assert.match(message ?? '', /this statement may or may not have been applied/);
});

test('runScript() prints the rows of statements that read', async () => {
  const { output } = await run('INSERT 1;\nSELECT 2;\nSELECT 3;\n');
  assert.equal(output, 'c\nSELECT 2;\nc\nSELECT 3;\n');
});

test('runScript() runs commands between statements, and stops at .quit', async () => {
  const script = "INSERT 1;\n.mode csv\nINSERT '\n.not a command\n';\n.quit\nINSERT 3;\n";
  const { cluster, output } = await run(script);
  assert.equal(output, '[.mode csv][.quit]');
  assert.deepEqual(cluster.applied, ['INSERT 1;', "INSERT '\n.not a command\n';"]);
});

test('runScript() takes a last statement without a semicolon', async () => {
  const { cluster } = await run('INSERT 1;\nINSERT 2');
  assert.deepEqual(cluster.applied, ['INSERT 1;', 'INSERT 2']);
});

test('runScript() runs the statements before a COMMIT that has no BEGIN', async () => {
  const script = 'DELETE 1; COMMIT; INSERT 2;';
  const { cluster, error } = await run(script);
  assert.equal(error, 'Cannot run x.sql:1: no transaction is active');
  assert.deepEqual(cluster.applied, ['DELETE 1;']);
  const continued = await run(script, new FakeCluster(), false);
  assert.equal(continued.output, '[no transaction is active]');
  assert.deepEqual(continued.cluster.applied, ['DELETE 1;', 'INSERT 2;']);
});

test('a statement that was skipped because of an error does not run later', async () => {
  // The second statement is too long to join the first one, so it starts a new batch.
  const { cluster, session } = await run(`FAIL 1; INSERT '${'x'.repeat(300_000)}';`);
  await session.flush();
  assert.equal(cluster.applied.length, 0);
});

test('runScript() loses no statement when the rerun of a failed batch also fails', async () => {
  const script = 'INSERT 1; RACED 2; INSERT 3; FAIL 4; INSERT 5;';
  assert.deepEqual((await run(script)).cluster.applied, ['INSERT 1;']);
  const { cluster, output } = await run(script, new FakeCluster(), false);
  assert.equal(output, '[no such thing: RACED 2;][no such thing: FAIL 4;]');
  assert.deepEqual(cluster.applied, ['INSERT 1;', 'INSERT 3;', 'INSERT 5;']);
});

test('with .eqp on, the query plans of a transaction are computed inside it', async () => {
  const { cluster, session } = await run('');
  session.is.eqp = true;
  for (const sql of ['BEGIN;', 'CREATE;', 'INSERT;', 'EXPLAIN x;', 'COMMIT;'])
    await session.add({ sql, line: 1 });
  assert.deepEqual(cluster.requests, [
    'tx EXPLAIN QUERY PLAN CREATE; CREATE; EXPLAIN QUERY PLAN INSERT; INSERT; EXPLAIN x;',
  ]);
});

test('runScript() keeps the lines and bytes of a transaction that it sends as a load', async () => {
  const { cluster, error } = await run("\nBEGIN;\nINSERT '\n\udce9';\n-- no\nFAIL;\nCOMMIT;");
  assert.deepEqual(cluster.requests, ["load \n\nINSERT '\n\xe9';\n\nFAIL;"]);
  assert.equal(error, 'Cannot run x.sql:6: failed; the transaction from line 2 was rolled back');
});

test('runScript() goes on after an error among joined requests when bail is off', async () => {
  const script = 'CREATE TEMP TABLE k(x);\nBEGIN; SELECT 1; FAIL; COMMIT;\nSELECT 2;';
  const { cluster, output } = await run(script, new FakeCluster(), false);
  assert.equal(cluster.requests.at(-1), 'tx SELECT 2;');
  assert.match(output, /^\[no such thing: FAIL;; the transaction from line 2 was rolled back\]c/);
});
