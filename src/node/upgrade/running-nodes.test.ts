import assert from 'node:assert/strict';
import { once } from 'node:events';
import { type AddressInfo, createServer } from 'node:net';
import { test, type TestContext } from 'node:test';

import { encodePreamble } from '../../replication/peer/handshake.ts';
import { EMPTY_CONFIG } from '../../replication/raft/config-codec.ts';
import { type Config, PLAIN_ROLE } from '../../replication/raft/config.ts';
import { refuseWhileMajorityRuns } from './running-nodes.ts';

/** Returns voters n1, n2, … that answer with these protocol versions. Null only hangs up. */
async function clusterOf(context: TestContext, versions: (number | null)[]): Promise<Config> {
  const members = await Promise.all(
    versions.map(async (version, at) => {
      const preamble = { channel: 'control', secret: true, nonce: new Uint8Array(16) } as const;
      const answer = version === null ? '' : encodePreamble({ ...preamble, version });
      const server = createServer((socket) => socket.once('data', () => socket.end(answer)));
      await once(server.listen(0, '127.0.0.1'), 'listening');
      context.after(() => server.close());
      const peerAddress = `127.0.0.1:${(server.address() as AddressInfo).port}`;
      return { id: `n${at + 1}`, incarnation: '', peerAddress, clientAddress: '', ...PLAIN_ROLE };
    }),
  );
  return { ...EMPTY_CONFIG, voters: members.map(({ id }) => id), members };
}

test('refuseWhileMajorityRuns() names the nodes that still run release 0.1', async (context) => {
  const config = await clusterOf(context, [null, 1, 1]);
  await assert.rejects(refuseWhileMajorityRuns(config, 'n1', 60_000), {
    code: 'wrong-version',
    message: /still runs release 0\.1 on n2, n3\. Stop all nodes/,
  });
});

test('refuseWhileMajorityRuns() accepts a minority that runs release 0.1', async (context) => {
  for (const other of [2, null]) {
    const config = await clusterOf(context, [null, 1, other]);
    await assert.doesNotReject(refuseWhileMajorityRuns(config, 'n1', 60_000));
  }
});
