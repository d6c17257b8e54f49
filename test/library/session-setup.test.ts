// Tier: long

import assert from 'node:assert/strict';
import { test } from 'node:test';

import { LibraryCluster } from './nodes.ts';

test('a Hrana client sets the PRAGMAs of its session while there is no leader', async () => {
  await using cluster = await LibraryCluster.start(2);
  await cluster.node(0).execute('CREATE TABLE t (a)');
  await cluster.node(1).close();
  const run = async (...texts: string[]) => {
    const requests = [
      ...texts.map((sql) => ({ type: 'execute', stmt: { sql } })),
      { type: 'close' },
    ];
    const response = await fetch(`http://${cluster.urls[0]}/v3/pipeline?timeout=300ms`, {
      method: 'POST',
      headers: { 'x-quorlite-level': texts.length > 1 ? 'none' : 'linearizable' },
      body: JSON.stringify({ requests }),
    });
    return response.json();
  };
  assert.notEqual((await run('PRAGMA user_version = 1')).code, undefined);
  assert.equal((await run('PRAGMA foreign_keys = ON;')).results?.[0].type, 'ok');
  for (const name of ['foreign_keys', 'recursive_triggers', 'legacy_alter_table'])
    for (const value of ['0', '1']) {
      const { results } = await run(`pragma ${name}=${value}`, `PRAGMA ${name}`);
      assert.deepEqual(results[1].response.result.rows, [[{ type: 'integer', value }]], name);
    }
});
