// Tier: service

import assert from 'node:assert/strict';
import { test } from 'node:test';

import { GITEA, POCKETBASE } from '../containers/images.ts';
import { faultsToRun } from '../faults.ts';
import { ensureDriver, quorlite } from './harness/driver.ts';
import { Kubernetes } from './harness/kubernetes.ts';
import { TRIAL_STEPS } from './trial/steps.ts';
import { KubernetesTrial } from './trial/trial.ts';
import { PodWorkload } from './trial/workload.ts';

/** The steps strike Gitea and PocketBase in turn. `STEPS=crash,restore` makes a short run. */
const STEPS =
  process.env.STEPS?.split(',') ??
  faultsToRun([
    'kill',
    'restore',
    'reboot',
    'rollout',
    'drain',
    'api',
    'crash-leader',
    'cut',
    'crash',
    'crash-without-api',
    'cut-leader',
    'crash',
    'crash-leader',
  ]);

const CLASSES = [
  { durability: 'strict', storageClass: 'quorlite' },
  { durability: 'fsync', storageClass: 'quorlite-fsync' },
] as const;

for (const { durability, storageClass } of CLASSES)
  test(`with ${durability}, no promised write is lost, and no other pod is deleted`, async (t) => {
    const known = Object.keys(TRIAL_STEPS);
    for (const step of STEPS) assert.ok(known.includes(step), `The steps are ${known.join()}`);
    await using kube = await Kubernetes.open();
    await ensureDriver(kube);
    using gitea = await PodWorkload.start(kube, {
      application: GITEA,
      kind: 'StatefulSet',
      storageClass,
      actions: ['row', 'upload'],
      pace: { pauseMs: 1000, patienceMs: 3000 },
    });
    using pocketbase = await PodWorkload.start(kube, {
      application: POCKETBASE,
      kind: 'Deployment',
      storageClass,
      actions: ['row', 'upload'],
      pace: { pauseMs: 300, patienceMs: 3000 },
    });
    const workloads = [gitea, pocketbase];
    for (const { claim } of workloads) {
      const name = `${kube.namespace}/${claim}`;
      const { volumes } = JSON.parse(await quorlite(kube, 'volume', 'status', name, '--json'));
      assert.equal(volumes[0].mount.durability, durability);
    }
    const trial = new KubernetesTrial(kube, workloads, durability);
    await trial.prepare();
    for (const [at, step] of STEPS.entries())
      await t.test(step, () => trial.step(step, workloads[at % workloads.length]));
    await trial.finish();
  });
