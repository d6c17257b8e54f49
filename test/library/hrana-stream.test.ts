import assert from 'node:assert/strict';
import { test } from 'node:test';

import type { ReadRequest } from '../../src/database/requests/request.ts';
import { Stream, type StreamOptions } from '../../src/server/hrana/stream.ts';
import { Client } from '../../src/sqlite/execute/client.suite.ts';
import { DEFAULT_LIMITS } from '../../src/sqlite/execute/work.ts';
import type { Condition } from '../../src/sqlite/request/command.ts';

type Step = readonly [sql: string, condition?: Condition];

const BEGIN: Step = ['BEGIN READONLY'];
const COMMIT: Step = ['COMMIT', { kind: 'ok', step: 1 }];
const ROLLBACK: Step = ['ROLLBACK', { kind: 'not', condition: { kind: 'autocommit' } }];

const client = new Client();

/**
 * Runs a batch. Returns two words: the outcome of the last step, and the state of the snapshot that
 * a read-only transaction holds between requests (`none`, `kept` or `released`).
 */
function run(...steps: readonly Step[]): Promise<string> {
  return runIn(null, steps);
}

async function runIn(
  transaction: StreamOptions['transaction'],
  steps: readonly Step[],
): Promise<string> {
  let snapshot = 'none';
  const query = ({ work, mayStayOpen = false }: ReadRequest): Promise<object> => {
    if (mayStayOpen) snapshot = 'kept';
    const { results } = client.runner.run({ ...work, mode: 'read' }, DEFAULT_LIMITS);
    return Promise.resolve({ body: results, transaction: mayStayOpen ? 'token' : null });
  };
  const stream = new Stream({
    database: { query, abandon: () => (snapshot = 'released') },
    access: () => ({ permits: () => true, rightsOn: () => undefined }),
    inFlight: { run: (call: () => unknown) => call() },
    transaction,
  } as unknown as StreamOptions);
  const statements = steps.map(([sql, condition]) => {
    const plain = { sql, positional: [], named: [] };
    return condition === undefined ? plain : { ...plain, condition };
  });
  const results = await stream.run({ statements, wantsRows: true }, { mayStayOpen: true });
  assert.equal(stream.transaction !== null, snapshot === 'kept');
  return [results.at(-1)?.kind, snapshot].join(' ');
}

test('a skipped statement neither begins nor ends a read-only transaction', async () => {
  assert.equal(await run(BEGIN, ['bad'], COMMIT), 'skipped kept');
  assert.equal(await run(BEGIN, ['bad'], COMMIT, ROLLBACK), 'result released');
  assert.equal(await run(BEGIN, ['SELECT 1'], COMMIT, ROLLBACK), 'skipped released');
  assert.equal(await run(['bad'], [BEGIN[0], { kind: 'ok', step: 0 }]), 'skipped released');
});

test('a read-only transaction that is certain to end keeps no snapshot', async () => {
  const rollback: Step = ['ROLLBACK', { kind: 'not', condition: { kind: 'ok', step: 2 } }];
  assert.equal(await run(BEGIN, ['SELECT 1'], COMMIT, rollback), 'skipped none');
  assert.equal(await run(BEGIN, ['SELECT 1'], COMMIT, BEGIN, rollback), 'skipped kept');
});

test('an autocommit test in a read may depend on only a few conditional statements', async () => {
  const commits = Array.from({ length: 9 }, () => COMMIT);
  await assert.rejects(run(BEGIN, ['bad'], ...commits, ROLLBACK), { code: 'TOO_LARGE' });
});

test('a statement after COMMIT never reads the snapshot of an earlier request', async () => {
  const open = { name: 'token', isReadOnly: true };
  const select: Step = ['SELECT 1'];
  await assert.rejects(runIn(open, [['COMMIT'], select]), /in a separate batch/);
  await assert.rejects(runIn(open, [select, select, COMMIT, BEGIN]), /in a separate batch/);
  assert.equal(await runIn(open, [select, ['bad'], COMMIT, select]), 'result kept');
  assert.equal(await runIn(open, [select, select, COMMIT, ROLLBACK]), 'skipped released');
});
