// Tier: long

import assert from 'node:assert/strict';
import { test } from 'node:test';

import { LibraryCluster } from './nodes.ts';

/** Each PRAGMA waits this long for a leader. The start of a worker thread must fit in it too. */
const TIMEOUT = '5s';

test('a Hrana client sets the PRAGMAs of its session while there is no leader', async () => {
  await using cluster = await LibraryCluster.start(2);
  await cluster.node(0).execute('CREATE TABLE t (a)');
  await cluster.node(1).close();
  const run = async (...texts: string[]) => {
    const requests = [
      ...texts.map((sql) => ({ type: 'execute', stmt: { sql } })),
      { type: 'close' },
    ];
    const response = await fetch(`http://${cluster.urls[0]}/v3/pipeline?timeout=${TIMEOUT}`, {
      method: 'POST',
      headers: { 'x-quorlite-level': texts.length > 1 ? 'none' : 'linearizable' },
      body: JSON.stringify({ requests }),
    });
    return response.json();
  };
  const setAndRead = async (name: string, value: string) => {
    const answer = await run(`pragma ${name}=${value}`, `PRAGMA ${name}`);
    const rows = answer.results?.[1].response?.result.rows;
    assert.deepEqual(rows, [[{ type: 'integer', value }]], `${name}: ${JSON.stringify(answer)}`);
  };
  assert.notEqual((await run('PRAGMA user_version = 1')).code, undefined);
  assert.equal((await run('PRAGMA foreign_keys = ON;')).results?.[0].type, 'ok');
  const names = ['foreign_keys', 'recursive_triggers', 'legacy_alter_table'];
  await Promise.all(names.flatMap((name) => [setAndRead(name, '0'), setAndRead(name, '1')]));
});
