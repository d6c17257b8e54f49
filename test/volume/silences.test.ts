// Tier: long

import assert from 'node:assert/strict';
import { setTimeout as delay } from 'node:timers/promises';

import { DEFAULT_LIMITS } from '../../src/replication/peer/limits.ts';
import { Proxy } from '../../src/replication/peer/proxy.suite.ts';
import { Machines } from '../cluster/run/machines.ts';
import { createVolumes, untilReady, volumeCommand } from './attached-machines.ts';
import { IDLE, processTests, sh } from './volume-test.ts';

const test = processTests(import.meta.filename);

const ELECTION_MS = 6000;

test('a holder keeps its volume through a pause and a reset', async () => {
  await using cleanup = new AsyncDisposableStack();
  const links: Proxy[] = [];
  await using machines = await Machines.make(2, async (port) => {
    const proxy = cleanup.use(new Proxy(`127.0.0.1:${port}`));
    await proxy.start();
    links.push(proxy);
    return Number(proxy.address.split(':')[1]);
  });
  const nodes = [0, 1].map((at) =>
    machines.start(at, [`--election-timeout=${ELECTION_MS}ms`], null),
  );
  await createVolumes(machines, ['v0', 'v1']);
  // A leader that has just started spares all holders.
  const settled = delay(2 * ELECTION_MS);
  for (const at of nodes.keys()) {
    await untilReady(machines, at);
    const holder = volumeCommand(machines, at, ['mount', `v${at}`, 'data', '--', ...IDLE]);
    await cleanup.use(holder).prints(/started/);
  }
  const write = async (word: string): Promise<string[]> => {
    const script = `mountpoint -q data; echo ${word} >> data/f; sync data/f; echo $(cat data/f)`;
    return await Promise.all([0, 1].map((at) => sh(machines.path(at), script)));
  };
  await settled;

  for (const node of nodes) {
    node.signal('SIGSTOP');
    await delay(DEFAULT_LIMITS.silenceMsMax + 2500);
    node.signal('SIGCONT');
    await write('pause');
  }

  // New connections fail for a second.
  for (const link of links) link.change = () => Buffer.alloc(0);
  for (const link of links) reset(link);
  await delay(1000);
  for (const link of links) link.change = (chunk) => chunk;
  for (const link of links) reset(link);
  assert.deepEqual(await write('reset'), ['pause pause reset', 'pause pause reset']);
});

function reset(link: Proxy): void {
  for (let nth = 0; nth < link.connections; nth++) link.cut(nth);
}
