// Tier: long

import assert from 'node:assert/strict';
import { mkdirSync } from 'node:fs';
import { test } from 'node:test';

import { findFreePorts } from '../../src/base/net/free-ports.ts';
import { silentLogger } from '../../src/base/pure/logger.ts';
import { resolveOptions } from '../../src/cli/options/table.ts';
import { runAndListen } from '../../src/cli/run.suite.ts';
import { serveOptions } from '../../src/cli/serve/options.ts';
import { settingsOf } from '../../src/cli/serve/serve.ts';
import { resolveLocally } from '../../src/cli/volume/mount/link.ts';
import { assembleNode } from '../../src/node/assemble.ts';
import { startMounts } from '../../src/node/mount-service.ts';
import type { StoredClaim } from '../../src/sqlite/request/database-settings.ts';
import { until } from '../cluster/nodes.ts';
import { Machines } from '../cluster/run/machines.ts';

const CLAIM: StoredClaim = {
  namespace: 'shop',
  name: 'data',
  uid: '71af09c2',
  storageClass: 'quorlite',
  accessModes: ['ReadWriteOnce'],
  reclaimPolicy: 'Delete',
  createdAt: '2026-01-01T00:00:00Z',
  persistentVolume: 'pvc-71af09c2',
  capacityBytes: 2 ** 30,
  isReadOnly: false,
  mountOptions: [],
  isEphemeral: false,
  annotated: ['cache'],
  state: 'used',
};

/** Starts a node in this process, where the test can act as the driver for Kubernetes. */
async function startNode(home: string, given: Readonly<Record<string, string>> = {}) {
  const [http, peer] = (await findFreePorts(2)).map((port) => `127.0.0.1:${port}`);
  const flags = { data: `${home}/data`, http, peer, ...given };
  const options = resolveOptions(serveOptions, { flags, env: {}, envPrefix: 'NONE_', file: null });
  const settings = settingsOf(options, silentLogger);
  const node = await assembleNode(settings);
  const mounts = await startMounts(node, settings, new AbortController().signal);
  const { management, attachments } = (await node.application.share()).volumes;
  await until('a ready node', async () => (await fetch(`${node.httpUrl}/readyz`)).ok || null);
  return {
    management,
    attachments,
    create: (volume: string, claim: StoredClaim) =>
      management.create({ volume, settings: { claim }, source: null }),
    async post(action: string, fields: object): Promise<string> {
      const request = {
        method: 'POST',
        headers: { 'content-type': 'application/json' },
        body: JSON.stringify(fields),
      };
      const response = await fetch(`${node.httpUrl}/volumes/${action}`, request);
      return `${response.status} ${await response.text()}`;
    },
    /** Runs `quorlite`, and checks its exit code and output, as `0: text`. */
    async says(words: string, expected: RegExp): Promise<void> {
      const { code, stdout, stderr } = await runAndListen([...words.split(' '), `--url=${http}`]);
      assert.match(`${code}: ${stdout}${stderr}`, expected);
    },
    async [Symbol.asyncDispose](): Promise<void> {
      await mounts[Symbol.asyncDispose]();
      await node.stop();
    },
  };
}

test('a claim names its volume after a restore, a drop and the loss of the cluster', async () => {
  await using machines = await Machines.make(1);
  const home = machines.path(0);
  const archive = `file://${home}/archive`;
  mkdirSync(`${home}/archive`);
  {
    await using node = await startNode(home, { archive });
    await node.create('first', CLAIM);
    await node.says('volume fork shop/data copy', /^0: Created the volume copy from first/);
    const at = new Date().toISOString();
    await node.says('volume list', /^0: VOLUME +CLAIM .*\ncopy +- .*\nfirst +shop\/data +attach/);
    await node.says(`volume restore shop/data first --at ${at}`, /^0: Restored the volume first /);
    await node.management.drop('first', false);
    await node.says('volume undrop shop/data', /^0: Brought back the volume first/);
    await node.says('volume status shop/data', /^0: .* first.*\n\nClaim: +shop\/data\n/);
    await node.says('status', /\nClaims: +shop\/data \(unmounted\)\n/);
    await node.says('volume ls shop/data /', /^0: $/);
  }
  await using node = await startNode(home, { restoreFrom: archive, data: `${home}/new` });
  assert.deepEqual((await node.management.find('first'))?.claim, CLAIM);
  await node.says(`volume export shop/data ${home}/out --from ${archive}`, /^0: .*volume first /);
  const resolve = (name: string) => resolveLocally(`${home}/new`, name);
  assert.equal(await resolve('shop/data'), 'first');
  await assert.rejects(resolve('blog/data'), /no volume has it.*: shop\/data$/);
  await node.create('second', CLAIM);
  await assert.rejects(resolve('shop/data'), /Name one: first \(.*\), second \(/);
});

test("clients cannot change a claim's volume behind Kubernetes' back", async () => {
  await using machines = await Machines.make(1);
  await using node = await startNode(machines.path(0));
  const volume = 'first';
  await node.create(volume, CLAIM);
  await node.says('volume drop shop/data --force', /^[12]: .*kubectl -n shop delete pvc data/);
  assert.match(await node.post('set', { volume, maxBytes: 0 }), /^400 .*request for storage/);
  assert.match(await node.post('set', { volume, mode: 'run' }), /^400 .*volume fork/);
  assert.match(await node.post('set', { volume, cache: ['a'] }), /^400 .*annotation/);
  assert.match(await node.post('set', { volume, claim: CLAIM }), /^400 .*only be null/);
  assert.match(await node.post('create', { volume: 'b', claim: CLAIM }), /^400 .*no field/);
  assert.match(await node.post('set', { volume, exclude: ['a'] }), /^200 /);
  await node.management.set(volume, { claim: { ...CLAIM, state: 'released' } });
  assert.match(await node.post('drop', { volume }), /^400 .*kubectl delete pv pvc-71af09c2/);
  await node.says('volume set shop/data --forget-claim', /^0: /);
  assert.match(await node.post('drop', { volume }), /^200 /);
});

test("the drop of a claim's volume has an undo once anything has held it", async () => {
  await using machines = await Machines.make(1);
  await using node = await startNode(machines.path(0));
  await node.create('first', { ...CLAIM, state: 'unused' });
  assert.equal((await node.management.find('first'))?.claim?.state, 'unused');
  const { signal } = new AbortController();
  await (await node.attachments.attach('first', { signal, onNotice: () => {} })).release();
  assert.notEqual((await node.management.drop('first', false)).id, null);
});

test("a claim cannot clone an earlier volume that had its source's name", async () => {
  await using machines = await Machines.make(1);
  await using node = await startNode(machines.path(0));
  await node.create('first', { ...CLAIM, namespace: 'other' });
  await node.says('volume fork first copy', /^0: /);
  const moment = { kind: 'time', at: new Date().toISOString() } as const;
  const fork = (copy: string, claim: StoredClaim | null) =>
    node.management.fork({ volume: 'first', copy, moment, settings: { claim } });
  await fork('own', { ...CLAIM, namespace: 'other', name: 'clone' });
  await node.management.drop('first', false);
  await node.create('first', CLAIM);
  await assert.rejects(fork('clone', { ...CLAIM, name: 'clone' }), /another volume had the name/);
  await fork('operator', null);
});
