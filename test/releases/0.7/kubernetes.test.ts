// Tier: long

import assert from 'node:assert/strict';
import { readFileSync, rmSync } from 'node:fs';

import { processTests, sh } from '../../volume/volume-test.ts';
import { describeExport, describeVolume, volumeCommand } from '../0.6/nodes.ts';
import type { Site } from '../site.ts';
import { MACHINE_IP, OneMachineKubernetes } from './kubernetes.ts';
import type { KeptClaims } from './make.ts';
import { listSettings, restore, writesOf } from './setup.ts';

const test = processTests(import.meta.filename, 'sqlite3 -version; getfattr --version');

const KEPT = 'cluster/quorlite.yaml';
const UPDATED = 'cluster/update-1/quorlite.yaml';

test('the manifest of release 0.7 starts a pod, which serves its claims', async () => {
  await using stack = new AsyncDisposableStack();
  const [site, kept] = await restore<KeptClaims>(stack, 'kubernetes');
  await updateManifest(site, '--renew');
  // Kubernetes refuses a manifest that changes the selector.
  assert.equal(selectorOf(site, UPDATED), selectorOf(site, KEPT));
  const kubernetes = await OneMachineKubernetes.start(stack, site);
  for (const claim of kept.claims) kubernetes.objects.create('PersistentVolumeClaim', claim);
  for (const one of kept.persistentVolumes) kubernetes.objects.create('PersistentVolume', one);
  await kubernetes.startPod(KEPT, UPDATED);
  assert.partialDeepStrictEqual(await listSettings(site), kept.settings);
  await assertWhole(site, kubernetes, kept);

  await kubernetes.growClaim('data', '3Gi');
  await kubernetes.unmount('clone');
  await kubernetes.deleteClaim('clone');
  assert.match((await site.run(['volume', 'list', '--dropped'])).stdout, /shop\/clone/);
  await volumeCommand(site, 'undrop shop/dropped');
  kubernetes.createClaim('dropped');
  assert.deepEqual(await describeVolume(await kubernetes.mount('dropped')), kept.entries.dropped);
});

test('the folder and the archive of release 0.7 bring claims to a new Kubernetes', async () => {
  await using stack = new AsyncDisposableStack();
  const [site, kept] = await restore<KeptClaims>(stack, 'kubernetes');
  rmSync(site.path('disk'), { recursive: true });
  await updateManifest(site, '--restore', MACHINE_IP);
  const kubernetes = await OneMachineKubernetes.start(stack, site);
  kubernetes.createClaim('data');
  kubernetes.createClaim('clone');
  await kubernetes.startPod(UPDATED);
  await assertWhole(site, kubernetes, kept);
});

/** Runs `init` at the real time, by which TLS judges the new certificate. */
async function updateManifest(site: Site, ...flags: readonly string[]): Promise<void> {
  const keptMs = site.nowMs();
  site.setClock(Date.now());
  await site.run(['init', '--dir', 'cluster', ...flags]);
  site.setClock(keptMs);
}

function selectorOf(site: Site, manifest: string): string {
  const match = /^ {2}selector:\n(?: {4}.*\n)+/m.exec(readFileSync(site.path(manifest), 'utf8'));
  assert.ok(match, `${manifest} has no selector`);
  return match[0];
}

/** Asserts that the claims have their files and take writes, and that the retained one is there. */
async function assertWhole(
  site: Site,
  kubernetes: OneMachineKubernetes,
  { entries }: KeptClaims,
): Promise<void> {
  for (const claim of ['data', 'clone'] as const) {
    const folder = await kubernetes.mount(claim);
    assert.deepEqual(await describeVolume(folder), entries[claim]);
    await sh(folder, writesOf('upgraded'));
  }
  assert.deepEqual(await describeExport(site, 'shop/retained'), entries.retained);
}
