/** Tests `quorlite resqlite` with real processes. The tests share a cluster and run in order. */

import assert from 'node:assert/strict';
import { test } from 'node:test';

import { status } from '@grpc/grpc-js';

import { ReflectionClient } from '../grpc/reflection-client.ts';
import { until } from './nodes.ts';
import { runProgram } from './program.ts';
import { batchOf, client, findLeader, killLeader, start } from './resqlite.suite.ts';

test("the session of ReSqlite's README works when the leader is killed in the middle", async () => {
  await client.send({
    command:
      'create table if not exists students(id integer primary key not null, name text); ' +
      'insert or replace into students(id, name) values(1, "John")',
  });
  const killed = await killLeader();
  assert.equal(await client.send({ query: 'select * from students' }), '1 | John\n');
  await start(killed);
  const batch = batchOf([
    "insert into students values (2, 'a;b');",
    'select x;',
    'delete from students;',
  ]);
  const typed = [
    'select 1; select *',
    'from students;',
    '.tables',
    'begin; delete from students;',
    'rollback;',
    "begin; insert into students values (3, 'Ann'); savepoint s; delete from students;",
    'rollback to s; commit; select count(*) from students;',
    'begin; delete from students;',
  ];
  const flags = [`-server=${killed}`, batch, '-interactive=true'];
  const { code, stdout } = await runProgram(['resqlite', ...flags], typed.join('\n'));
  assert.deepEqual(stdout.split('\n'), [
    'Have num SQL commands to process: 3',
    'Processing command 1 of 3',
    'no such column: x',
    'Stopped at command 2 of 3',
    'resqlite> 1',
    '     ...> 1 | John',
    '2 | a;b',
    'resqlite> sqlite3 .* syntax not supported.',
    'resqlite> resqlite> resqlite> resqlite> 3',
    'resqlite> resqlite> ',
    'not executed: the transaction has no COMMIT',
    '',
  ]);
  assert.equal(code, 1);
});

test('a generic gRPC client finds and calls the service on the port that peers share', async () => {
  const query = 'select name from students where id = 1';
  const [answer] = await until('an answer from the current leader', async () => {
    using generic = new ReflectionClient(await findLeader());
    const answers = await generic.call('proto_raft.Raft/ClientCommand', { query });
    return answers[0]?.['responseStatus'] === status.FAILED_PRECONDITION ? null : answers;
  });
  assert.equal(answer?.['queryResponse'], 'John\n');
  using generic = new ReflectionClient(await findLeader());
  for (const method of ['RequestVote', 'AppendEntries'])
    await assert.rejects(generic.call(`proto_raft.Raft/${method}`, { term: 99 }), {
      code: status.PERMISSION_DENIED,
    });
});
