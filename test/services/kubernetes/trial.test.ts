// Tier: service

import assert from 'node:assert/strict';
import { test } from 'node:test';

import { GITEA, POCKETBASE } from '../containers/images.ts';
import { ensureDriver } from './harness/driver.ts';
import { Kubernetes } from './harness/kubernetes.ts';
import { TRIAL_STEPS } from './trial/steps.ts';
import { KubernetesTrial } from './trial/trial.ts';
import { PodWorkload } from './trial/workload.ts';

/** The steps strike Gitea and PocketBase in turn. `STEPS=crash,restore` makes a short run. */
const STEPS = process.env.STEPS?.split(',') ?? [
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
];

test('Gitea and PocketBase lose no write, and no other pod is deleted', async (context) => {
  const known = Object.keys(TRIAL_STEPS);
  for (const step of STEPS) assert.ok(known.includes(step), `The steps are ${known.join()}`);
  await using kube = await Kubernetes.open();
  await ensureDriver(kube);
  using gitea = await PodWorkload.start(kube, {
    application: GITEA,
    kind: 'StatefulSet',
    actions: ['row', 'upload'],
    pace: { pauseMs: 1000, patienceMs: 3000 },
  });
  using pocketbase = await PodWorkload.start(kube, {
    application: POCKETBASE,
    kind: 'Deployment',
    actions: ['row', 'upload'],
    pace: { pauseMs: 300, patienceMs: 3000 },
  });
  const workloads = [gitea, pocketbase];
  const trial = new KubernetesTrial(kube, workloads);
  await trial.prepare();
  for (const [at, step] of STEPS.entries())
    await context.test(step, () => trial.step(step, workloads[at % workloads.length]));
  await trial.finish();
});
