import assert from 'node:assert/strict';
import { test } from 'node:test';

import { WaitingCaller } from '../../base/pure/caller.ts';
import { QuorliteError } from '../../base/pure/errors.ts';
import { recordingLogger } from '../../base/pure/logger.suite.ts';
import { WatchedProblems } from '../../base/pure/problems/list.suite.ts';
import { mockTimers } from '../../base/system/mock-timers.suite.ts';
import { parseUser } from '../../cluster/users/user.ts';
import { Users } from '../../cluster/users/users.ts';
import type { WriteRequest } from '../../database/requests/request.ts';
import {
  DEFAULT_WRITE_QUEUE,
  type WriteQueueOptions,
} from '../../sqlite/request/write-queue-options.ts';
import { FakeDatabase, replyOf } from '../http/fake-database.suite.ts';
import { post, setUp } from '../http/server.suite.ts';
import { plainStatement } from './statements.ts';
import { errorsIn, WriteQueue } from './write-queue.ts';

const UNWAITED = { timeoutMs: 60_000, wait: false };

const OK = '{"last_insert_id":1}';

function bodyOf(answer: string): string {
  return answer.slice(answer.indexOf('\r\n\r\n') + 4);
}

function queueOf(
  database: FakeDatabase,
  changes: Partial<WriteQueueOptions>,
  logger = recordingLogger([]),
): WriteQueue {
  const options = { ...DEFAULT_WRITE_QUEUE, timeoutMs: 60_000, ...changes };
  return new WriteQueue({ name: 'shop', database, options, rights: undefined, logger });
}

test('queued writes are acknowledged immediately and written once, in a batch', async (t) => {
  mockTimers(t);
  const writeQueue = { ...DEFAULT_WRITE_QUEUE, batchSize: 3, timeoutMs: 60_000 };
  await using setup = await setUp({}, { writeQueue });
  const requests: WriteRequest[] = [];
  setup.database.onData = (call) => {
    assert.ok(call.kind === 'execute');
    requests.push(call.request);
    if (requests.length > 1) return Promise.resolve(replyOf(`${OK},{"error":"no"},${OK}`));
    return Promise.reject(new QuorliteError('unknown-outcome', 'the leader is lost'));
  };
  const client = await setup.connect();
  const numbers: bigint[] = [];
  for (const sql of ['a', 'b']) {
    client.write(post(`["${sql}"]`, '', '/db/execute?queue'));
    const [, digits = ''] =
      /^\{"results":\[\],"sequence_number":(\d+)\}$/.exec(bodyOf(await client.answer())) ?? [];
    numbers.push(BigInt(digits));
  }
  assert.ok((numbers[1] ?? 0n) > (numbers[0] ?? 0n));
  assert.equal(requests.length, 0);
  client.write(post('[]', '', '/db/execute?queue&wait&timeout=1ms'));
  await setup.arrived();
  t.mock.timers.tick(1);
  assert.match(await client.answer(), /^HTTP\/1.1 408 [^]*\n\r\nqueue wait timeout\n$/);
  client.write(post('["c"]', '', '/db/execute?queue&wait'));
  await setup.arrived();
  // The queue retries the failed batch after a second, and then writes the new request too.
  t.mock.timers.tick(1000);
  assert.match(bodyOf(await client.answer()), /^\{"results":\[\],"sequence_number":\d+\}$/);
  const [first, second] = requests;
  assert.deepEqual(
    first?.work.statements.map(({ sql }) => sql),
    ['a', 'b'],
  );
  assert.deepEqual(second?.key, first?.key);
  client.write('GET /status?key=http.queue HTTP/1.1\r\nHost: a\r\n\r\n');
  const status = JSON.parse(bodyOf(await client.answer())) as Record<string, object>;
  assert.partialDeepStrictEqual(status['_default'], { errors: 1, waiting: 0 });
});

test('the queue status does not reveal table names', async () => {
  const tables = { city: ['execute'] };
  const everybody = { username: '*', perms: ['status'], databases: { main: { tables } } };
  const lines: string[] = [];
  const users = new Users([parseUser(everybody)]);
  await using setup = await setUp({}, { users, logger: recordingLogger(lines) });
  setup.database.onData = () => Promise.resolve(replyOf('{"error":"no such table: secret"}'));
  const client = await setup.connect();
  client.write(post('["a"]', '', '/db/execute?queue&wait'));
  assert.match(await client.answer(), /no such table/);
  client.write('GET /status?key=http.queue HTTP/1.1\r\nHost: a\r\n\r\n');
  const said = bodyOf(await client.answer());
  assert.match(said, /"errors":1/);
  assert.doesNotMatch(said, /city|secret/);
  assert.match(lines.join('\n'), /^warn Queued statements failed .*no such table: secret/m);
});

test('the write queue rejects malformed requests and reports when it is full', async () => {
  const writeQueue = { ...DEFAULT_WRITE_QUEUE, capacity: 1, timeoutMs: 60_000 };
  await using setup = await setUp({}, { writeQueue });
  setup.database.onData = () => Promise.resolve(replyOf(OK));
  const client = await setup.connect();
  const ask = async (body: string, parameters: string): Promise<string> => {
    client.write(post(body, '', `/db/execute?queue${parameters}`));
    return client.answer();
  };
  assert.match(await ask('[]', ''), /^HTTP\/1.1 400 [^]*no statements\n$/);
  assert.match(await ask('garbage', '&wait'), /^HTTP\/1.1 400 [^]*invalid JSON body\n$/);
  assert.match(await ask('["a"]', ''), /^HTTP\/1.1 200 /);
  assert.match(await ask('["b"]', '&timeout=1ms'), /^HTTP\/1.1 503 [^]*queue for writes is full/);
});

test('queued writes are flushed when the server stops', async () => {
  const writeQueue = { ...DEFAULT_WRITE_QUEUE, timeoutMs: 60_000 };
  const written: unknown[] = [];
  {
    await using setup = await setUp({}, { writeQueue });
    setup.database.onData = ({ request }) => {
      written.push(request.work.statements[0]?.sql);
      return Promise.resolve(replyOf(OK));
    };
    const client = await setup.connect();
    client.write(post('["a"]', '', '/db/execute?queue'));
    await client.answer();
    assert.deepEqual(written, []);
  }
  assert.deepEqual(written, ['a']);
});

test('a failed request does not discard the other requests of its transaction', async () => {
  const database = new FakeDatabase();
  const committed: string[] = [];
  database.onData = ({ request }) => {
    const texts = request.work.statements.map(({ sql }) => sql);
    const failed = texts.indexOf('b');
    if (failed >= 0) return Promise.resolve(replyOf(`${`${OK},`.repeat(failed)}{"error":"no"}`));
    committed.push(...texts);
    return Promise.resolve(replyOf(texts.map(() => OK).join()));
  };
  const queue = queueOf(database, { transaction: true, batchSize: 3 });
  const added = await Promise.all(
    ['a', 'b', 'c'].map((sql) => queue.add(plainStatement(sql), UNWAITED, new WaitingCaller())),
  );
  assert.deepEqual(await Promise.all(added.map(({ written }) => written)), [null, 'no', null]);
  assert.deepEqual(committed, ['a', 'c']);
  assert.equal(queue.status.errors, 1);
});

test('a full queue admits only as many waiting requests as fit', async () => {
  const database = new FakeDatabase();
  const queue = queueOf(database, { capacity: 1, batchSize: 1 });
  const lengths: number[] = [];
  database.onData = () => {
    lengths.push(queue.status.waiting);
    return Promise.resolve(replyOf(OK));
  };
  await Promise.all(
    ['a', 'b', 'c'].map((sql) => queue.add(plainStatement(sql), UNWAITED, new WaitingCaller())),
  );
  await queue.close(60_000);
  assert.deepEqual(lengths, [1, 1, 1]);
});

test('a full queue limits the size of waiting requests, and drops abandoned ones', async () => {
  const database = new FakeDatabase();
  const queue = queueOf(database, { capacity: 1 });
  await queue.add(plainStatement('a'), UNWAITED, new WaitingCaller());
  // The queue estimates this request at 15 MB. Waiting requests are limited to 64 MiB in total, so
  // four can wait and a fifth is rejected.
  const large = [{ sql: 'b', positional: ['x'.repeat(5_000_000)], named: [] }];
  const clients = Array.from({ length: 4 }, () => new WaitingCaller());
  const requests = [...clients, new WaitingCaller()].map((client) =>
    assert.rejects(queue.add(large, UNWAITED, client), { code: 'overloaded' }),
  );
  for (const client of clients) client.leave();
  const later = queue.add(large, UNWAITED, new WaitingCaller());
  await Promise.all([...requests, later, queue.close(60_000)]);
  assert.equal(database.calls.length, 2);
});

test('a queued transaction whose reply was lost is not reported as written', async () => {
  const database = new FakeDatabase();
  database.onData = () => Promise.reject(new QuorliteError('already-done', 'reply not kept'));
  const queue = queueOf(database, { transaction: true, batchSize: 1 });
  const { written } = await queue.add(plainStatement('a'), UNWAITED, new WaitingCaller());
  assert.equal(await written, 'reply not kept');
});

test('a queued request cannot end the transaction of other requests', async () => {
  const database = new FakeDatabase();
  const batches: string[][] = [];
  database.onData = ({ request: { work } }) => {
    batches.push(work.statements.map(({ sql }) => sql));
    return Promise.resolve(replyOf(work.statements.map(() => OK).join()));
  };
  const queue = queueOf(database, { transaction: true, batchSize: 4 });
  const added = await Promise.all(
    ['a', "b 'begin'", 'ROLLBACK', 'c'].map((sql) =>
      queue.add(plainStatement(sql), UNWAITED, new WaitingCaller()),
    ),
  );
  await Promise.all(added.map(({ written }) => written));
  assert.deepEqual(batches, [['a', "b 'begin'"], ['ROLLBACK'], ['c']]);
});

test('a queued statement whose result was lost is not reported as successful', async () => {
  const database = new FakeDatabase();
  database.onData = () => Promise.reject(new QuorliteError('already-done', 'reply not kept'));
  const queue = queueOf(database, { batchSize: 1 });
  const { written } = await queue.add(plainStatement('a'), UNWAITED, new WaitingCaller());
  assert.equal(await written, 'reply not kept');
});

test('a queued PRAGMA or temporary table does not affect other requests', async () => {
  const database = new FakeDatabase();
  const batches: string[][] = [];
  database.onData = ({ request: { work } }) => {
    batches.push(work.statements.map(({ sql }) => sql));
    return Promise.resolve(replyOf(work.statements.map(() => OK).join()));
  };
  const inserts = ['INSERT INTO t(temp) VALUES (1)', 'INSERT INTO t(temp) VALUES (2)'];
  const expected = [
    'CREATE TEMPORARY TABLE t(a)',
    'create table "temp".t(a)',
    'PRAGMA ignore_check_constraints = ON',
  ].flatMap((sql) => [[sql], inserts]);
  const queue = queueOf(database, {});
  for (const sql of expected.flat())
    await queue.add(plainStatement(sql), UNWAITED, new WaitingCaller());
  await queue.close(60_000);
  assert.deepEqual(batches, expected);
});

test('errorsIn() finds errors among successful and skipped statements', () => {
  const errors = (text: string): readonly (string | null)[] => errorsIn(Buffer.from(text));
  assert.deepEqual(errors('{"rows_affected":1},{}'), []);
  assert.deepEqual(errors('{},{"error":"no such table: t"},null'), [
    null,
    'no such table: t',
    null,
  ]);
});

test('a failed write is a loss only if its client has not waited for it', async () => {
  const problems = new WatchedProblems();
  const database = new FakeDatabase();
  database.onData = () => Promise.resolve(replyOf('{"error":"no such table: secret"}'));
  const queue = queueOf(database, { timeoutMs: 1 }, problems.logger);
  const lossAfter = async (wait: boolean): Promise<string> => {
    const { written } = await queue.add(
      plainStatement('a'),
      { ...UNWAITED, wait },
      new WaitingCaller(),
    );
    await written;
    return problems.of('queued-write-failed');
  };
  assert.equal(await lossAfter(true), '');
  assert.match(await lossAfter(false), /^(?!.*secret).*shop was acknowledged/);
});

test('the acknowledged writes that a shutdown discards are a loss', async () => {
  const problems = new WatchedProblems();
  const database = new FakeDatabase();
  database.onData = () => Promise.reject(new QuorliteError('no-leader', ''));
  const queue = queueOf(database, {}, problems.logger);
  for (const wait of [false, true, false])
    await queue.add(plainStatement('a'), { ...UNWAITED, wait }, new WaitingCaller());
  await queue.close(0);
  assert.match(problems.of('queued-write-discarded'), /2 acknowledged .* shop/);
});
