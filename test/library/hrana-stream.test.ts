// Tier: long

import assert from 'node:assert/strict';
import { after, test } from 'node:test';

import { NO_BOUNDS, type ReadRequest } from '../../src/database/requests/request.ts';
import { Stream, type StreamOptions } from '../../src/server/hrana/stream.ts';
import type { Condition } from '../../src/sqlite/request/command.ts';
import { TestCluster } from '../cluster/nodes.ts';

type Step = readonly [sql: string, condition?: Condition];

const BEGIN: Step = ['BEGIN READONLY'];
const COMMIT: Step = ['COMMIT', { kind: 'ok', step: 1 }];
const ROLLBACK: Step = ['ROLLBACK', { kind: 'not', condition: { kind: 'autocommit' } }];

const cluster = await TestCluster.start(1);
after(() => cluster[Symbol.asyncDispose]());

/**
 * Runs a batch. Returns two words: the outcome of the last step, and the state of the snapshot that
 * a read-only transaction holds between requests (`none`, `kept` or `released`).
 */
function run(...steps: readonly Step[]): Promise<string> {
  return runAfter([], steps);
}

async function runAfter(first: readonly Step[], steps: readonly Step[]): Promise<string> {
  const { database } = cluster.node(0);
  let wasKept = false;
  const query = (request: ReadRequest): Promise<object> => {
    wasKept ||= request.mayStayOpen === true;
    return database.query(request);
  };
  const stream = new Stream({
    database: { query, abandon: (name: string) => database.abandon(name) },
    access: () => ({ permits: () => true, rightsOn: () => undefined }),
    inFlight: { run: (call: () => unknown) => call() },
    transaction: null,
    read: { ...NO_BOUNDS, level: 'linearizable', timeoutMs: 30_000, forward: true },
  } as unknown as StreamOptions);
  const ask = (batch: readonly Step[]) => {
    const statements = batch.map(([sql, condition]) => {
      const plain = { sql, positional: [], named: [] };
      return condition === undefined ? plain : { ...plain, condition };
    });
    return stream.run({ statements, wantsRows: true }, { mayStayOpen: true });
  };
  if (first.length > 0) await ask(first);
  const results = await ask(steps);
  const snapshot = stream.transaction === null ? (wasKept ? 'released' : 'none') : 'kept';
  stream.close();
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

test('an autocommit test in a read may follow any number of conditional statements', async () => {
  const commits = Array.from({ length: 20 }, () => COMMIT);
  assert.equal(await run(BEGIN, ['bad'], ...commits, ROLLBACK), 'result released');
});

test('neither a comment nor CASE … END misleads a read-only transaction', async () => {
  assert.equal(await runAfter([BEGIN], [['/* done */ COMMIT -- really']]), 'result released');
  assert.equal(await runAfter([BEGIN], [['SELECT CASE WHEN 1 THEN 2 END']]), 'result kept');
});

test('a statement after COMMIT never reads the snapshot of an earlier request', async () => {
  const select: Step = ['SELECT 1'];
  assert.equal(await runAfter([BEGIN], [['COMMIT'], select]), 'error released');
  assert.equal(await runAfter([BEGIN], [select, select, COMMIT, BEGIN]), 'error released');
  assert.equal(await runAfter([BEGIN], [select, ['bad'], COMMIT, select]), 'result kept');
  assert.equal(await runAfter([BEGIN], [select, select, COMMIT, ROLLBACK]), 'skipped released');
});
