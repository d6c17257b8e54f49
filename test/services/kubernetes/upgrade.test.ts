// Tier: service

// Takes a cluster of release 0.7 through docs/reference/kubernetes-manifest.md, to the chart.

import assert from 'node:assert/strict';
import { test } from 'node:test';

import { checkout } from '../../../scripts/release/checkout.ts';
import { ROOT } from '../../../scripts/root.ts';
import { must } from '../../../src/base/pure/assert.ts';
import { NAMESPACE } from '../../../src/cli/init/kubernetes/daemon-set.ts';
import { EXCLUDED_LABEL } from '../../../src/volume/kubernetes/names.ts';
import { RELEASES } from '../../releases/releases.ts';
import { POCKETBASE } from '../containers/images.ts';
import { DAEMON_SET, driverReady } from './harness/driver.ts';
import { MANIFEST_PAGES } from './harness/guide-reader.ts';
import {
  type GuideStory,
  healthy,
  loseDisks,
  openStory,
  readdress,
  runSteps,
  served,
  setUpPocketBase,
} from './harness/guide-story.ts';
import { Kubernetes } from './harness/kubernetes.ts';
import { imageOfCommit } from './harness/release-image.ts';
import { SteadyLoad } from './trial/load.ts';

const { commit: COMMIT } = must(
  RELEASES.find(({ version }) => version === '0.7'),
  () => 'No release 0.7',
);

/** The test cluster admits the pods of 0.7 only with a quota of the operator's. */
const OWN_QUOTA = `apiVersion: v1
kind: ResourceQuota
metadata: { name: own, namespace: ${NAMESPACE} }
spec:
  hard: { pods: 10 }
  scopeSelector:
    matchExpressions: [{ scopeName: PriorityClass, operator: In, values: [system-node-critical] }]`;

const PACE = { pauseMs: 500, patienceMs: 3000 };

test('a cluster of 0.7 upgrades under load, and moves to the chart with its claims', async () => {
  await using kube = await Kubernetes.open();
  const story = await openStory(kube, MANIFEST_PAGES);
  await runSteps(story, [install, upgrade, changeAddress, move, loseDisks]);
});

async function install(story: GuideStory): Promise<void> {
  const { kube, guide } = story;
  await kube.control('import', await imageOfCommit(COMMIT));
  guide.checkout = await checkout(COMMIT);
  await guide.sh(`kubectl create namespace ${NAMESPACE}; kubectl create -f - <<< '${OWN_QUOTA}'`);
  // Release 0.7 needs no label.
  await guide.run('init --kubernetes', { 'kubectl label': '# kubectl label' });
  await setUpPocketBase(story);
  await guide.sh(`kubectl -n ${NAMESPACE} delete quota own`);
  guide.checkout = ROOT;
  assert.match(await kube.kubectl('exec', ...DAEMON_SET, '--', 'quorlite', '--version'), /0\.7\./);
}

async function upgrade(story: GuideStory): Promise<void> {
  const changes = { 'example.com/quorlite:NEW': story.image.name };
  await underLoad(story, () => story.guide.run('--image', changes));
  assert.ok(
    (await story.kube.kubectl('get', ...DAEMON_SET, '-o', 'wide')).includes(story.image.name),
  );
}

async function changeAddress(story: GuideStory): Promise<void> {
  await readdress(story, ['m2']);
  assert.equal(await story.kube.kubectl('get', 'nodes', '-o', 'name', '-l', EXCLUDED_LABEL), '');
}

async function move(story: GuideStory): Promise<void> {
  const { kube, guide } = story;
  const claims = (): Promise<string> =>
    kube.kubectl('get', 'pvc,pv', '-o', 'jsonpath={..metadata.uid} {..status.phase}');
  const before = await claims();
  const output = await underLoad(story, () => guide.run('init --helm'));
  await guide.sh(must(/kubectl .* delete configmap.*/.exec(output), () => output)[0]);
  assert.equal(await claims(), before);
  assert.match(await healthy(story), /Archive: .*healthy/);
}

/** Runs a rollout while clients write, and checks each write that was acknowledged. */
async function underLoad(story: GuideStory, rollOut: () => Promise<string>): Promise<string> {
  const { row, upload } = POCKETBASE.actions;
  const round = story.checks.length;
  const actions = { [`row${round}`]: row, [`upload${round}`]: upload };
  using load = new SteadyLoad(await served(story), actions, PACE);
  await load.progress();
  const output = await rollOut();
  await driverReady(story.kube);
  await load.progress();
  const acknowledged = [...load.acknowledged];
  assert.deepEqual(await load.missing(acknowledged), []);
  process.stdout.write(`All ${acknowledged.length} acknowledged writes are there\n`);
  return output;
}
