import assert from 'node:assert/strict';
import { once } from 'node:events';
import fs from 'node:fs';
import { createServer } from 'node:net';
import { test } from 'node:test';

import { SYSTEM_CLOCK } from '../../base/system/system.ts';
import { CommandTargets } from './command-targets.ts';

const TO_LOST_PEER = '  0: 0100000A:9000 0200000A:0FA2 02 0\n';
const TO_CONTAINER = '  1: 010011AC:9001 020011AC:1F40 02 0\n';

/** Checks a port, while `tableAt` gives the machine's sockets. Returns how often they were read. */
async function countLooks(t, tableAt: (look: number) => string): Promise<number> {
  await using server = createServer((socket) => socket.on('error', () => {}).resume());
  await once(server.listen(0, '127.0.0.1'), 'listening');
  let looks = 0;
  t.mock.method(fs, 'existsSync', (path) => path === '/proc/net/tcp');
  t.mock.method(fs.promises, 'readFile', async () => tableAt(looks++));
  const order = { proxy: [], health: `tcp://127.0.0.1:${server.address().port}` };
  await new CommandTargets(SYSTEM_CLOCK, order).healthCheck.probe(t.signal);
  return looks;
}

test('a port is not ready while its forwarder connects to the container', async (t) => {
  assert.equal(await countLooks(t, (look) => (look === 1 || look === 2 ? TO_CONTAINER : '')), 5);
});

test('the attempts to reach a lost machine do not delay a port', async (t) => {
  assert.equal(await countLooks(t, () => TO_LOST_PEER), 3);
});
