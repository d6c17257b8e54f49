// Tier: service

// Runs every command of docs/protect/kubernetes.md, in its order. It empties the cluster.

import assert from 'node:assert/strict';
import fs from 'node:fs';
import { test } from 'node:test';

import { DEFAULT_IMAGE } from '../../../src/cli/init/kubernetes/image-name.ts';
import { EXCLUDED_LABEL, READY_LABEL } from '../../../src/volume/kubernetes/names.ts';
import { POCKETBASE } from '../containers/images.ts';
import { type Check, EMAIL, PASSWORD } from '../volumes/application.ts';
import { DAEMON_SET, driverReady, importDriverImage, initFolderOf } from './harness/driver.ts';
import { GuideReader } from './harness/guide-reader.ts';
import { ensureImage } from './harness/images.ts';
import { eventually, Kubernetes, MACHINES, WAIT_SECONDS } from './harness/kubernetes.ts';

const SPARE = 'm4.pool-of-spare-machines.eu-central-1.compute.internal';
const WAIT = `kubectl wait --timeout=${WAIT_SECONDS}s`;

test("the guide's commands protect PocketBase, and keep its data through each change", async () => {
  await using kube = await Kubernetes.open();
  const image = await importDriverImage(kube);
  await ensureImage(kube, POCKETBASE);
  await kube.reset();
  await kube.control('boot', 'm4');
  for (const machine of [...MACHINES, 'm4'])
    await kube.on(machine, `ctr -n k8s.io images tag --force ${image} ${DEFAULT_IMAGE}`);
  const guide = await GuideReader.open(kube);
  const story = { kube, guide, image, checks: [] };
  for (const step of [
    install,
    runJob,
    restoreVolume,
    undoDeletion,
    renew,
    upgrade,
    reinstall,
    replaceMachines,
    recover,
    restoreArchive,
  ]) {
    await step(story);
    await checkAndWrite(story);
    process.stdout.write(`${step.name}: passed after ${Math.round(process.uptime())} s\n`);
  }
  assert.deepEqual(guide.unread, []);
  // Later tests of a shared cluster use this driver.
  await guide.sh('kubectl delete -f pocketbase.yaml');
  fs.rmSync(initFolderOf(kube), { recursive: true, force: true });
  fs.renameSync(`${guide.folder}/quorlite-cluster`, initFolderOf(kube));
});

interface Story {
  readonly kube: Kubernetes;
  readonly guide: GuideReader;
  readonly image: string;
  /** One for each write that PocketBase has acknowledged. */
  readonly checks: Check[];
}

async function install(story: Story): Promise<void> {
  const { kube, guide } = story;
  await guide.run('init --kubernetes');
  await driverReady(kube);
  const url = await served(story);
  await guide.sh(`kubectl exec deploy/pocketbase -- \\
    pocketbase superuser create ${EMAIL} ${PASSWORD} --dir /data/pb_data`);
  await POCKETBASE.setUp(url);
  await healthy(story);
  assert.doesNotMatch(await guide.run('quorlite status'), /m4/);
  assert.match(await guide.run('volume list'), /pocketbase/);
}

async function runJob({ kube, guide }: Story): Promise<void> {
  await guide.run('create job');
  await guide.sh(`${WAIT} --for=condition=Complete job/trial
    kubectl exec deploy/pocketbase -- grep pb_data /data/usage.log
    kubectl delete job/trial cronjob/pocketbase-usage`);
  await guide.run('get nodes');
  const excluded = await kube.kubectl('get', 'nodes', '-o', 'name', '-l', EXCLUDED_LABEL);
  assert.equal(excluded, `node/${SPARE}`);
  assert.deepEqual([...(await driverContainers(kube)).keys()].toSorted(), MACHINES);
}

async function restoreVolume(story: Story): Promise<void> {
  const moment = new Date().toISOString();
  const mistake = await POCKETBASE.actions.row(await served(story), 'mistake');
  await story.guide.run('volume restore', { '10m ago': moment });
  await assert.rejects(mistake(await served(story)), /404/);
}

async function undoDeletion({ kube, guide }: Story): Promise<void> {
  await guide.sh('kubectl delete -f pocketbase.yaml');
  await eventually('the deletion', async () => (await kube.kubectl('get', 'pv')) === '');
  await guide.run('volume undrop');
}

async function renew({ kube, guide }: Story): Promise<void> {
  const serial = (): Promise<string> =>
    guide.sh('openssl s_client -connect 10.77.0.1:4001 < /dev/null | openssl x509 -noout -serial');
  const containers = await driverContainers(kube);
  const before = await serial();
  await guide.run('--renew');
  await eventually('the new certificate', async () => (await serial()) !== before);
  assert.deepEqual(await driverContainers(kube), containers);
}

async function upgrade({ kube, guide, image }: Story): Promise<void> {
  await guide.run('--image', { 'example.com/quorlite:NEW': image });
  assert.ok((await kube.kubectl('get', ...DAEMON_SET, '-o', 'wide')).includes(image));
}

async function reinstall({ kube, guide }: Story): Promise<void> {
  for (const verb of ['delete', 'apply'])
    await guide.sh(`kubectl ${verb} -f quorlite-cluster/update-2/quorlite.yaml`);
  await driverReady(kube);
}

async function replaceMachines(story: Story): Promise<void> {
  const { kube, guide } = story;
  await kube.control('wipe', 'm2');
  await kube.control('boot', 'm2');
  // A node can be removed only after it has lost its volumes.
  await served(story);
  await guide.run('remove m2');
  await driverReady(kube);
  await healthy(story);
  const before = await driverContainers(kube);
  await kube.control('wipe', 'm3');
  await served(story);
  await guide.run('--forget', { m4: SPARE });
  await eventually('the new machine', async () =>
    (await kube.kubectl('get', 'nodes', '-l', `${READY_LABEL}=true`)).includes(SPARE),
  );
  await healthy(story);
  const after = await driverContainers(kube);
  for (const machine of ['m1', 'm2']) assert.equal(after.get(machine), before.get(machine));
  // The application moves to the new machine, whose copy is then checked.
  await guide.sh('kubectl cordon m1 m2; kubectl delete pod -l app=pocketbase');
  await served(story);
  await guide.sh('kubectl uncordon m1 m2');
}

async function recover(story: Story): Promise<void> {
  await archived(story, 'before-recovery');
  await story.kube.control('wipe', 'm2', 'm4');
  await story.guide.run('quorlite recover', { 'quorlite recover': 'quorlite recover --yes' });
}

async function restoreArchive(story: Story): Promise<void> {
  await archived(story, 'before-loss');
  await story.kube.reset();
  await story.guide.run('--restore');
  await driverReady(story.kube);
}

async function checkAndWrite(story: Story): Promise<void> {
  const url = await served(story);
  for (const check of story.checks) await check(url);
  for (const action of [POCKETBASE.actions.row, POCKETBASE.actions.upload])
    story.checks.push(await action(url, `write-${story.checks.length}-end`));
}

/** Waits until PocketBase answers through its Service, and returns the URL. */
async function served({ kube }: Story): Promise<string> {
  const url = await kube.urlOf('pocketbase');
  await eventually('PocketBase', async () => {
    const signal = AbortSignal.timeout(5000);
    const answer = await fetch(url + POCKETBASE.health, { signal }).catch(() => null);
    return answer?.ok;
  });
  return url;
}

async function healthy({ guide }: Story): Promise<void> {
  await eventually('a good status', () => guide.sh('quorlite status').catch(() => null));
}

/** Waits until the archive has a new file, and so all earlier writes. */
async function archived({ kube, guide }: Story, file: string): Promise<void> {
  await guide.sh(`kubectl exec deploy/pocketbase -- sh -c 'echo text > /data/${file}'`);
  const [pod] = await kube.pods('-n', 'quorlite-system', '--field-selector', 'spec.nodeName=m1');
  const read = `cd "$(mktemp -d)"
    quorlite volume export ${kube.namespace}/pocketbase copy --from file://${guide.archive}
    cat copy/${file}`;
  const exec = ['-n', 'quorlite-system', 'exec', pod.metadata.name, '--', 'sh', '-ec', read];
  await eventually('the archive', () => kube.kubectl(...exec).catch(() => null));
}

/** Returns the id of the driver's container on each machine. */
async function driverContainers(kube: Kubernetes): Promise<Map<string, string | undefined>> {
  const pods = await kube.pods('-n', 'quorlite-system');
  return new Map(
    pods.map(({ spec, status }) => [spec.nodeName, status.containerStatuses?.[0].containerID]),
  );
}
