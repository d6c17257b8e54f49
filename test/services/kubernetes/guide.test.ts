// Tier: service

// Runs every command of the pages on the chart, with the real Helm. It empties the cluster.

import assert from 'node:assert/strict';
import fs from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';

import { NAMESPACE } from '../../../src/cli/init/kubernetes/daemon-set.ts';
import { POCKETBASE } from '../containers/images.ts';
import { DAEMON_SET, driverReady } from './harness/driver.ts';
import { CHART_PAGES } from './harness/guide-reader.ts';
import {
  archived,
  bootSpare,
  checkAndWrite,
  driverContainers,
  type GuideStory,
  healthy,
  inDriverPod,
  loseDisks,
  openStory,
  readdress,
  runSteps,
  served,
  setUpPocketBase,
  SPARE,
  useSpare,
} from './harness/guide-story.ts';
import { eventually, Kubernetes, MACHINES, WAIT_SECONDS } from './harness/kubernetes.ts';

const WAIT = `kubectl wait --timeout=${WAIT_SECONDS}s`;

/** Only the block for a new Kubernetes has these lines in a row. */
const INSTALL_AGAIN = 'storage=true\nhelm install';

/** updates.test.ts runs this block, because it is for a cluster of an earlier release. */
const SWITCH_LABEL = "echo 'protectedLabel";

test("the guide's commands protect PocketBase, and keep its data through each change", async () => {
  await using kube = await Kubernetes.open();
  const story = await openStory(kube, CHART_PAGES);
  const hasRunAll = await runSteps(story, [
    install,
    runJob,
    restoreVolume,
    undoDeletion,
    upgrade,
    rollBack,
    reinstall,
    changeAddresses,
    loseDisks,
    copy,
    replaceMachines,
    recover,
    loseKubernetes,
  ]);
  const unread = story.guide.unread.filter((block) => !block.includes(SWITCH_LABEL));
  if (hasRunAll) assert.deepEqual(unread, []);
});

async function install(story: GuideStory): Promise<void> {
  const { kube, guide } = story;
  await guide.run('init --helm', { 'machines: 3': 'machines: 3\ndataDir: /var/lib/disk' });
  await setUpPocketBase(story);
  assert.match(await kube.on('m1', 'ls /var/lib/disk/data'), /quorlite\.json/);
  assert.match(await guide.run('quorlite status'), /Archive: .*healthy/);
  assert.match(await guide.run('volume list'), /pocketbase/);
  // This is what the chart's PodMonitor has Prometheus do.
  const metrics = await guide.sh(`key() {
      kubectl -n ${NAMESPACE} get secret quorlite -o jsonpath="{.data.$1}" | base64 -d; }
    curl -sSf --cacert <(key 'ca\\.crt') -u "$(key prometheus-user):$(key prometheus-password)" \\
      https://${kube.addressOf('m2')}:4001/metrics`);
  assert.match(metrics, /^quorlite_raft_has_leader/m);
}

async function runJob({ guide }: GuideStory): Promise<void> {
  await guide.run('create job');
  await guide.sh(`${WAIT} --for=condition=Complete job/trial
    kubectl exec deploy/pocketbase -- grep pb_data /data/usage.log
    kubectl delete job/trial cronjob/pocketbase-usage`);
}

async function restoreVolume(story: GuideStory): Promise<void> {
  const moment = new Date().toISOString();
  const mistake = await POCKETBASE.actions.row(await served(story), 'mistake');
  await story.guide.run('volume restore', { '10m ago': moment });
  await assert.rejects(mistake(await served(story)), /404/);
}

async function undoDeletion({ kube, guide }: GuideStory): Promise<void> {
  await guide.sh('kubectl delete -f pocketbase.yaml');
  await eventually('the deletion', async () => (await kube.kubectl('get', 'pv')) === '');
  await guide.run('volume undrop');
}

async function upgrade({ kube, guide, image }: GuideStory): Promise<void> {
  assert.doesNotMatch(await resolverOf(kube), /cluster\.local/);
  await guide.sh("echo 'dnsPolicy: ClusterFirstWithHostNet' >> values.yaml");
  await guide.run("echo 'image", { 'example.com/quorlite:NEW': image.name });
  assert.ok((await kube.kubectl('get', ...DAEMON_SET, '-o', 'wide')).includes(image.name));
  assert.match(await resolverOf(kube), /cluster\.local/);
}

function resolverOf(kube: Kubernetes): Promise<string> {
  return kube.kubectl('exec', ...DAEMON_SET, '--', 'cat', '/etc/resolv.conf');
}

async function rollBack({ kube, guide, image }: GuideStory): Promise<void> {
  await guide.run('helm rollback');
  assert.ok(!(await kube.kubectl('get', ...DAEMON_SET, '-o', 'wide')).includes(image.name));
}

async function reinstall({ kube, guide }: GuideStory): Promise<void> {
  const before = [...(await driverContainers(kube)).values()];
  await guide.run('helm uninstall');
  await driverReady(kube);
  const after = [...(await driverContainers(kube)).values()];
  assert.ok(after.every((id) => !before.includes(id)));
}

async function changeAddresses(story: GuideStory): Promise<void> {
  await readdress(story, MACHINES);
}

/** A second Kubernetes gets the same files and data. The first goes on, and gives that copy up. */
async function copy(story: GuideStory): Promise<void> {
  await archived(story, 'before-copy');
  const before = await driverContainers(story.kube);
  await runCopy(story);
  // A branch that has grown since its report is reported again.
  await eventually('the only open branch', async () => {
    await story.guide.sh('quorlite dismiss archive-branch || true');
    const list = await inDriverPod(story, `quorlite archive list file://${story.guide.archive}`);
    return !list.includes('must choose a branch');
  });
  await archived(story, 'after-copy');
  await healthy(story);
  assert.deepEqual(await driverContainers(story.kube), before);
}

/** Runs the second Kubernetes until each cluster reports the branch of the other. */
async function runCopy(story: GuideStory): Promise<void> {
  await using kube = await story.kube.openSecond();
  const opened = await openStory(kube, CHART_PAGES, story.image);
  const second = { ...opened, checks: [...story.checks] };
  for (const name of ['quorlite-cluster', 'quorlite-doc', 'values.yaml'])
    fs.cpSync(join(story.guide.folder, name), join(second.guide.folder, name), { recursive: true });
  await second.guide.run(INSTALL_AGAIN);
  await checkAndWrite(second);
  for (const { guide } of [second, story])
    await eventually('the loss', async () =>
      (await guide.sh('quorlite status --json || true')).includes('archive-branch'),
    );
}

async function replaceMachines(story: GuideStory): Promise<void> {
  const { kube, guide } = story;
  await bootSpare(story);
  await kube.control('wipe', 'm2');
  await kube.control('boot', 'm2');
  // A node can be removed only after it has lost its volumes.
  await served(story);
  await guide.run('remove m2');
  await driverReady(kube);
  await healthy(story);
  const before = await driverContainers(kube);
  assert.deepEqual([...before.keys()].toSorted(), MACHINES);
  await kube.control('wipe', 'm3');
  await served(story);
  await guide.run('remove m3', { m4: SPARE });
  await useSpare(story, before);
}

async function recover(story: GuideStory): Promise<void> {
  await archived(story, 'before-recovery');
  await story.kube.control('wipe', 'm2', 'm3', 'm4');
  const confirmed = { 'quorlite recover': 'quorlite recover --yes' };
  const output = await story.guide.run('quorlite recover', confirmed);
  assert.match(output, /To start it, delete \/var\/lib\/quorlite\/paused/);
}

async function loseKubernetes(story: GuideStory): Promise<void> {
  await archived(story, 'before-loss');
  await story.kube.reset();
  await story.guide.run(INSTALL_AGAIN);
  await driverReady(story.kube);
  await healthy(story);
}
