import assert from 'node:assert/strict';
import { Socket } from 'node:net';
import { test } from 'node:test';

import { NodeLink } from './node-link.ts';

test('greeting() refuses a node of release 0.5, and names the remedy', async () => {
  const socket = new Socket();
  using node = new NodeLink(socket);
  const access = { kind: 'machine', paths: ['/data'] };
  const greeting = { protocol: 1, kind: 'active', access, runsEverywhere: false };
  socket.push(`${JSON.stringify(greeting)}\n`);
  await assert.rejects(node.greeting(), /another version of quorlite.* restart the node/);
});
