// Tier: long

import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { DatabaseSync } from 'node:sqlite';
import { test } from 'node:test';

import { until } from './nodes.ts';
import { Program } from './program.ts';
import {
  added,
  batchOf,
  client,
  findLeader,
  initialNodes,
  killLeader,
  nodes,
  roleOf,
  root,
  start,
} from './resqlite.suite.ts';

/** Statements per transaction. Setting it to 1 makes the test about 20 seconds slower. */
const GROUP = Number(process.env['QUORLITE_RESQLITE_GROUP'] ?? 10);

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
