/** What the tests of the guides share: PocketBase, and the check of its data after each step. */

import assert from 'node:assert/strict';
import { join } from 'node:path';

import { NAMESPACE } from '../../../../src/cli/init/kubernetes/daemon-set.ts';
import { DEFAULT_IMAGE } from '../../../../src/cli/init/kubernetes/image-name.ts';
import { READY_LABEL } from '../../../../src/volume/kubernetes/names.ts';
import { POCKETBASE } from '../../containers/images.ts';
import { type Check, EMAIL, PASSWORD } from '../../volumes/application.ts';
import { buildDriverImage, driverPodOn, driverReady } from './driver.ts';
import { GuideReader } from './guide-reader.ts';
import { ensureImage } from './images.ts';
import { eventually, type Kubernetes, MACHINES } from './kubernetes.ts';

/** The name of the machine m4 in Kubernetes. */
export const SPARE = 'm4.pool-of-spare-machines.eu-central-1.compute.internal';

/** A reader of a guide, and what that reader has stored. */
export interface GuideStory {
  readonly kube: Kubernetes;
  readonly guide: GuideReader;
  /** This checkout's image. The machines also have it under its default name. */
  readonly image: { readonly name: string; readonly file: string };
  /** One for each write that PocketBase has acknowledged. */
  readonly checks: Check[];
}

/** Empties a shared cluster, and gives the machines the images. Without `image`, it builds one. */
export async function openStory(
  kube: Kubernetes,
  pages: readonly string[],
  image?: GuideStory['image'],
): Promise<GuideStory> {
  if (process.env['KUBE_DIR'] === kube.folder) await kube.reset();
  const file = image?.file ?? join(kube.folder, 'state/quorlite.tar');
  const name = image?.name ?? (await buildDriverImage(file));
  await kube.control('import', file);
  await ensureImage(kube, POCKETBASE);
  const story = { kube, guide: await GuideReader.open(kube, pages), image: { name, file } };
  for (const machine of MACHINES) await tagImage(story, machine);
  return { ...story, checks: [] };
}

/** Runs the first step, and the others unless `STEPS` omits them. Returns whether all have run. */
export async function runSteps(
  story: GuideStory,
  steps: readonly ((story: GuideStory) => Promise<void>)[],
): Promise<boolean> {
  const names = process.env['STEPS']?.split(',') ?? steps.map(({ name }) => name);
  for (const name of names)
    assert(
      steps.some((step) => step.name === name),
      `There is no step ${name}`,
    );
  const chosen = steps.filter(({ name }, at) => at === 0 || names.includes(name));
  for (const step of chosen) {
    await step(story);
    await checkAndWrite(story);
    process.stdout.write(`${step.name}: passed after ${Math.round(process.uptime())} s\n`);
  }
  // Later tests of a shared cluster install their own driver.
  if (process.env['KUBE_DIR'] !== undefined) await story.kube.reset();
  return chosen.length === steps.length;
}

/** Starts m4, which gets the image as the others have. */
export async function bootSpare(story: GuideStory): Promise<void> {
  await story.kube.control('boot', 'm4');
  await tagImage(story, 'm4');
  await eventually('m4', async () => (await story.kube.kubectl('get', 'nodes')).includes(SPARE));
}

/** Waits for the new PocketBase, and gives it a user and its collections. */
export async function setUpPocketBase(story: GuideStory): Promise<void> {
  await driverReady(story.kube);
  const url = await served(story);
  await story.guide.sh(`kubectl exec deploy/pocketbase -- \\
    pocketbase superuser create ${EMAIL} ${PASSWORD} --dir /data/pb_data`);
  await POCKETBASE.setUp(url);
  await healthy(story);
}

/** Checks all earlier writes, and adds two. */
export async function checkAndWrite(story: GuideStory): Promise<void> {
  const url = await served(story);
  for (const check of story.checks) await check(url);
  for (const action of [POCKETBASE.actions.row, POCKETBASE.actions.upload])
    story.checks.push(await action(url, `write-${story.checks.length}-end`));
}

/** Waits until PocketBase answers through its Service, and returns the URL. */
export async function served({ kube }: GuideStory): Promise<string> {
  const url = await kube.urlOf('pocketbase');
  await eventually('PocketBase', async () => {
    const signal = AbortSignal.timeout(5000);
    const answer = await fetch(url + POCKETBASE.health, { signal }).catch(() => null);
    return answer?.ok;
  });
  return url;
}

/** Waits until `status` finds no fault and that many voters, and returns its output. */
export function healthy({ guide }: GuideStory, voters = 3): Promise<string> {
  return eventually('a good status', async () => {
    const status = await guide.sh('quorlite status').catch(() => '');
    return status.includes(`${voters} of ${voters} voters are up`) && status;
  });
}

/** Waits until the archive has a new file, and so all earlier writes. */
export async function archived(story: GuideStory, file: string): Promise<void> {
  const { kube, guide } = story;
  await guide.sh(`kubectl exec deploy/pocketbase -- sh -c 'echo text > /data/${file}'`);
  const read = `cd "$(mktemp -d)"
    quorlite volume export ${kube.namespace}/pocketbase copy --from file://${guide.archive}
    cat copy/${file}`;
  await eventually('the archive', () => inDriverPod(story, read).catch(() => null));
}

/** Runs a script in the driver's pod on m1, which has the archive and its key. */
export async function inDriverPod({ kube }: GuideStory, script: string): Promise<string> {
  const { metadata } = await driverPodOn(kube, 'm1');
  return await kube.kubectl('-n', NAMESPACE, 'exec', metadata.name, '--', 'sh', '-ec', script);
}

/** Wipes the three machines while the control plane lives. No command follows. */
export async function loseDisks(story: GuideStory): Promise<void> {
  await archived(story, 'before-wipe');
  await story.kube.control('wipe', ...MACHINES);
  await story.kube.control('boot', ...MACHINES);
  await driverReady(story.kube);
  await healthy(story);
}

/** Reboots machines with new addresses. Their nodes must be members as before. */
export async function readdress(story: GuideStory, machines: readonly string[]): Promise<void> {
  const { kube } = story;
  const members = async (): Promise<string> =>
    await kube.on('m1', `jq -r '.clusterId' /var/lib/*/data/quorlite.json`);
  const before = await members();
  for (const machine of machines) await kube.control('readdress', machine, `1${machine.slice(1)}`);
  await kube.control('boot', ...machines);
  await driverReady(kube);
  await healthy(story);
  assert.equal(await members(), before);
}

/** Waits until m4 has replaced m3 without a restart of the others, and moves PocketBase there. */
export async function useSpare(story: GuideStory, before: DriverContainers): Promise<void> {
  const { kube, guide } = story;
  await eventually('the new machine', async () =>
    (await kube.kubectl('get', 'nodes', '-l', `${READY_LABEL}=true`)).includes(SPARE),
  );
  await healthy(story);
  const after = await driverContainers(kube);
  for (const machine of ['m1', 'm2']) assert.equal(after.get(machine), before.get(machine));
  await guide.sh('kubectl cordon m1 m2; kubectl delete pod -l app=pocketbase');
  await served(story);
  await guide.sh('kubectl uncordon m1 m2');
}

/** The id of the driver's container on each machine. */
export type DriverContainers = ReadonlyMap<string, string | undefined>;

/** Returns those ids. */
export async function driverContainers(kube: Kubernetes): Promise<DriverContainers> {
  const pods = await kube.pods('-n', NAMESPACE);
  return new Map(
    pods.map(({ spec, status }) => [spec.nodeName, status.containerStatuses?.[0].containerID]),
  );
}

async function tagImage(story: Pick<GuideStory, 'kube' | 'image'>, machine: string): Promise<void> {
  await story.kube.on(
    machine,
    `ctr -n k8s.io images tag --force ${story.image.name} ${DEFAULT_IMAGE}`,
  );
}
