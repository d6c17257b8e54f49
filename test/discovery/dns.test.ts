// Tier: long

import assert from 'node:assert/strict';
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

import { parseDiscovery } from '../../src/cluster/discovery/parse.ts';
import { isolatedTest, run } from '../fault/isolated.ts';
import { DnsServer, serviceRecord } from './dns-server.ts';

/** The fully qualified name of a Kubernetes headless service. */
const SERVICE = 'quorlite.shop.svc.cluster.local';
/** The content of resolv.conf in a Kubernetes pod. */
const RESOLVER = `search shop.svc.cluster.local svc.cluster.local
nameserver 127.0.0.1
options ndots:5
`;

isolatedTest({
  file: import.meta.filename,
  name: 'nodes find each other by the short name of a service in Kubernetes',
  own: 'network',
  needs: 'ip link set lo up; mount --bind /dev/null /etc/resolv.conf',
  scenario: async () => {
    run('ip', 'link', 'set', 'lo', 'up');
    const folder = await mkdtemp(join(tmpdir(), 'quorlite-dns-'));
    await using _ = { [Symbol.asyncDispose]: () => rm(folder, { recursive: true }) };
    const file = join(folder, 'resolv.conf');
    await writeFile(file, RESOLVER);
    run('mount', '--bind', file, '/etc/resolv.conf');
    await using server = new DnsServer();
    await server.start(53);

    const { signal } = new AbortController();
    const settings = { self: `quorlite-0.${SERVICE}:4002`, environment: {} };
    const options = { key: 'quorlite', config: null };
    const hosts = parseDiscovery({ mode: 'dns', ...options }, settings);
    const services = parseDiscovery({ mode: 'dns-srv', ...options }, settings);
    const none = { addresses: [], hasSelf: false };
    assert.deepEqual(await hosts.find(signal), none);
    assert.deepEqual(await services.find(signal), none);

    server.records = [
      { type: 'A', name: SERVICE, data: '10.0.0.2' },
      { type: 'A', name: SERVICE, data: '10.0.0.1' },
      { type: 'AAAA', name: SERVICE, data: 'fd00::1' },
      { type: 'A', name: `quorlite-0.${SERVICE}`, data: '10.0.0.1' },
      serviceRecord(`_quorlite._tcp.${SERVICE}`, `quorlite-0.${SERVICE}`, 4004),
      // A record for a pod that no longer exists.
      serviceRecord(`_quorlite._tcp.${SERVICE}`, `quorlite-1.${SERVICE}`, 4004),
    ];
    const addresses = ['10.0.0.1:4002', '10.0.0.2:4002'];
    assert.deepEqual(await hosts.find(signal), { addresses, hasSelf: true });
    // The SRV record's port differs from this node's, so `hasSelf` is false.
    const other = { addresses: ['10.0.0.1:4004'], hasSelf: false };
    assert.deepEqual(await services.find(signal), other);
    server.records = [{ type: 'AAAA', name: SERVICE, data: 'fd00::1' }];
    const newer = { addresses: ['[fd00::1]:4002'], hasSelf: false };
    assert.deepEqual(await hosts.find(signal), newer);
  },
});
