// Tier: long

import assert from 'node:assert/strict';
import { test } from 'node:test';

import { connect } from '../../src/sdk/remote/index.ts';
import { runProgram } from '../cluster/program.ts';
import { LibraryCluster } from './nodes.ts';

test('every route rejects the removal of an unknown node, and accepts a repeated one', async () => {
  await using cluster = await LibraryCluster.start(3);
  const message = 'There is no member nope; the members are n1, n2, n3';
  for (const [at, address] of cluster.urls.entries()) {
    const url = `http://${address}`;
    await using remote = connect({ nodes: [url] });
    for (const db of [cluster.node(at), remote])
      await assert.rejects(db.cluster.remove('nope'), { code: 'invalid-request', message });
    const response = await fetch(`${url}/remove`, { method: 'DELETE', body: '{"id":"nope"}' });
    assert.deepEqual([response.status, await response.text()], [400, `${message}\n`]);
  }
  const [host = '', port = ''] = cluster.urls[0]?.split(':') ?? [];
  const shell = await runProgram(['shell', `http://${host}:${port}`, '--command', '.remove nope']);
  assert.equal(shell.code, 1);
  assert.match(shell.stderr, new RegExp(message));
  const rqlite = await runProgram(['rqlite', '-H', host, '-p', port], '.remove nope\n');
  assert.match(rqlite.stdout + rqlite.stderr, new RegExp(message));
  for (const at of [0, 0, 1]) await cluster.node(at).cluster.remove('n3');
});
