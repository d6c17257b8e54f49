// Tier: long
// Guards data: a write is sent twice.

/** Tests that a request with an idempotency key runs once, however often it is sent. */
import assert from 'node:assert/strict';
import { test } from 'node:test';

import { FaultCluster, stableSpecs } from '../fault/cluster.ts';

interface Answer {
  readonly status: number;
  readonly text: string;
}

async function post(url: string, body: unknown, key: string): Promise<Answer> {
  const response = await fetch(url, {
    method: 'POST',
    headers: {
      'Content-Type': 'application/json',
      ...(key === '' ? {} : { 'Idempotency-Key': key }),
    },
    body: JSON.stringify(body),
    signal: AbortSignal.timeout(20_000),
  });
  return { status: response.status, text: await response.text() };
}

test('a write retried with its Idempotency-Key gets the same response on any node', async () => {
  await using cluster = await FaultCluster.start(stableSpecs);
  const { at: leader } = await cluster.leader();
  const execute = (at: number, sql: string, key: string): Promise<Answer> =>
    post(`${cluster.url(at)}/db/execute`, [sql], key);
  await execute(leader, 'CREATE TABLE t (a INTEGER PRIMARY KEY, b)', '');
  const insert = 'INSERT INTO t (b) VALUES (random())';
  const first = await execute(leader, insert, 'one');
  assert.match(first.text, /"last_insert_id":1/);
  const failed = await execute(leader, 'INSERT INTO t VALUES (1, 2)', 'two');
  assert.match(failed.text, /UNIQUE/);
  for (const at of [0, 1, 2]) assert.deepEqual(await execute(at, insert, 'one'), first);

  const other = await execute(leader, 'DELETE FROM t', 'one');
  assert.deepEqual([other.status, /used for another/.test(other.text)], [400, true]);
  assert.equal((await execute(leader, insert, 'x'.repeat(300))).status, 400);

  await cluster.kill(leader);
  const next = (leader + 1) % 3;
  assert.deepEqual(await execute(next, insert, 'one'), first);
  assert.deepEqual(await execute(next, 'INSERT INTO t VALUES (1, 2)', 'two'), failed);
  // Two libSQL clients that send the same batch with the same key get the same response.
  const batch = { requests: [{ type: 'execute', stmt: { sql: insert } }, { type: 'close' }] };
  const streams = [next, next].map((at) => post(`${cluster.url(at)}/v2/pipeline`, batch, 'three'));
  const [one, two] = await Promise.all(streams);
  assert.deepEqual(one, two);
  const steps = ['BEGIN', insert, 'COMMIT'].map((sql) => ({ type: 'execute', stmt: { sql } }));
  const send = (): Promise<Answer> =>
    post(`${cluster.url(next)}/v2/pipeline`, { requests: steps }, 'four');
  assert.deepEqual([(await send()).status, (await send()).status], [200, 409]);
  const { text } = await post(`${cluster.url(next)}/db/query`, ['SELECT count(*) FROM t'], '');
  assert.match(text, /\[\[3\]\]/);
});

test('a COMMIT retried with its Idempotency-Key gets the same response on any node', async () => {
  await using cluster = await FaultCluster.start(stableSpecs);
  const { at: leader } = await cluster.leader();
  const others = cluster.others(leader);
  const send = (at: number, baton: string | null, sql: readonly string[], key: string) => {
    const steps = sql.map((text) => ({ stmt: { sql: text } }));
    const requests = [{ type: 'batch', batch: { steps } }];
    return post(`${cluster.url(at)}/v3/pipeline`, { baton, requests }, key);
  };
  const begin = async (sql: string): Promise<string> => {
    const { text } = await send(others[0] ?? 0, null, ['BEGIN IMMEDIATE', sql], '');
    return (JSON.parse(text) as { readonly baton: string }).baton;
  };
  const baton = await begin('CREATE TABLE t (a)');
  const first = await send(others[0] ?? 0, baton, ['COMMIT'], 'one');
  assert.match(first.text, /"step_errors":\[null\]/);
  for (const at of [0, 1, 2]) assert.deepEqual(await send(at, baton, ['COMMIT'], 'one'), first);

  // Once a COMMIT has been reported as failed, retries with its key must fail too.
  const lost = await begin('INSERT INTO t VALUES (1)');
  await cluster.kill(leader);
  for (const at of others) {
    const { status, text } = await send(at, lost, ['COMMIT'], 'two');
    assert.deepEqual([status, text.includes('TRANSACTION_ENDED')], [409, true], text);
  }
});
