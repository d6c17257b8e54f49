import assert from 'node:assert/strict';
import { once } from 'node:events';
import { connect } from 'node:net';
import { test } from 'node:test';

import { probeHealth } from '../../../src/application/launch/health-probe.ts';
import { findFreePorts } from '../../../src/base/net/free-ports.ts';
import { listenForBalancers } from '../../../src/server/admin/active-listener.ts';

test('listenForBalancers() answers only /active, also beside silent connections', async () => {
  const [port = 0] = await findFreePorts(1);
  const address = `127.0.0.1:${port}`;
  const probe = (url: string): Promise<void> =>
    probeHealth(new URL(url), new AbortController().signal, { proxied: [], user: null });
  await assert.rejects(probe(`tcp://${address}`), /ECONNREFUSED/);
  let isActive = false;
  using _listener = await listenForBalancers(address, () => isActive);
  await assert.rejects(
    listenForBalancers(address, () => true),
    /another process uses this port/,
  );
  await probe(`tcp://${address}`);
  await assert.rejects(probe(`http://${address}/active`), /status 503/);
  isActive = true;
  for (let count = 0; count < 100; count++)
    await once(
      connect(port, '127.0.0.1')
        .on('error', () => {})
        .resume(),
      'connect',
    );
  await probe(`http://${address}/active?from=balancer`);
  await assert.rejects(probe(`http://${address}/status`), /status 404/);
});
