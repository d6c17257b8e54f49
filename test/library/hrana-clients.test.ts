// Tier: long

// What libSQL's clients in other languages expect of the server.

import assert from 'node:assert/strict';
import { after, test } from 'node:test';

import { toLibsql } from '../../src/sdk/libsql/index.ts';
import { LibraryCluster } from './nodes.ts';

const cluster = await LibraryCluster.start(1);
after(() => cluster[Symbol.asyncDispose]());

async function post(path: string, body: object, headers = {}) {
  const response = await fetch(`http://${cluster.urls[0]}${path}`, {
    method: 'POST',
    headers: { 'content-type': 'application/json', ...headers },
    body: JSON.stringify(body),
  });
  return { status: response.status, text: await response.text() };
}

const execute = (sql: string, more = {}) => ({ type: 'execute', stmt: { sql, ...more } });

test('a stream has a baton until the client closes it', async () => {
  const { text } = await post('/v2/pipeline', { requests: [execute('SELECT 1')] });
  const { baton } = JSON.parse(text) as { baton: unknown };
  assert.equal(typeof baton, 'string');
  const closed = await post('/v2/pipeline', { baton, requests: [{ type: 'close' }] });
  assert.match(closed.text, /^\{"baton":null/);
});

test("quorlite's own client of any release gets a baton only for a transaction", async () => {
  const batch = { steps: [{ stmt: { sql: 'BEGIN; COMMIT', script: true } }], atomic: false };
  const { text } = await post('/v3/pipeline', { requests: [{ type: 'batch', batch }] });
  assert.match(text, /^\{"baton":null,"base_url":null,"results"/);
});

test('a malformed session is refused', async () => {
  const baton = Buffer.from('{"transaction":null,"session":"zz"}').toString('base64url');
  const { status, text } = await post('/v3/pipeline', { baton, requests: [] });
  assert.deepEqual([status, text.includes('session is invalid')], [400, true]);
});

test('/v1 runs a statement or a batch, and reports an error by its status', async () => {
  const stmt = { sql: 'SELECT 7' };
  assert.match((await post('/v1/execute', { stmt })).text, /"result":\{"cols".*"value":"7"/);
  const batch = { steps: [{ stmt }] };
  assert.match((await post('/v1/batch', { batch })).text, /"result":\{"step_results":\[\{/);
  const failed = await post('/v1/execute', { stmt: { sql: 'SELECT * FROM missing' } });
  assert.equal(failed.status, 400);
  assert.match(failed.text, /no such table.*"code":"SQLITE_ERROR"/);
});

test('a statement without want_rows has columns, but no rows', async () => {
  const sql = `SELECT '],"affected_row_count"' AS ',"rows":['`;
  const steps = [{ stmt: { sql, want_rows: false } }, { stmt: { sql: 'SELECT 7' } }];
  const { text } = await post('/v1/batch', { batch: { steps } });
  const { result } = JSON.parse(text) as { result: { step_results: Record<string, []>[] } };
  const sizes = result.step_results.map(({ cols, rows }) => [cols?.length, rows?.length]);
  assert.deepEqual(sizes.flat(), [1, 0, 1, 1]);
});

test('every error has a code, and an id may be negative', async () => {
  const store = { type: 'store_sql', sql_id: -1, sql: "ATTACH 'x' AS x" };
  const requests = [store, { type: 'execute', stmt: { sql_id: -1 } }, execute('BEGIN')];
  const { text } = await post('/v3/pipeline', { requests: [...requests, { type: 'close' }] });
  assert.match(text, /Cannot ATTACH[^}]*"code":"\w+".*Cannot leave[^}]*"code":"SQL"/);
});

test('an empty token counts as none', async () => {
  await cluster.node(0).users.add('root', { perms: ['all'], password: 'secret' });
  await cluster.node(0).users.add('*', { perms: ['query'] });
  const requests = [execute('SELECT 1')];
  assert.equal(
    (await post('/v3/pipeline', { requests }, { authorization: 'Bearer ' })).status,
    200,
  );
});

test('toLibsql() reports a ROLLBACK in a batch as libSQL does', async () => {
  const batch = toLibsql(cluster.node(0)).batch(['CREATE TABLE t (a)', 'ROLLBACK', 'SELECT 1']);
  await assert.rejects(batch, { code: 'TRANSACTION_CLOSED' });
  assert.deepEqual(await cluster.node(0).query('SELECT * FROM sqlite_schema'), []);
});
