// Tier: long

import assert from 'node:assert/strict';
import { existsSync } from 'node:fs';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';

import { findFreePorts } from '../../src/base/net/free-ports.ts';
import { FakeConsul } from '../../src/cluster/discovery/fake-consul.suite.ts';
import { until } from '../cluster/nodes.ts';
import { Program, runProgram } from '../cluster/program.ts';

/** Returns the flags for a node that uses free ports and discovers peers through Consul. */
function flagsFor({ address }: FakeConsul): readonly string[] {
  const addresses = ['--http', '127.0.0.1:0', '--peer', '127.0.0.1:0'];
  const config = JSON.stringify({ address });
  return [...addresses, '--discovery', 'consul-kv', '--discovery-config', config];
}

test('serve registers the leader in Consul, and /status shows the registration', async () => {
  const folder = await mkdtemp(join(tmpdir(), 'quorlite-discovery-'));
  await using _ = { [Symbol.asyncDispose]: () => rm(folder, { recursive: true }) };
  await using consul = new FakeConsul();
  await consul.start();
  await using program = new Program(['serve', '--data', folder, ...flagsFor(consul)]);
  const [, url] = await program.prints(/serves (http:\S+)/);
  const { api_addr: registered } = await until('a report', () => {
    const value = consul.get('quorlite/leader');
    return value === undefined ? null : (JSON.parse(value) as Record<string, string>);
  });
  assert.equal(registered, url);
  // Poll, because the node updates /status only after Consul has confirmed the registration.
  await until('the registration in /status', async () => {
    const status = await fetch(`${url}/status?key=disco.leader.api_addr`);
    return (await status.text()).trim() === JSON.stringify(url) || null;
  });
});

/** Waits until every node lists all the nodes as members. */
async function waitForCluster(programs: readonly Program[]): Promise<void> {
  for (const program of programs) {
    const [, url] = await program.prints(/serves (http:\S+)/);
    await until('all nodes to be members', async () => {
      const response = await fetch(`${url}/nodes`);
      if (!response.ok) return null;
      const members = (await response.json()) as object;
      return Object.keys(members).length === programs.length ? true : null;
    }).catch((cause: unknown) => {
      throw new Error(programs.map(({ stdout, stderr }) => stdout + stderr).join('\n'), { cause });
    });
  }
}

test('nodes that start with the same Consul settings form one cluster', async () => {
  const folder = await mkdtemp(join(tmpdir(), 'quorlite-discovery-'));
  await using _ = { [Symbol.asyncDispose]: () => rm(folder, { recursive: true }) };
  await using consul = new FakeConsul();
  await consul.start();
  await using programs = new AsyncDisposableStack();
  const started = ['a', 'b', 'c'].map((id) => {
    const data = join(folder, id);
    return programs.use(new Program(['serve', '--id', id, '--data', data, ...flagsFor(consul)]));
  });
  await waitForCluster(started);
});

test('nodes discovered through DNS bootstrap a cluster together', async () => {
  const folder = await mkdtemp(join(tmpdir(), 'quorlite-discovery-'));
  await using _ = { [Symbol.asyncDispose]: () => rm(folder, { recursive: true }) };
  await using programs = new AsyncDisposableStack();
  const peers = (await findFreePorts(3)).map((port) => `127.0.0.1:${port}`);
  process.env['RQLITE_DISCO_DNS_HOSTS'] = peers.join(',');
  try {
    const started = peers.map((peer, at) => {
      const node = ['--id', `n${at}`, '--data', join(folder, `n${at}`), '--peer', peer];
      const cluster = ['--discovery', 'dns', '--bootstrap-expect', '3', '--http', '127.0.0.1:0'];
      return programs.use(new Program(['serve', ...node, ...cluster]));
    });
    await waitForCluster(started);
  } finally {
    delete process.env['RQLITE_DISCO_DNS_HOSTS'];
  }
});

test('serve fails to start when the discovery configuration is invalid', async () => {
  const folder = await mkdtemp(join(tmpdir(), 'quorlite-discovery-'));
  await using _ = { [Symbol.asyncDispose]: () => rm(folder, { recursive: true }) };
  const data = join(folder, 'data');
  const config = '{"endpoint": "etcd:2379"}';
  const flags = ['--discovery', 'etcd-kv', '--discovery-config', config];
  const { code, stderr } = await runProgram(['serve', '--data', data, ...flags]);
  assert.equal(code, 1);
  assert.match(
    stderr,
    /endpoint: there is no such field; valid fields are endpoints, username, password/,
  );
  assert.equal(existsSync(data), false);
});

test('nodes that each know one peer form a cluster through gossip', async () => {
  const folder = await mkdtemp(join(tmpdir(), 'quorlite-discovery-'));
  await using _ = { [Symbol.asyncDispose]: () => rm(folder, { recursive: true }) };
  await using programs = new AsyncDisposableStack();
  const peers = (await findFreePorts(4)).map((port) => `127.0.0.1:${port}`);
  const start = (at: number): Program => {
    const config = JSON.stringify({ seeds: [peers[Math.max(0, at - 1)]] });
    const flags = `--http 127.0.0.1:0 --peer ${peers[at]} --bootstrap-expect 3 --discovery gossip`;
    return programs.use(
      new Program([
        'serve',
        '--data',
        join(folder, String(at)),
        ...flags.split(' '),
        '--discovery-config',
        config,
      ]),
    );
  };
  const founders = [0, 1, 2].map(start);
  await waitForCluster(founders);
  await waitForCluster([...founders, start(3)]);
});
