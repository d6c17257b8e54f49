// Tier: long

import assert from 'node:assert/strict';
import { once } from 'node:events';
import { mkdtempDisposableSync } from 'node:fs';
import { connect } from 'node:http2';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { isDeepStrictEqual } from 'node:util';

import { findFreePorts } from '../../src/base/net/free-ports.ts';
import { CraqClient, startCoordinator, startNode } from '../../src/programs/key-value/index.ts';
import { until } from '../cluster/nodes.ts';

const LARGE = Buffer.alloc(2 ** 20, 'x');

for (const transport of ['grpc', 'websocket'] as const)
  test(`over ${transport}, nodes join at the head and in the middle`, async () => {
    using root = mkdtempDisposableSync(join(tmpdir(), 'quorlite-craq-'));
    await using stack = new AsyncDisposableStack();
    const [coordinator = '', a = '', b = '', c = ''] = (await findFreePorts(4)).map(
      (port) => `127.0.0.1:${port}`,
    );
    const optionsOf = (address: string) => ({
      address,
      transport,
      directory: join(root.path, address),
    });
    stack.adopt(await startCoordinator(optionsOf(coordinator)), (one) => one.close());
    const clientOf = (node: string): CraqClient =>
      stack.adopt(new CraqClient({ node, coordinator, timeoutMs: 60_000 }), (one) => one.close());
    for (const [address, position, order] of [
      [a, 9, [a]],
      [b, 1, [b, a]],
      [c, 2, [b, c, a]],
    ] as const) {
      const start = () => startNode({ ...optionsOf(address), coordinator, position });
      stack.adopt(await start(), (one) => one.close());
      const kv = clientOf(address);
      await until(`${address} at ${position}`, async () => {
        // A member that stalls is removed, and returns as the tail.
        const { order: now } = await kv.status();
        const isThere = now.indexOf(address) === order.indexOf(address);
        return (isDeepStrictEqual(now.toSorted(), order.map(String).toSorted()) && isThere) || null;
      });
      await kv.write(address, LARGE);
      assert.deepEqual((await kv.read(a)).value, LARGE);
    }
  });

test('replies that nobody reads are limited in bytes', async () => {
  using root = mkdtempDisposableSync(join(tmpdir(), 'quorlite-craq-'));
  await using stack = new AsyncDisposableStack();
  const [coordinator = '', node = ''] = (await findFreePorts(2)).map((port) => `127.0.0.1:${port}`);
  const first = await startCoordinator({ address: coordinator, directory: `${root.path}/c` });
  stack.defer(() => first.close());
  const second = await startNode({ address: node, coordinator, directory: `${root.path}/n` });
  stack.defer(() => second.close());
  const kv = stack.adopt(new CraqClient({ node, timeoutMs: 60_000 }), (one) => one.close());
  await kv.read('a');
  await kv.write('a', LARGE);
  const sessions = [1, 2].map(() =>
    connect(`http://${node}`, { settings: { initialWindowSize: 1 } }),
  );
  const statuses: unknown[] = [];
  for (let count = 0; count < 120 && !statuses.includes(400); count++) {
    const stream = sessions[count % 2]?.request({ ':method': 'POST', ':path': '/craq/1' });
    const sent = stream?.on('error', () => {}).end('{"kind":"read","key":"a"}') ?? assert.fail();
    statuses.push(((await once(sent, 'response'))[0] as Record<string, unknown>)[':status']);
  }
  // 128 MiB hold 95 values of 1 MiB in Base64.
  assert.equal(statuses.indexOf(400), 95);
  for (const session of sessions) session.destroy();
  assert.deepEqual((await kv.read('a')).value, LARGE);
});
