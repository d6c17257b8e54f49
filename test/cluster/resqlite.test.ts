/** Tests `quorlite resqlite` with real processes. The tests share a cluster and run in order. */

import assert from 'node:assert/strict';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { DatabaseSync } from 'node:sqlite';
import { after, before, test } from 'node:test';

import { status } from '@grpc/grpc-js';

import { findFreePorts } from '../../src/apps/cli/ports.ts';
import { ResqliteClient } from '../../src/apps/resqlite/client.ts';
import { ReflectionClient } from '../grpc/reflection-client.ts';
import { until } from './nodes.ts';
import { Program, runProgram } from './program.ts';

/** Statements per transaction. Setting it to 1 makes the test about 20 seconds slower. */
const GROUP = Number(process.env['QUORLITE_RESQLITE_GROUP'] ?? 10);

const root = mkdtempSync(join(tmpdir(), 'quorlite-resqlite-'));
const [added = '', ...initialNodes] = (await findFreePorts(4)).map((port) => `localhost:${port}`);
const nodes = new Map<string, Program>();
const client = new ResqliteClient(initialNodes);

before(async () => {
  await Promise.all(initialNodes.map(start));
  // The cluster survives the loss of its leader only after both other nodes have joined.
  await until(
    'all nodes to join',
    () => initialNodes.every((one) => /^(leader|follower)$/.test(roleOf(one) ?? '')) || null,
  );
});
after(async () => {
  client.close();
  for (const node of nodes.values()) await node[Symbol.asyncDispose]();
  rmSync(root, { recursive: true });
});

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

test('2,000 random statements leave equal files, while a node is killed and replaced', async () => {
  await client.send({
    command: `CREATE TABLE t (n, r DEFAULT (random()), b, at);
      INSERT INTO t (rowid, r) VALUES (9223372036854775807, NULL)`,
  });
  const insert = (n: number): string =>
    `INSERT INTO t (n, b, at)
      VALUES (${n}, randomblob(random() & 255), unixepoch('now', 'subsec'));`;
  const lines = Array.from(
    { length: 2000 },
    (_, n) =>
      `${n % GROUP === 0 ? 'BEGIN;' : ''}${insert(n)}${(n + 1) % GROUP === 0 ? 'END;' : ''}`,
  );
  await using batch = new Program(['resqlite', `-server=${initialNodes[0]}`, batchOf(lines)]);
  await until(
    'the first rows',
    async () => (await client.send({ query: 'SELECT 1 FROM t WHERE n = 300' })) || null,
  );
  const killed = await killLeader();
  await client.send({ command: `.remove ${killed}` });
  await start(added);
  await batch.prints(/Success/);

  await until('the new voter', () => roleOf(added) === 'follower' || null);
  await client.send({ command: 'SELECT 1' });
  // Each node must apply every command before it stops. Only the leader is certain to have done so
  // by now, so stop it first.
  for (const [at, address] of [...new Set([await findLeader(), ...nodes.keys()])].entries()) {
    const node = nodes.get(address) ?? assert.fail(address);
    node.signal('SIGTERM');
    assert.equal((await node.ended()).code, 0, node.stderr);
    // Wait for the newly added node to catch up. Only two of the three nodes are still running, so
    // this command cannot commit until both of them, including the new one, have the whole log.
    if (at === 0) await client.send({ command: 'SELECT 1' });
  }
  const files = [...nodes.keys()].map((address) =>
    readFileSync(join(root, address, 'main.db'), 'hex'),
  );
  assert.deepEqual(
    [files.length, new Set(files).size],
    [3, 1],
    files.map(({ length }) => length / 2).join(),
  );
  using db = new DatabaseSync(join(root, added, 'main.db'));
  const counts = db.prepare(`SELECT count(n), count(DISTINCT n), count(DISTINCT r),
    sum(abs(at - unixepoch()) < 600), sum(rowid > 1e6) FROM t WHERE n NOT NULL`);
  assert.deepEqual(Object.values(counts.get() ?? {}), [2000, 2000, 2000, 2000, 2000]);

  await Promise.all([...nodes.keys()].map(start));
  assert.equal(await client.send({ query: 'SELECT count(n) FROM t' }), '2000\n');
});

async function start(address: string): Promise<void> {
  const all = [...new Set([address, ...initialNodes])].join(',');
  const node = new Program(['resqlite', `-nodes=${all}`, `-data=${join(root, address)}`]);
  nodes.set(address, node);
  await node.prints(/Listening/);
}

function roleOf(address: string): string | undefined {
  return nodes
    .get(address)
    ?.stderr.match(/(?<="term":\d+,"role":")\w+/g)
    ?.at(-1);
}

function findLeader(): Promise<string> {
  return until('a leader', () => [...nodes.keys()].find((one) => roleOf(one) === 'leader') ?? null);
}

async function killLeader(): Promise<string> {
  const leader = await findLeader();
  await nodes.get(leader)?.[Symbol.asyncDispose]();
  nodes.delete(leader);
  return leader;
}

function batchOf(lines: readonly string[]): string {
  writeFileSync(join(root, 'batch.sql'), lines.join('\n'));
  return `-batch=${join(root, 'batch.sql')}`;
}
